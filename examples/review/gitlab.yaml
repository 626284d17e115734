# A GitLab template that checks a merge request, and posts its review as a comment. Copy it to
# .gitlab/writ-review.yaml, and add this to .gitlab-ci.yml:
#
#   include: {local: .gitlab/writ-review.yaml}
#   workflow:
#     rules:
#     - if: $CI_PIPELINE_SOURCE == "merge_request_event"
#       variables: {WRIT_REVIEW: "true"}
#     - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH && $CI_OPEN_MERGE_REQUESTS
#       when: never
#     - when: always
#
# Once a merge request pipeline exists, it alone decides whether the request may merge. These
# workflow rules put your other jobs in it; a job with its own rules or only: must allow that too.
#
# Set CONFIG to your project, or to ./... for a Flux or Argo CD repository, and the masked
# variable WRIT_TOKEN to a project access token with the api scope. All jobs are in the stage test.
#
# For a preview of each merge request, add these CI/CD variables, not protected. CONFIG must be one project.
#
#   PREVIEW_ENV           the environment in writ.yaml to copy
#   PREVIEW_CHANGED_ONLY  optional: true runs only the changed workloads and their dependencies
#   PREVIEW_KUBECONFIG    a kubeconfig, of type File; anyone who can push a branch can use it
#
# Limit PREVIEW_KUBECONFIG and WRIT_TOKEN to the environment scope writ-preview/*. Then no job of a
# fork gets them, even in your project. Before you run a fork's pipeline there, check that it does
# not change the CI configuration: it could add a job with that environment.

# Without the workflow rules, your pipeline stays as it is, and gets this warning.
writ-setup:
  image: golang:1.27
  inherit: {default: [tags]}
  needs: []
  rules:
  - if: $CI_PIPELINE_SOURCE == "push" && $CI_OPEN_MERGE_REQUESTS
  allow_failure: true
  script:
  - echo "Nothing was reviewed. Add the workflow rules at the top of Writ's template to .gitlab-ci.yml."
  - exit 1

writ-review:
  inherit: {default: [tags]}
  needs: []
  image: golang:1.27
  variables: &variables
    CONFIG: config
    WRIT_VERSION: c30987931afbd0f84119424c6b1960e766d81cd6 # a tag or commit
    GIT_DEPTH: "0"
    # For a project with submodules, add GIT_SUBMODULE_STRATEGY: recursive.
    # GitLab caches only paths below the project. List .writ-ci in a .dockerignore at its top.
    GOBIN: $CI_PROJECT_DIR/.writ-ci/bin
    WRIT_CACHE: $CI_PROJECT_DIR/.writ-ci/cache
    # The render cache is encrypted with a key in this directory. Move it out if you pass secret inputs.
    XDG_STATE_HOME: $CI_PROJECT_DIR/.writ-ci/state
  rules:
  - if: $CI_PIPELINE_SOURCE == "merge_request_event" && $WRIT_REVIEW == "true"
  cache: &cache
    key: writ-$WRIT_VERSION
    paths: [.writ-ci]
    when: always
  script:
  - &install-writ |
    test -x "$GOBIN/writ" || go install "github.com/writ-dev/writ/cmd/writ@$WRIT_VERSION"
    touch -d @0 "$GOBIN/writ" # the binary's modification time is part of every cache key
    export PATH="$GOBIN:$PATH"
  # Remove the tools that your project does not use.
  - &install-tools |
    command -v helm || go install helm.sh/helm/v4/cmd/helm@v4.2.4
    command -v kustomize || go install sigs.k8s.io/kustomize/kustomize/v5@v5.8.1
  # What builds is reviewed even if something else has errors. The job fails at its end.
  - failed=0; rm -f comment.md
  # In a merged results pipeline, HEAD merges the request into the target branch, its first parent.
  - &select-base |
    if [ "$CI_MERGE_REQUEST_EVENT_TYPE" = detached ]; then base=$CI_MERGE_REQUEST_DIFF_BASE_SHA; else base=HEAD^1; fi
  # Only the findings that the request adds fail the check.
  - writ check "$CONFIG" --base "$base" --fetch --locked -o junit > writ.xml || failed=1
  - writ diff --base "$base" --head HEAD "$CONFIG" --fetch --locked -o markdown --out comment.md --attachment review.md || [ -s comment.md ]
  - writ diff --base "$base" --head HEAD "$CONFIG" --fetch --locked -o html --out review.html || failed=1
  # Post one comment and update it on later pushes.
  - |
    if [ "$CI_MERGE_REQUEST_SOURCE_PROJECT_ID" != "$CI_MERGE_REQUEST_PROJECT_ID" ]; then
      echo "A merge request from a fork gets no comment; the review is in this job's artifacts."
      exit "$failed"
    fi
    if [ -n "$PREVIEW_ENV" ]; then
      echo "The job writ-preview posts the review."
      exit "$failed"
    fi
    : "${WRIT_TOKEN:?set this variable to a project access token, masked but not protected}"
    notes=$CI_API_V4_URL/projects/$CI_MERGE_REQUEST_PROJECT_ID/merge_requests/$CI_MERGE_REQUEST_IID/notes
    gitlab() { curl --fail --silent --show-error --header "PRIVATE-TOKEN: $WRIT_TOKEN" "$@"; }
    note=$(gitlab "$notes?sort=asc&per_page=100" | grep -oE '"id":[0-9]+,("type":[^,]*,)?"body":"### writ' | grep -oE '^"id":[0-9]+' | head -n 1 | cut -d : -f 2 || true)
    if [ -n "$note" ]; then set -- PUT "$notes/$note"; else set -- POST "$notes"; fi
    gitlab --output /dev/null --request "$1" --data-urlencode "body@comment.md" "$2"
  - test "$failed" = 0
  artifacts:
    when: always
    paths: [comment.md, review.md, review.html]
    reports: {junit: writ.xml}

