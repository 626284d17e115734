#!/bin/sh
# Runs a command as an ordinary user of a machine that forbids user namespaces.
# The limit is that of a new user namespace; the machine's own is not changed.
exec unshare --map-user=1000 --map-group=1000 --keep-caps sh -ec '
	echo 0 >/proc/sys/user/max_user_namespaces
	exec setpriv --inh-caps=-all --ambient-caps=-all "$@"' sh "$@"
