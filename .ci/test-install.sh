#!/usr/bin/env bash
# Installs Writ from the Linux archive in DIR and with go install from a local Git
# URL, and runs a new project with each, outside the checkout and without Go on PATH.
#
#	.ci/test-install.sh DIR
set -euo pipefail
dist=$1
cd "$(dirname "$0")/.."
module=$(go list -m)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work"/{archive,go,repository}

(cd "$dist" && sha256sum --check SHA256SUMS)
tar -xzf "$dist"/writ-*-linux-"$(go env GOARCH)".tar.gz -C "$work/archive" --strip-components 1

# The archive and the image have the notices of every module in the binary, and of the embedded scripts.
notices=$work/archive/THIRD_PARTY_NOTICES
for name in $(go version -m "$work/archive/writ" | awk '$1 == "dep" {print $2 "@" $3 ":"}') dagre/LICENSE uplot/LICENSE; do
	grep -qF "$name" "$notices" || { echo "THIRD_PARTY_NOTICES lacks $name" >&2; exit 1; }
done
for image in "$dist"/writ-*.image.tar; do
	[ -e "$image" ] || continue # dist.sh has said why
	tar -xOf "$image" layer.tar.gz | tar -xz -C "$work" ./usr/share/doc/{writ,git,helm,sops} ./usr/share/common-licenses/GPL-2
	cmp "$work/usr/share/doc/writ/THIRD_PARTY_NOTICES" "$notices"
done

# A new repository, because the checkout may be shallow.
git archive HEAD | tar -x -C "$work/repository"
cd "$work/repository"
git init -q
git add -f .
git -c user.name=test -c user.email=test@example.com commit -qm test
commit=$(git rev-parse HEAD)
go mod download
go mod graph >/dev/null # fetches the remaining go.mod files
cd "$work"
GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$work/repository.insteadOf" GIT_CONFIG_VALUE_0="https://$module" \
	GIT_ALLOW_PROTOCOL=file GONOPROXY=$module GOPROXY=off GOSUMDB=off GOBIN=$work/go go install "$module/cmd/writ@$commit"

for from in archive go; do
	cd "$work/$from"
	env -i HOME="$PWD" PATH="$PWD" WRIT_REGISTRY_MIRRORS='*=127.0.0.1:1' /bin/sh -c 'writ version && writ init demo && writ up demo --until-ready --timeout 2m'
done
