# A GitHub Actions workflow that pins staging's images after each merge, and keeps one pull request
# that promotes them to production. It needs no cluster credentials.
# Copy it to .github/workflows/writ-delivery.yaml, and allow GitHub Actions to create pull requests
# in the repository's settings.
#
# The optional secret WRIT_PUSH_TOKEN replaces GITHUB_TOKEN, which cannot push to a protected branch,
# and whose pull requests start no checks. It needs write access to contents and pull requests.
name: writ-delivery
on:
  push:
    branches: [main]
    paths-ignore: ["**/writ.*.pins"] # a pin, a promotion or a revert of either builds nothing
  workflow_dispatch: # only updates the promotion, as after a revert of staging's pin
env:
  BRANCH: main
  CONFIG: config
  STAGING: staging
  PRODUCTION: prod
  # A tag or commit. Use the version that applies the project.
  WRIT_VERSION: c30987931afbd0f84119424c6b1960e766d81cd6
defaults:
  run: {shell: bash}
jobs:
  # Runs may overlap. Writ refuses to replace the pin of a later commit.
  pin:
    if: ${{ github.event_name == 'push' }}
    runs-on: ubuntu-latest # has Docker
    permissions: {contents: write, packages: write}
    steps:
    - uses: actions/checkout@v7
      with:
        fetch-depth: 0
        token: ${{ secrets.WRIT_PUSH_TOKEN || github.token }}
    - uses: actions/setup-go@v7
      with: {go-version: "1.27", cache: false}
    - uses: actions/cache@v6
      with:
        path: ~/go/bin/writ
        key: writ-binary-${{ runner.os }}-${{ runner.arch }}-${{ env.WRIT_VERSION }}
    - run: test -x ~/go/bin/writ || go install "github.com/writ-dev/writ/cmd/writ@$WRIT_VERSION"
    # Log in to the registry of writ.yaml. A push to ghcr.io needs the permission packages: write.
    - uses: docker/login-action@v4
      with:
        registry: ghcr.io
        username: ${{ github.actor }}
        password: ${{ github.token }}
    - run: |
        for attempt in 1 2 3 4 5; do
          git fetch --quiet origin "refs/heads/$BRANCH"
          git checkout --quiet --detach FETCH_HEAD
          writ image pin "$CONFIG" --env "$STAGING" --revision "$GITHUB_SHA"
          git add "$CONFIG/writ.$STAGING.pins"
          if git diff --cached --quiet; then exit 0; fi

          git -c user.name='github-actions[bot]' -c user.email='github-actions[bot]@users.noreply.github.com' \
            commit --quiet --message "Pin $STAGING to ${GITHUB_SHA:0:8}" --message "[skip ci]"
          if git push origin "HEAD:refs/heads/$BRANCH"; then exit 0; fi
          sleep "$attempt"
        done
        echo "::error::The pin was not pushed. If $BRANCH is protected, set the secret WRIT_PUSH_TOKEN to a token that may push to it."
        exit 1

  promote:
    needs: pin
    if: ${{ !cancelled() && needs.pin.result != 'failure' }}
    runs-on: ubuntu-latest
    permissions: {contents: write, pull-requests: write, packages: read}
    concurrency: writ-promote
    steps:
    - uses: actions/checkout@v7
      with:
        ref: ${{ env.BRANCH }} # its tip, which has the new pin
        fetch-depth: 0
        token: ${{ secrets.WRIT_PUSH_TOKEN || github.token }}
    - uses: actions/setup-go@v7
      with: {go-version: "1.27", cache: false}
    - uses: actions/cache@v6
      with:
        path: ~/go/bin/writ
        key: writ-binary-${{ runner.os }}-${{ runner.arch }}-${{ env.WRIT_VERSION }}
    - run: test -x ~/go/bin/writ || go install "github.com/writ-dev/writ/cmd/writ@$WRIT_VERSION"
    # Writ checks that the registry has the images. On ghcr.io, that needs packages: read.
    - uses: docker/login-action@v4
      with:
        registry: ghcr.io
        username: ${{ github.actor }}
        password: ${{ github.token }}
    - env:
        TOKEN: ${{ secrets.WRIT_PUSH_TOKEN || github.token }}
      run: |
        head=writ/promote-$PRODUCTION # this job overwrites the branch
        title="Promote $STAGING to $PRODUCTION"
        request() {
          curl --fail-with-body --silent --show-error --max-time 60 --header "Authorization: Bearer $TOKEN" --header 'Content-Type: application/json' \
            --request "$1" "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/pulls$2" "${@:3}"
        }
        number=$(request GET "" --get --data-urlencode "head=$GITHUB_REPOSITORY_OWNER:$head" --data-urlencode "base=$BRANCH" | jq '.[0].number // empty')

        writ image pin "$CONFIG" --env "$PRODUCTION" --from "$STAGING"
        git add "$CONFIG/writ.$PRODUCTION.pins"
        if git diff --cached --quiet; then
          if [ -n "$number" ]; then request PATCH "/$number" --data '{"state": "closed"}'; fi
          exit 0
        fi

        git -c user.name='github-actions[bot]' -c user.email='github-actions[bot]@users.noreply.github.com' commit --quiet --message "$title"
        writ diff --base HEAD^ --head HEAD "$CONFIG" --env "$PRODUCTION" --fetch --locked -o markdown --out "$RUNNER_TEMP/review.md"
        # An open request that already has this change is not pushed again, so that its approvals stay.
        if [ -z "$number" ] || [ "$(git diff "HEAD^...origin/$head")" != "$(git diff HEAD^ HEAD)" ]; then
          git push --force origin "HEAD:refs/heads/$head"
        fi

        if [ -n "$number" ]; then
          jq --raw-input --slurp '{body: .}' "$RUNNER_TEMP/review.md" | request PATCH "/$number" --data-binary @-
        else
          jq --raw-input --slurp --arg head "$head" --arg base "$BRANCH" --arg title "$title" '{$head, $base, $title, body: .}' \
            "$RUNNER_TEMP/review.md" | request POST "" --data-binary @-
        fi
