#!/usr/bin/env bash
# Builds the sync controller's image from a writ binary and this machine's Debian
# package sources. It contacts no registry, installs nothing and needs no root.
# The archive is in the format of 'docker save'. helm and sops come from the
# directory IMAGE_TOOLS, or else from conda-forge through micromamba. SOPS names another sops.
# Each NOTICE file is copied to /usr/share/doc/writ.
#
#	.ci/image.sh BINARY NAME:TAG ARCHIVE [NOTICE...]
set -euo pipefail
umask 022
binary=$(realpath "$1") reference=$2 archive=$(realpath "$3")
sops=${SOPS:+$(realpath -m "$SOPS")} tools=${IMAGE_TOOLS:+$(realpath -m "$IMAGE_TOOLS")}
notices=()
for file in "${@:4}"; do notices+=("$(realpath "$file")"); done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

fail() {
	echo "image.sh: $*" >&2
	exit 1
}
if [[ -z $tools ]]; then
	command -v micromamba >/dev/null || fail "the image needs helm and sops: install micromamba, or set IMAGE_TOOLS to a directory that has them"
	micromamba create -y -q -p "$work/tools" --override-channels -c conda-forge kubernetes-helm go-sops
	tools=$work/tools/bin
fi
programs=("$tools/helm" "${sops:-$tools/sops}")
for program in "${programs[@]}"; do
	[[ -f $program && -x $program ]] || fail "$program is missing: put helm and sops in IMAGE_TOOLS, or unset it to get them from conda-forge"
	# The image has no interpreter for a wrapper, and no libraries for another architecture.
	cmp -s -n 5 "$program" /bin/sh && cmp -s -i 18 -n 2 "$program" /bin/sh || fail "$program is not a Linux binary for this architecture: use the program itself, not a wrapper"
done

# git runs its credential helper with sh and cat; gpg verifies signed commits.
packages=(git openssh-client ca-certificates gpg gpgconf dash coreutils)
mapfile -t libraries < <(apt-cache depends --recurse --important "${packages[@]}" | grep -E '^z?lib[^:]*$' | grep -vE 'perl|elogind|debian|newt|slang|textwrap')
apt-get -qq -o APT::Sandbox::User="$(id -un)" download "${packages[@]}" "${libraries[@]}"
mkdir -p root/usr/{bin,sbin,lib,lib64} root/{etc/ssl/certs,tmp,var/lib/dpkg/status.d}
ln -s usr/{bin,sbin,lib,lib64} root
for deb in *.deb; do
	dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink --exclude=./usr/share/{man,info,locale} -C root
	dpkg-deb --field "$deb" >"root/var/lib/dpkg/status.d/${deb%%_*}" # for vulnerability scanners
done
find root/usr/share/doc -type f ! -name copyright -delete
chmod -R ug-s root
chmod 1777 root/tmp
awk 1 root/usr/share/ca-certificates/mozilla/*.crt >root/etc/ssl/certs/ca-certificates.crt
# ssh refuses to run as a user without a name.
echo 'writ:x:65532:65532::/tmp:/bin/sh' >root/etc/passwd
echo 'writ:x:65532:' >root/etc/group
install "$binary" root/usr/bin/writ
install "${programs[0]}" root/usr/bin/helm
install "${programs[1]}" root/usr/bin/sops

mkdir -p root/usr/share/doc/writ
[[ ${#notices[@]} = 0 ]] || install -m 644 "${notices[@]}" root/usr/share/doc/writ
cp -r /usr/share/common-licenses root/usr/share # the packages' copyright files refer to these
cat >root/usr/share/doc/writ/README <<EOF
The licenses of each program in this image are in its directory in /usr/share/doc.
/var/lib/dpkg/status.d has the version of each package of $(. /etc/os-release && echo "$PRETTY_NAME").
They are unmodified, and 'apt-get source PACKAGE=VERSION' downloads their source code.
The source code of sops is at https://github.com/getsops/sops.
EOF
# conda records where it unpacked a package, with the licenses of all that it links.
for tool in helm:kubernetes-helm sops:go-sops; do
	unpacked=$(sed -n 's/.*"extracted_package_dir": "\(.*\)".*/\1/p' "$tools/../conda-meta/${tool#*:}"-[0-9]*.json 2>/dev/null) || true
	if [[ -d $unpacked/info/licenses ]]; then
		cp -r --no-preserve=mode "$unpacked/info/licenses" "root/usr/share/doc/${tool%:*}"
	else
		echo "image.sh: warning: ${tool%:*} is not from conda's package cache, so the image lacks its licenses; add them before you distribute it" >&2
	fi
done

pack() { tar -c --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner "$@"; }
pack -f layer.tar -C root .
cat >config.json <<EOF
{"os": "linux", "architecture": "$(dpkg --print-architecture)",
 "config": {"Entrypoint": ["/usr/bin/writ"], "User": "65532:65532", "Env": ["PATH=/usr/bin", "HOME=/tmp"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -d' ' -f1)"]}}
EOF
gzip -n layer.tar
printf '[{"Config": "config.json", "RepoTags": ["%s"], "Layers": ["layer.tar.gz"]}]\n' "$reference" >manifest.json
pack -f "$archive" manifest.json config.json layer.tar.gz
