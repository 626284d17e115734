# A GitHub Actions workflow that posts the manifest diff as a pull request comment.
# Copy it to .github/workflows/writ-review.yaml, and set CONFIG to your project, or to ./... for a
# Flux or Argo CD repository. GitHub's runners have helm and kustomize; install them on your own.
name: writ
on: pull_request
permissions:
  contents: read
  pull-requests: write
env:
  CONFIG: config
  # A tag or commit. Use the version that applies the project.
  WRIT_VERSION: 475b5e6368f4199cfb783d3c1fb8c9da3e9720fa
# Two runs for one pull request could both create a comment.
concurrency:
  group: ${{ github.workflow }}-${{ github.event.pull_request.number }}
  cancel-in-progress: true
jobs:
  review:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@v4
      with: {fetch-depth: 2} # for a project with submodules: {fetch-depth: 0, submodules: recursive}
    - uses: actions/setup-go@v5
      with: {go-version: "1.26", cache: false}
    # The render cache is encrypted with cache.key. Leave that out if you pass secret inputs.
    - uses: actions/cache@v4
      with:
        path: |
          ~/go/bin/writ
          ~/.cache/writ
          ~/.local/state/writ/cache.key
        key: writ-${{ env.WRIT_VERSION }}-${{ github.sha }}
        restore-keys: writ-${{ env.WRIT_VERSION }}-
    - run: |
        [ -x ~/go/bin/writ ] || go install "github.com/writ-dev/writ/cmd/writ@$WRIT_VERSION"
        touch -d @0 ~/go/bin/writ # the binary's modification time is part of every cache key
    - run: writ check "$CONFIG" --fetch --locked -o github
    # HEAD merges the pull request into its base branch, which is the first parent.
    # What builds is reviewed even if something else has errors.
    - if: ${{ !cancelled() }}
      run: |
        rm -f comment.md
        writ diff --base HEAD^1 --head HEAD "$CONFIG" --fetch --locked -o markdown --out comment.md --attachment review.md || [ -s comment.md ]
        writ diff --base HEAD^1 --head HEAD "$CONFIG" --fetch --locked -o html --out review.html
    - uses: actions/upload-artifact@v4
      if: ${{ !cancelled() && hashFiles('comment.md') != '' }}
      with:
        name: writ-review
        path: |
          review.md
          review.html
    # Post one comment per project, and update it on later pushes.
    - id: publish
      if: ${{ !cancelled() && hashFiles('comment.md') != '' }}
      env:
        TOKEN: ${{ github.token }}
        AUTHOR: github-actions[bot] # the account of TOKEN
        PR: ${{ github.event.pull_request.number }}
        HEAD_REPOSITORY: ${{ github.event.pull_request.head.repo.full_name }}
      run: |
        set -euo pipefail
        summarize() {
          cat comment.md >> "$GITHUB_STEP_SUMMARY"
          echo "::notice::$1; the review is in the job summary"
        }
        # Calls the API and leaves the response in $response.
        response=$RUNNER_TEMP/writ-response.json
        request() {
          status=$(curl --silent --show-error --max-time 60 --output "$response" --write-out '%{http_code}' \
            --header "Authorization: Bearer $TOKEN" --header 'Content-Type: application/json' \
            --request "$1" "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/issues/$2" "${@:3}") || status=000
          case $status in
            2??) ;;
            403) summarize "The token may not comment"; exit 0 ;;
            *) summarize "$1 $2 failed with HTTP status $status"; exit 1 ;;
          esac
        }
        if [ "$HEAD_REPOSITORY" != "$GITHUB_REPOSITORY" ]; then
          summarize "A pull request from a fork has a read-only token"
          exit 0
        fi
        marker="<!-- writ review: $CONFIG -->"
        for ((page = 1; ; page++)); do
          request GET "$PR/comments?per_page=100&page=$page"
          id=$(jq --arg author "$AUTHOR" --arg marker "$marker" \
            'first(.[] | select(.user.login == $author and (.body | startswith($marker))) | .id)' "$response")
          if [ -n "$id" ] || [ "$(jq length "$response")" -lt 100 ]; then break; fi
        done
        body=$RUNNER_TEMP/writ-comment.json
        jq --null-input --rawfile text comment.md --arg marker "$marker" '{body: ($marker + "\n" + $text)}' > "$body"
        if [ -n "$id" ]; then
          request PATCH "comments/$id" --data-binary "@$body"
        else
          request POST "$PR/comments" --data-binary "@$body"
        fi
