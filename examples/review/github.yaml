# A GitHub Actions workflow that checks a pull request, and posts its review as a comment.
# Copy it to .github/workflows/writ-review.yaml, and set CONFIG to your project, or to ./... for a
# Flux or Argo CD repository. GitHub's runners have helm and kustomize; install them on your own.
#
# For a preview of each pull request, add these to the repository's settings. CONFIG must be one project.
#
#   variable PREVIEW_ENV           the environment in writ.yaml to copy
#   variable PREVIEW_CHANGED_ONLY  optional: true runs only the changed workloads and their dependencies
#   secret   PREVIEW_KUBECONFIG    the text of a kubeconfig; anyone who can push a branch can use it
name: writ
on:
  # Never use pull_request_target here: it would give the secrets to the code of forks.
  pull_request:
    types: [opened, synchronize, reopened, closed]
  # Name your default branch. Its runs only fill the cache.
  push:
    branches: [main]
    paths-ignore: ["**/writ.*.pins"]
permissions:
  contents: read
  pull-requests: write
env:
  CONFIG: config
  # A tag or commit. Use the version that applies the project.
  WRIT_VERSION: c30987931afbd0f84119424c6b1960e766d81cd6
  PREVIEW_ENV: ${{ vars.PREVIEW_ENV }}