# Applies the merge request's copy, and posts the review with its URLs.
writ-preview:
  inherit: {default: [tags]}
  needs: [writ-review]
  image: golang:1.27
  # Buildah runs inside the job's container.
  variables: {<<: *variables, STORAGE_DRIVER: vfs, BUILDAH_ISOLATION: chroot}
  rules:
  - if: &is-previewed $CI_PIPELINE_SOURCE == "merge_request_event" && $WRIT_REVIEW == "true" && $PREVIEW_ENV && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID
    when: always
  resource_group: writ-preview-$CI_MERGE_REQUEST_IID
  environment:
    name: writ-preview/mr-$CI_MERGE_REQUEST_IID
    on_stop: writ-preview-stop
    auto_stop_in: 7 days
  cache: {<<: *cache, policy: pull}
  script:
  - &define-functions |
    : "${WRIT_TOKEN:?set this variable to a project access token, masked but not protected}"
    command -v jq || { apt-get update && apt-get install --yes jq; }
    copy=mr-$CI_MERGE_REQUEST_IID
    request=$CI_API_V4_URL/projects/$CI_MERGE_REQUEST_PROJECT_ID/merge_requests/$CI_MERGE_REQUEST_IID
    gitlab() { curl --fail --silent --show-error --max-time 60 --header "PRIVATE-TOKEN: $WRIT_TOKEN" "$@"; }

    # Posts the review $2, or else the one posted before, with the line $1 below its heading.
    post_comment() {
      for ((page = 1; ; page++)); do
        notes=$(gitlab "$request/notes?sort=asc&per_page=100&page=$page") || return
        note=$(jq 'first(.[] | select(.body | startswith("### writ")))' <<< "$notes")
        if [ -n "$note" ] || [ "$(jq length <<< "$notes")" -lt 100 ]; then break; fi
      done

      review=${2:-$(jq --raw-output '.body | sub("\\A(?<heading>.*)\n\n\\*\\*Preview\\*\\*.*"; .heading)' <<< "$note")}
      body=$(head -n 1 <<< "${review:-### writ}"; printf '\n%s\n' "$1"; tail -n +2 <<< "$review")
      if [ -n "$note" ]; then set -- PUT "$request/notes/$(jq .id <<< "$note")"; else set -- POST "$request/notes"; fi
      gitlab --output /dev/null --request "$1" --data-urlencode body@- "$2" <<< "$body"
    }

    # The runner keeps the file outside the checkout, and deletes it after the job.
    use_kubeconfig() {
      if [ ! -f "$PREVIEW_KUBECONFIG" ]; then
        echo "This job lacks the variable PREVIEW_KUBECONFIG, of type File."
        return 1
      fi
      chmod 600 "$PREVIEW_KUBECONFIG"
      export WRIT_KUBECONFIG=$PREVIEW_KUBECONFIG
    }

    remove_copy() {
      use_kubeconfig || return 0
      if ! (cd "$CONFIG" && writ delete --copy "$copy" --env "$PREVIEW_ENV" --yes --ignore-not-found); then
        post_comment "**Preview**: the removal failed; see the log of the job."
        return 1
      fi
      post_comment "**Preview**: removed."
      (cd "$CONFIG" && writ delete --expired --env "$PREVIEW_ENV" --yes)
    }
  - *install-writ
  - *install-tools
  # Remove the builder if no image has a Dockerfile.
  - |
    if ! command -v buildah; then
      apt-get update
      apt-get install --yes buildah
      echo 'unqualified-search-registries = ["docker.io"]' > /etc/containers/registries.conf.d/docker.conf
    fi
  - *select-base
  # If writ.yaml names a registry for built images, log in to it here: write ~/.docker/config.json
  # from variables that have the scope writ-preview/*. For the project's own registry, run:
  # echo "$CI_REGISTRY_PASSWORD" | buildah login --username "$CI_REGISTRY_USER" --password-stdin "$CI_REGISTRY"
  - |
    commit=${CI_MERGE_REQUEST_SOURCE_BRANCH_SHA:-$CI_COMMIT_SHA}
    # A resource group runs its jobs in any order, so the request's current state selects the task.
    exit_if_outdated() {
      current=$(gitlab --retry 2 "$request" | jq --raw-output '"\(.state) \(.sha)"')
      case $current in
        closed* | merged*) remove_copy; exit 0 ;;
        *" $commit") ;;
        *) echo "The merge request has a newer commit, whose pipeline updates the preview and the comment."; exit 0 ;;
      esac
    }

    # The URLs come from the cluster. Link only plain ones, and few enough for the comment's size limit.
    format_links() {
      writ get copies "$copy" --env "$PREVIEW_ENV" -o json | jq --raw-output '
        (.[0].urls // []) as $urls
        | [$urls[] | select(test("\\A[a-z]{1,9}://[\\[\\]A-Za-z0-9.:-]{1,270}/?\\z")) | "<\(.)>"][:10] as $links
        | (($urls | length) - ($links | length)) as $omitted
        | if $urls == [] then "the copy has no URL"
          elif $omitted > 0 then $links + ["and \($omitted) more in the log"] | join(" ")
          else $links | join(" ") end
        + " (expires on \(.[0].expires[:10]))"'
    }

    exit_if_outdated
    flags=(--env "$PREVIEW_ENV" --copy "$copy" --expires 7d --yes)
    if [ "$PREVIEW_CHANGED_ONLY" = true ]; then flags+=(--base "$base"); fi

    failed=0
    if ! writ check "$CONFIG" --base "$base" --fetch --locked; then
      result='not deployed, because `writ check` did not pass.'
      failed=1
    elif ! use_kubeconfig; then
      result='not deployed, because the job lacks the variable `PREVIEW_KUBECONFIG`, of type File.'
    elif ! result=$(cd "$CONFIG" && writ apply . "${flags[@]}" >&2 && format_links); then
      result='failed; see the log of the job.'
      failed=1
    fi

    # GitLab may not stop an environment whose deployment is running when the request is closed.
    exit_if_outdated
    touch comment.md
    post_comment "**Preview** of ${commit:0:8}: $result" "$(cat comment.md)"
    test "$failed" = 0

# GitLab runs this job when the merge request is merged or closed, or a week after the last push.
writ-preview-stop:
  inherit: {default: [tags]}
  needs: []
  image: golang:1.27
  variables: {<<: *variables, GIT_STRATEGY: none}
  rules:
  - if: *is-previewed
    when: manual
    allow_failure: true
  resource_group: writ-preview-$CI_MERGE_REQUEST_IID
  environment:
    name: writ-preview/mr-$CI_MERGE_REQUEST_IID
    action: stop
  cache: {<<: *cache, policy: pull}
  script:
  - *define-functions
  - *install-writ
  # The branch may be gone, so fetch writ.yaml by the pipeline's commit. The directory keeps its
  # name, which is the default name of a project in it.
  - checkout=$(mktemp -d)/$(basename "$PWD")
  - mkdir "$checkout" && cd "$checkout"
  - git init --quiet
  - git fetch --quiet --depth 1 "$CI_REPOSITORY_URL" "$CI_COMMIT_SHA"
  - git checkout --quiet FETCH_HEAD
  - remove_copy
