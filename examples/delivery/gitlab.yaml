# A GitLab template that pins staging's images after each merge, and keeps one merge request that
# promotes them to production. It needs no cluster credentials.
# Copy it to .gitlab/writ-delivery.yaml, and include that in .gitlab-ci.yml. Its jobs are in the stage deploy.
#
# Set the masked and protected variable WRIT_PUSH_TOKEN to a project access token with the scopes api
# and write_repository, whose role may push to the default branch.
.writ-delivery: &job
  stage: deploy
  inherit: {default: [tags]}
  image: golang:1.27
  variables:
    CONFIG: config
    STAGING: staging
    PRODUCTION: prod
    WRIT_VERSION: c30987931afbd0f84119424c6b1960e766d81cd6 # a tag or commit
    # The login for the registry of writ.yaml. The job's own token may push to the project's registry.
    REGISTRY: $CI_REGISTRY
    REGISTRY_USER: $CI_REGISTRY_USER
    REGISTRY_PASSWORD: $CI_REGISTRY_PASSWORD
    GIT_DEPTH: "0"
    GOBIN: $CI_PROJECT_DIR/.writ-ci/bin
    # Buildah runs inside the job's container.
    STORAGE_DRIVER: vfs
    BUILDAH_ISOLATION: chroot
  rules:
  - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  cache:
    key: writ-binary-$WRIT_VERSION
    paths: [.writ-ci/bin]
    when: always

# Pipelines may overlap. Writ refuses to replace the pin of a later commit.
writ-pin:
  <<: *job
  script:
  # A pin, a promotion or a revert of either builds nothing. A rule cannot exclude paths.
  - |
    if git diff --quiet "$CI_COMMIT_BEFORE_SHA" "$CI_COMMIT_SHA" -- ':(exclude,glob)**/writ.*.pins' 2>/dev/null; then
      echo "Only pins have changed, so nothing is built."
      exit 0
    fi
  - &set-up |
    : "${WRIT_PUSH_TOKEN:?set this variable to a project access token, masked and protected}"
    remote=$CI_SERVER_PROTOCOL://writ:$WRIT_PUSH_TOKEN@${CI_PROJECT_URL#*://}.git
    commit() { git -c user.name=Writ -c user.email="writ@noreply.$CI_SERVER_HOST" commit --quiet "$@"; }
    check_out_tip() {
      git fetch --quiet origin "refs/heads/$CI_DEFAULT_BRANCH"
      git checkout --quiet --detach FETCH_HEAD
    }

    test -x "$GOBIN/writ" || go install "github.com/writ-dev/writ/cmd/writ@$WRIT_VERSION"
    command -v jq || { apt-get update && apt-get install --yes jq; }
    export PATH="$GOBIN:$PATH" REGISTRY_AUTH_FILE="$(mktemp)"
    jq --null-input '{auths: {(env.REGISTRY): {auth: "\(env.REGISTRY_USER):\(env.REGISTRY_PASSWORD)" | @base64}}}' > "$REGISTRY_AUTH_FILE"
  # Remove the builder if no image has a Dockerfile.
  - |
    if ! command -v buildah; then
      apt-get update
      apt-get install --yes buildah
      echo 'unqualified-search-registries = ["docker.io"]' > /etc/containers/registries.conf.d/docker.conf
    fi
  - |
    for attempt in 1 2 3 4 5; do
      check_out_tip
      writ image pin "$CONFIG" --env "$STAGING" --revision "$CI_COMMIT_SHA"
      git add "$CONFIG/writ.$STAGING.pins"
      if git diff --cached --quiet; then exit 0; fi

      commit --message "Pin $STAGING to ${CI_COMMIT_SHA:0:8}" --message "[skip ci]"
      if git push "$remote" "HEAD:refs/heads/$CI_DEFAULT_BRANCH"; then exit 0; fi
      sleep "$attempt"
    done
    echo "The pin was not pushed. Check that WRIT_PUSH_TOKEN may push to $CI_DEFAULT_BRANCH."
    exit 1

writ-promote:
  <<: *job
  needs: [writ-pin]
  resource_group: writ-promote
  script:
  - *set-up
  # Remove the tools that your project does not use.
  - |
    command -v helm || go install helm.sh/helm/v4/cmd/helm@v4.2.4
    command -v kustomize || go install sigs.k8s.io/kustomize/kustomize/v5@v5.8.1
  - |
    head=writ/promote-$PRODUCTION # this job overwrites the branch
    title="Promote $STAGING to $PRODUCTION"
    branches=(--data-urlencode "source_branch=$head" --data-urlencode "target_branch=$CI_DEFAULT_BRANCH")
    request() {
      curl --fail-with-body --silent --show-error --max-time 60 --header "PRIVATE-TOKEN: $WRIT_PUSH_TOKEN" \
        --request "$1" "$CI_API_V4_URL/projects/$CI_PROJECT_ID/merge_requests$2" "${@:3}"
    }
    # A fork may have a branch of the same name.
    number=$(request GET "" --get --data state=opened "${branches[@]}" | jq 'first(.[] | select(.source_project_id == .target_project_id) | .iid)')

    check_out_tip
    writ image pin "$CONFIG" --env "$PRODUCTION" --from "$STAGING"
    git add "$CONFIG/writ.$PRODUCTION.pins"
    if git diff --cached --quiet; then
      if [ -n "$number" ]; then request PUT "/$number" --data state_event=close; fi
      exit 0
    fi

    commit --message "$title"
    review=$(mktemp)
    writ diff --base HEAD^ --head HEAD "$CONFIG" --env "$PRODUCTION" --fetch --locked -o markdown --out "$review"
    # An open request that already has this change is not pushed again, so that its approvals stay.
    if [ -z "$number" ] || ! git fetch --quiet origin "refs/heads/$head" || [ "$(git diff HEAD^...FETCH_HEAD)" != "$(git diff HEAD^ HEAD)" ]; then
      git push --force "$remote" "HEAD:refs/heads/$head"
    fi

    if [ -n "$number" ]; then
      request PUT "/$number" --data-urlencode "description@$review"
    else
      request POST "" "${branches[@]}" --data-urlencode "title=$title" --data-urlencode "description@$review"
    fi