# The runs of one pull request share its comment and its copy. With previews, a run is not
# interrupted, and the newest one waits for it.
concurrency:
  group: ${{ github.workflow }}-${{ github.event.pull_request.number }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' && vars.PREVIEW_ENV == '' && github.event.action != 'closed' }}
jobs:
  # Every pull request can read the default branch's cache, but none can read another request's.
  cache:
    if: ${{ github.event_name == 'push' }}
    runs-on: ubuntu-latest
    steps:
    - uses: actions/setup-go@v7
      with: {go-version: "1.27", cache: false}
    - uses: actions/cache@v6
      with:
        path: ~/go/bin/writ
        key: writ-binary-${{ runner.os }}-${{ runner.arch }}-${{ env.WRIT_VERSION }}
    - run: test -x ~/go/bin/writ || go install "github.com/writ-dev/writ/cmd/writ@$WRIT_VERSION"
  review:
    if: ${{ github.event_name == 'pull_request' && (github.event.action != 'closed' || (vars.PREVIEW_ENV != '' && github.event.pull_request.head.repo.full_name == github.repository)) }}
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@v7
      with:
        fetch-depth: 2 # for a project with submodules: 0, and add submodules: recursive
        # The default is the merge ref, which a closed pull request may no longer have.
        ref: ${{ github.event.action == 'closed' && (github.event.pull_request.merged && github.sha || github.event.pull_request.head.sha) || '' }}
    - uses: actions/setup-go@v7
      with: {go-version: "1.27", cache: false}
    - uses: actions/cache@v6
      with:
        path: ~/go/bin/writ
        key: writ-binary-${{ runner.os }}-${{ runner.arch }}-${{ env.WRIT_VERSION }}
    # The render cache is encrypted with cache.key. Leave that out if you pass secret inputs.
    - uses: actions/cache@v6
      with:
        path: |
          ~/.cache/writ
          ~/.local/state/writ/cache.key
        key: writ-${{ env.WRIT_VERSION }}-${{ github.sha }}
        restore-keys: writ-${{ env.WRIT_VERSION }}-
    - run: |
        [ -x ~/go/bin/writ ] || go install "github.com/writ-dev/writ/cmd/writ@$WRIT_VERSION"
        touch -d @0 ~/go/bin/writ # the binary's modification time is part of every cache key
    # HEAD merges the pull request into its base branch, which is the first parent.
    # Only the findings that the request adds fail the check.
    - id: check
      if: ${{ github.event.action != 'closed' }}
      run: writ check "$CONFIG" --base HEAD^1 --fetch --locked -o github
    # What builds is reviewed even if something else has errors.
    - if: ${{ !cancelled() && github.event.action != 'closed' }}
      run: |
        rm -f comment.md
        writ diff --base HEAD^1 --head HEAD "$CONFIG" --fetch --locked -o markdown --out comment.md --attachment review.md || [ -s comment.md ]
        writ diff --base HEAD^1 --head HEAD "$CONFIG" --fetch --locked -o html --out review.html
    - uses: actions/upload-artifact@v7
      if: ${{ !cancelled() && hashFiles('comment.md') != '' }}
      with:
        name: writ-review
        path: |
          review.md
          review.html
    # Runs can start out of order or be repeated, so the pull request's current state selects the task.
    # A fork skips this step, and therefore every step that has a secret.
    - id: select
      if: ${{ !cancelled() && vars.PREVIEW_ENV != '' && github.event.pull_request.head.repo.full_name == github.repository }}
      env:
        TOKEN: ${{ github.token }}
        PR: ${{ github.event.pull_request.number }}
        ACTION: ${{ github.event.action }}
        COMMIT: ${{ github.event.pull_request.head.sha }}
        CHECK: ${{ steps.check.outcome }}
      run: |
        set -euo pipefail
        # The comment gets this line, unless a later step replaces it.
        preview=$RUNNER_TEMP/writ-preview.md
        echo "**Preview** of ${COMMIT:0:8}: failed; see the log of the job." > "$preview"

        current=$(curl --fail --silent --show-error --max-time 60 --retry 2 --header "Authorization: Bearer $TOKEN" \
          "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/pulls/$PR" | jq --raw-output '"\(.state) \(.head.sha)"')
        if [[ $current == closed* ]]; then
          echo task=remove >> "$GITHUB_OUTPUT"
          rm -f comment.md "$preview"
        elif [ "$ACTION" = closed ] || [ "$current" != "open $COMMIT" ]; then
          echo task=skip >> "$GITHUB_OUTPUT"
          echo "::notice::The pull request has changed since this run began; its preview and comment are left to a newer run"
        elif [ "$CHECK" = success ]; then
          echo task=apply >> "$GITHUB_OUTPUT"
        else
          echo "**Preview** of ${COMMIT:0:8}: not deployed, because \`writ check\` did not pass." > "$preview"
        fi
    # If writ.yaml names a registry for built images, log in to it here (docker/login-action),
    # with the same condition as the next step. For ghcr.io, add packages: write to the permissions.
    - id: apply
      if: ${{ !cancelled() && steps.select.outputs.task == 'apply' }}
      env:
        PREVIEW_KUBECONFIG: ${{ secrets.PREVIEW_KUBECONFIG }}
        PREVIEW_CHANGED_ONLY: ${{ vars.PREVIEW_CHANGED_ONLY }}
        PR: ${{ github.event.pull_request.number }}
        COMMIT: ${{ github.event.pull_request.head.sha }}
      run: |
        set -euo pipefail
        preview=$RUNNER_TEMP/writ-preview.md
        if [ -z "$PREVIEW_KUBECONFIG" ]; then
          echo "**Preview** of ${COMMIT:0:8}: not deployed, because this run lacks the secret \`PREVIEW_KUBECONFIG\`, as Dependabot's runs do." > "$preview"
          echo "::notice::No preview: this run lacks the secret PREVIEW_KUBECONFIG"
          exit 0
        fi

        WRIT_KUBECONFIG=$(mktemp "$RUNNER_TEMP/kubeconfig.XXXXXX") # mode 600
        export WRIT_KUBECONFIG
        trap 'rm -f "$WRIT_KUBECONFIG"' EXIT
        printenv PREVIEW_KUBECONFIG > "$WRIT_KUBECONFIG"
        unset PREVIEW_KUBECONFIG

        copy=pr-$PR
        flags=(--env "$PREVIEW_ENV" --copy "$copy" --expires 7d --yes)
        if [ "$PREVIEW_CHANGED_ONLY" = true ]; then flags+=(--base HEAD^1); fi
        cd "$CONFIG"
        writ apply . "${flags[@]}"

        # The URLs come from the cluster. Link only plain ones, and few enough for the comment's size limit.
        links=$(writ get copies "$copy" --env "$PREVIEW_ENV" -o json | jq --raw-output '
          (.[0].urls // []) as $urls
          | [$urls[] | select(test("\\A[a-z]{1,9}://[\\[\\]A-Za-z0-9.:-]{1,270}/?\\z")) | "<\(.)>"][:10] as $links
          | (($urls | length) - ($links | length)) as $omitted
          | if $urls == [] then "the copy has no URL"
            elif $omitted > 0 then $links + ["and \($omitted) more in the log"] | join(" ")
            else $links | join(" ") end
          + " (expires on \(.[0].expires[:10]))"')
        echo "**Preview** of ${COMMIT:0:8}: $links" > "$preview"
    - id: remove
      if: ${{ !cancelled() && steps.select.outputs.task == 'remove' }}
      env:
        PREVIEW_KUBECONFIG: ${{ secrets.PREVIEW_KUBECONFIG }}
        PR: ${{ github.event.pull_request.number }}
      run: |
        set -euo pipefail
        if [ -z "$PREVIEW_KUBECONFIG" ]; then
          echo "::notice::Nothing was removed: this run lacks the secret PREVIEW_KUBECONFIG"
          exit 0
        fi

        WRIT_KUBECONFIG=$(mktemp "$RUNNER_TEMP/kubeconfig.XXXXXX") # mode 600
        export WRIT_KUBECONFIG
        trap 'rm -f "$WRIT_KUBECONFIG"' EXIT
        printenv PREVIEW_KUBECONFIG > "$WRIT_KUBECONFIG"
        unset PREVIEW_KUBECONFIG

        preview=$RUNNER_TEMP/writ-preview.md
        echo "**Preview**: the removal failed; see the log of the job." > "$preview"
        cd "$CONFIG"
        writ delete --copy "pr-$PR" --env "$PREVIEW_ENV" --yes --ignore-not-found
        echo "**Preview**: removed." > "$preview"

        # A pull request that is closed with a merge conflict starts no run, and leaves its copy.
        writ delete --expired --env "$PREVIEW_ENV" --yes
    # Post one comment per project, and update it on later pushes.
    - id: publish
      if: ${{ !cancelled() && steps.select.outputs.task != 'skip' && (hashFiles('comment.md') != '' || steps.select.outcome != 'skipped') }}
      env:
        TOKEN: ${{ github.token }}
        AUTHOR: github-actions[bot] # the account of TOKEN
        PR: ${{ github.event.pull_request.number }}
        HEAD_REPOSITORY: ${{ github.event.pull_request.head.repo.full_name }}
      run: |
        set -euo pipefail
        preview=$RUNNER_TEMP/writ-preview.md
        touch "$preview" comment.md
        if [ ! -s "$preview" ] && [ ! -s comment.md ]; then exit 0; fi

        summarize() {
          cat "$preview" comment.md >> "$GITHUB_STEP_SUMMARY"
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

        # Without a new review, only the preview's line changes.
        body=$RUNNER_TEMP/writ-comment.json
        jq --rawfile preview "$preview" --rawfile review comment.md --arg marker "$marker" --arg id "$id" '
          (first(.[] | select((.id | tostring) == $id) | .body) // "") as $posted
          | ($posted | ltrimstr($marker + "\n") | sub("\\A\\*\\*Preview\\*\\*.*\n*"; "")) as $old
          | {body: ($marker + "\n" + ($preview | sub("\n"; "\n\n")) + if $review == "" then $old else $review end)}' "$response" > "$body"
        if [ -n "$id" ]; then
          request PATCH "comments/$id" --data-binary "@$body"
        else
          request POST "$PR/comments" --data-binary "@$body"
        fi
