package app

import (
	"regexp"
	"strings"
)

// _#Populate makes the init container of a #Mount that sets populate.
_#Populate: {
	#name:      _
	#mount:     _
	#container: _

	// With #isRestricted, it runs as the first of #users or as the pod's user. Only
	// root can give the volume itself the owner of the image's directory.
	#isRestricted: _
	#users:        _
	let Script = [if #isRestricted {strings.Replace(_populateScript, "cp -a .writ-staged/. .;", ":;", 1)}, _populateScript][0]
	out: {
		...
		name:  "populate-\(regexp.Find("^.{0,53}[^-]", #name))"
		image: #container.image
		if #container.imagePullPolicy != _|_ {imagePullPolicy: #container.imagePullPolicy}
		command: ["sh", "-c", Script, "populate", #mount.path]
		env: [{name: "POD_UID", valueFrom: fieldRef: fieldPath: "metadata.uid"}]
		if !#isRestricted {securityContext: {runAsUser: 0, runAsNonRoot: false}}
		if #isRestricted if len(#users) > 0 {securityContext: {runAsUser: #users[0], ...}}
		volumeMounts: [{
			name:      #name
			mountPath: "/.writ-volume"
			if #mount.subPath != _|_ {subPath: #mount.subPath}
		}]
	}
}

_populateScript: #"""
	set -e
	from=$1 stage=.writ-stage-$POD_UID
	[ -d "$from" ] || exit 0
	cd /.writ-volume
	is_empty() {
	  for f in * .[!.]* ..?*; do
	    case $f in lost+found | .writ-stage*) continue ;; esac
	    if [ -e "$f" ] || [ -L "$f" ]; then return 1; fi
	  done
	}
	# The link marks a complete copy, which any later start can finish moving.
	[ -L .writ-staged ] || is_empty || exit 0
	for tool in cp ln mv rm; do
	  if command -v $tool >/dev/null; then continue; fi
	  if ! command -v busybox >/dev/null; then
	    echo "cannot copy $from to its volume: the image has no $tool; add it, or remove populate from the mount" >&2
	    exit 1
	  fi
	  eval "$tool() { busybox $tool \"\$@\"; }"
	done
	if [ ! -L .writ-staged ]; then
	  rm -rf "$stage"
	  cp -a "$from/." "$stage"
	  is_empty || { rm -rf "$stage"; exit 0; }
	  ln -sn "$stage" .writ-staged
	fi
	for f in .writ-staged/* .writ-staged/.[!.]* .writ-staged/..?*; do
	  if [ -e "${f#*/}" ] || [ -L "${f#*/}" ]; then rm -rf "./$f"; fi
	  if [ -e "$f" ] || [ -L "$f" ]; then mv "./$f" .; fi
	done
	# The emptied copy has the owner and mode of the image's directory.
	if [ -d .writ-staged ]; then cp -a .writ-staged/. .; fi
	rm -rf .writ-stage-*
	rm -f .writ-staged

	"""#
