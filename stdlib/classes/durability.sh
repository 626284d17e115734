# is_synchronous succeeds if writes to a new file below a directory are synchronous.
# The success of chattr does not show that: btrfs stores the attribute, but does not pass it on.
is_synchronous() (
  probe=$1/.writ-probe
  rm -rf "$probe"
  attributes=$(mkdir "$probe" && touch "$probe/file" && lsattr "$probe/file")
  rm -rf "$probe"

  case ${attributes%% *} in
    *S*) return 0 ;;
    *) return 1 ;;
  esac
)

# prepare_durable_directory creates the server's directory, and makes every write in it
# synchronous. The caller removes /data/initializing before the first consumer can log in.
prepare_durable_directory() {
  if [ ! -d "$1" ] || [ -e /data/initializing ]; then
    touch /data/initializing
    sync /data
    rm -rf "$1"
    mkdir -m 700 "$1"
  fi

  # BusyBox reports a failure only in text.
  if [ -z "$(chattr -R +S "$1" 2>&1)" ] && is_synchronous "$1"; then
    return 0
  fi
  echo 'the volume does not support chattr +S for new files: a power cut can lose acknowledged writes' >&2

  # Existing data must stay available.
  if [ -e /data/initializing ] && [ "$WRIT_DURABILITY" != best-effort ]; then
    echo 'writes would not be durable without chattr +S: use a volume on ext4 or XFS, or set params: {durability: "best-effort"} on the instance' >&2
    exit 1
  fi
}

