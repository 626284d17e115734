# A GitHub Actions workflow that posts the manifest diff as a pull request comment.
# Copy it to .github/workflows/writ.yaml, and set CONFIG to your project.
name: writ
on: pull_request
permissions:
  contents: read
  pull-requests: write
env:
  CONFIG: config
jobs:
  review:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@v4
      with: {fetch-depth: 0}
    - uses: actions/setup-go@v5
      with: {go-version: "1.26"}
    - run: go install github.com/writ-dev/writ/cmd/writ@latest
    - run: writ check "$CONFIG" -o github
    # The render cache is portable, so share it between runners.
    - uses: actions/cache@v4
      with:
        path: ~/.cache/writ
        key: writ-${{ github.sha }}
        restore-keys: writ-
    - env:
        BASE: ${{ github.event.pull_request.base.sha }}
      run: |
        base=$(git merge-base "$BASE" HEAD)
        writ diff --base "$base" --head HEAD "$CONFIG" -o markdown --out comment.md --attachment review.md
        writ diff --base "$base" --head HEAD "$CONFIG" -o html --out review.html
    - uses: actions/upload-artifact@v4
      with:
        name: writ-review
        path: |
          review.md
          review.html
    # Post one comment and update it on later pushes.
    - env:
        GH_TOKEN: ${{ github.token }}
        PR: ${{ github.event.pull_request.number }}
      run: gh pr comment "$PR" --body-file comment.md --edit-last --create-if-none
