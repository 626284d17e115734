# A GitHub Actions workflow that keeps one pull request with the current requests and limits.
# Copy it to .github/workflows/sizing.yaml, and see docs/sizing.md for its secret and variable.
name: sizing
on:
  schedule:
  - cron: "17 5 * * *"
  workflow_dispatch:
permissions:
  contents: write
  pull-requests: write
env:
  CONFIG: config
  ENVIRONMENT: prod # empty if the project has no environments
concurrency: sizing
jobs:
  recommend:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@v7
    - uses: actions/setup-go@v7
      with: {go-version: "1.27", cache: false}
    - env:
        WRIT_VERSION: ${{ vars.WRIT_VERSION }}
      run: go install "github.com/writ-dev/writ/cmd/writ@${WRIT_VERSION:?set this repository variable to a tag or commit that has writ recommend}"
    # If usage cannot be read, this step fails and an open pull request stays as it is.
    - env:
        KUBECONFIG_TEXT: ${{ secrets.SIZING_KUBECONFIG }}
      run: |
        export KUBECONFIG=$RUNNER_TEMP/kubeconfig
        (umask 077 && printf '%s\n' "$KUBECONFIG_TEXT" > "$KUBECONFIG")
        writ fetch "$CONFIG" --locked
        writ recommend "$CONFIG" ${ENVIRONMENT:+--env "$ENVIRONMENT"} --write -o markdown > "$RUNNER_TEMP/sizing.md"
        cat "$RUNNER_TEMP/sizing.md" >> "$GITHUB_STEP_SUMMARY"
        writ check "$CONFIG" -o github
    # The branch belongs to this workflow, which overwrites it.
    - env:
        GH_TOKEN: ${{ github.token }}
      run: |
        branch=writ/sizing${ENVIRONMENT:+-$ENVIRONMENT}
        title="Adjust requests and limits${ENVIRONMENT:+ of $ENVIRONMENT}"
        number=$(gh pr list --head "$branch" --json number,isCrossRepository --jq 'map(select(.isCrossRepository | not))[0].number // empty')
        if git diff --quiet; then
          if [ -n "$number" ]; then gh pr close "$number" --comment "There is nothing left to write."; fi
          exit 0
        fi
        git -c user.name='github-actions[bot]' -c user.email='github-actions[bot]@users.noreply.github.com' commit --all --message "$title"
        # An unchanged tree is not pushed again, so that approvals stay.
        if ! git fetch --depth 1 origin "$branch" || ! git diff --quiet FETCH_HEAD HEAD; then
          git push --force origin "HEAD:refs/heads/$branch"
        fi
        if [ -n "$number" ]; then
          gh pr edit "$number" --body-file "$RUNNER_TEMP/sizing.md"
        else
          gh pr create --head "$branch" --title "$title" --body-file "$RUNNER_TEMP/sizing.md"
        fi
