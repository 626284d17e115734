reply=$(connect PING 2>&1) || :
if [ "$reply" != PONG ]; then
  echo "$reply" >&2
  exit 1
fi
echo "$server, Redis"
