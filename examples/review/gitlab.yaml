# A GitLab template that posts the manifest diff as a merge request comment. Copy it to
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
# variable WRIT_TOKEN to a project access token with the api scope. Both jobs are in the stage test.

# Without the workflow rules, your pipeline stays as it is, and gets this warning.
writ-setup:
  image: golang:1.26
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
  image: golang:1.26
  variables:
    CONFIG: config
    WRIT_VERSION: 475b5e6368f4199cfb783d3c1fb8c9da3e9720fa # a tag or commit
    GIT_DEPTH: "0"
    # For a project with submodules, add GIT_SUBMODULE_STRATEGY: recursive.
    # GitLab caches only paths below the project.
    GOBIN: $CI_PROJECT_DIR/.writ-ci/bin
    WRIT_CACHE: $CI_PROJECT_DIR/.writ-ci/cache
    # The render cache is encrypted with a key in this directory. Move it out if you pass secret inputs.
    XDG_STATE_HOME: $CI_PROJECT_DIR/.writ-ci/state
  rules:
  - if: $CI_PIPELINE_SOURCE == "merge_request_event" && $WRIT_REVIEW == "true"
  cache:
    key: writ-$WRIT_VERSION
    paths: [.writ-ci]
  script:
  - test -x "$GOBIN/writ" || go install "github.com/writ-dev/writ/cmd/writ@$WRIT_VERSION"
  - touch -d @0 "$GOBIN/writ" # the binary's modification time is part of every cache key
  - export PATH="$GOBIN:$PATH"
  # Remove the tools that your project does not use.
  - command -v helm || go install helm.sh/helm/v4/cmd/helm@v4.2.4
  - command -v kustomize || go install sigs.k8s.io/kustomize/kustomize/v5@v5.8.1
  # What builds is reviewed even if something else has errors. The job fails at its end.
  - failed=0; rm -f comment.md
  - writ check "$CONFIG" --fetch --locked -o junit > writ.xml || failed=1
  # In a merged results pipeline, HEAD merges the request into the target branch, its first parent.
  - if [ "$CI_MERGE_REQUEST_EVENT_TYPE" = detached ]; then base=$CI_MERGE_REQUEST_DIFF_BASE_SHA; else base=HEAD^1; fi
  - writ diff --base "$base" --head HEAD "$CONFIG" --fetch --locked -o markdown --out comment.md --attachment review.md || [ -s comment.md ]
  - writ diff --base "$base" --head HEAD "$CONFIG" --fetch --locked -o html --out review.html || failed=1
  # Post one comment and update it on later pushes.
  - |
    if [ "$CI_MERGE_REQUEST_SOURCE_PROJECT_ID" != "$CI_MERGE_REQUEST_PROJECT_ID" ]; then
      echo "A merge request from a fork gets no comment; the review is in this job's artifacts."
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
    paths: [review.md, review.html]
    reports: {junit: writ.xml}
