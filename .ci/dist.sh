#!/usr/bin/env bash
# Builds release archives, the sync controller's image and their checksums. For the
# image's tools and IMAGE_TOOLS, see image.sh.
#
#	.ci/dist.sh DIR OS/ARCH...
set -euo pipefail
out=$1
shift
[[ -z ${IMAGE_TOOLS:-} || $IMAGE_TOOLS = /* ]] || export IMAGE_TOOLS=$PWD/$IMAGE_TOOLS
cd "$(dirname "$0")/.."
version=$(git describe --tags --always --dirty)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$out"
rm -f "$out"/writ-* "$out/SHA256SUMS"
go -C .ci/tools build -o "$work/notices" ./notices

for platform in "$@"; do
	os=${platform%/*} arch=${platform#*/} binary=writ format=tar.gz
	if [ "$os" = windows ]; then
		binary=writ.exe format=zip
	fi
	CGO_ENABLED=0 GOOS=$os GOARCH=$arch go build -buildvcs=auto -trimpath -ldflags '-s -w' -o "$work/$binary" ./cmd/writ
	CGO_ENABLED=0 GOOS=$os GOARCH=$arch "$work/notices" cmd/writ >"$work/THIRD_PARTY_NOTICES"
	name=writ-$version-$os-$arch
	git archive --format="$format" --prefix="$name/" --add-file="$work/$binary" --add-file="$work/THIRD_PARTY_NOTICES" \
		-o "$out/$name.$format" HEAD LICENSE README.md CHANGELOG.md docs
	if command -v apt-get >/dev/null && [ "$platform" = "linux/$(dpkg --print-architecture)" ]; then
		.ci/image.sh "$work/$binary" "writ:$version" "$out/$name.image.tar" LICENSE "$work/THIRD_PARTY_NOTICES"
	elif [ "$os" = linux ]; then
		echo "no image for $platform: build it on Debian or Ubuntu for $arch" >&2
	fi
done
cd "$out"
if command -v sha256sum >/dev/null; then sha256sum writ-*; else shasum -a 256 writ-*; fi | tee SHA256SUMS
