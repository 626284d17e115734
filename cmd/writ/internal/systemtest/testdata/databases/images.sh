#!/usr/bin/env bash
# Usage: images.sh DIR POSTGRES17 POSTGRES18
#
# Builds stand-ins for the public postgres and mariadb images, as archives in DIR that
# 'writ image load' accepts. The other arguments are conda environments with PostgreSQL
# and pgvector. It needs Debian, and installs nothing.
set -euo pipefail
umask 022

here=$(cd "$(dirname "$0")" && pwd)
mkdir -p "$1"
out=$(realpath "$1")
postgres17=$(realpath "$2")
postgres18=$(realpath "$3")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

source "$here/../shop/images/unpack.sh"

# pack_image NAME TAG USER PATH writes the directory NAME as the archive NAME.tar.
pack_image() {
	printf 'root:x:0:0::/root:/bin/sh\n%s:x:999:999::/:/bin/sh\n' "$3" >"$1/etc/passwd"
	printf 'root:x:0:\n%s:x:999:\n' "$3" >"$1/etc/group"
	tar -c --owner=0 --group=0 -f layer.tar -C "$1" .

	printf '{"os": "linux", "architecture": "%s", "config": {"Env": ["PATH=%s"], "StopSignal": "%s"}, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}\n' \
		"$(dpkg --print-architecture)" "$4" "${stop_signal:-SIGTERM}" "$(sha256sum layer.tar | cut -c 1-64)" >config.json
	printf '[{"Config": "config.json", "RepoTags": ["%s"], "Layers": ["layer.tar.gz"]}]\n' "$2" >manifest.json
	gzip -1 -f layer.tar
	tar -c -f "$out/$1.new" manifest.json config.json layer.tar.gz
	mv "$out/$1.new" "$out/$1.tar"
}

# build_postgres NAME TAG ENVIRONMENT keeps the environment's path, which its programs contain.
build_postgres() {
	cp -a base "$1"
	mkdir -p "$1$3"
	cp -a "$3"/{bin,lib,share} "$1$3"
	stop_signal=SIGINT pack_image "$1" "$2" postgres "$3/bin:/usr/bin"
}

unpack base dash coreutils
build_postgres postgres-17 postgres:17.11-trixie "$postgres17"
build_postgres postgres-18 postgres:18-trixie "$postgres18"

# The Makefile takes this archive as the sign that all exist.
unpack mariadb dash coreutils grep hostname sed mariadb-{server,client}{,-core}
pack_image mariadb mariadb:11.8.8-noble mysql /usr/sbin:/usr/bin
