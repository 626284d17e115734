dir=/var/run/secrets/writ.dev/consumers
export REDISCLI_AUTH=$(head -c 32 /dev/urandom | sha256sum | cut -c 1-64)
rm -f /tmp/ready
echo $REDISCLI_AUTH >/tmp/auth
# A forked debugging session would outlive its login. Redis 6 cannot deny a subcommand.
rights='~* &* +@all -@admin -script|debug'
case $(redis-server --version) in *' v=6.'*) rights=${rights% *} ;; esac

# list_users prints the name and the rules of each valid login.
list_users() {
  for user in $(ls $dir); do
    password=$(cat $dir/$user) && [ -n "$password" ] || continue
    echo "$user resetpass on #$(printf %s "$password" | sha256sum | cut -c 1-64) $rights"
  done
}

start_server() {
  {
    # Redis replays transactions as the default user, which has no valid password.
    echo 'user default on resetpass ~* &* +@all'
    echo "user writ on >$REDISCLI_AUTH +@all"
    echo "$users" | while read -r rules; do [ -z "$rules" ] || echo "user $rules"; done
  } >/tmp/users.acl
  rm -f /data/temp-*.aof /data/temp-*.rdb
  redis-server --dir /data --appendonly yes --appendfsync always --repl-diskless-sync-delay 0 --aclfile /tmp/users.acl --unixsocket /tmp/redis.sock --protected-mode no &
  server=$!
}

# run_commands sends its input to the server, and gives up at $deadline.
run_commands() {
  left=$((deadline - $(date +%s)))
  [ $left -gt 0 ] && timeout $left redis-cli -s /tmp/redis.sock --user writ 2>&1
}

# update_users changes the server's logins from $applied to $users.
update_users() {
  replies=$({
    echo "$applied" | while read -r user rules; do
      case " $(echo "$users" | cut -d ' ' -f 1 | paste -s -d ' ') " in
      *" $user "*) ;;
      *) [ -z "$user" ] || echo "ACL DELUSER $user" ;;
      esac
    done
    echo "$users" | while read -r rules; do [ -z "$rules" ] || echo "ACL SETUSER $rules"; done
  } | run_commands) && [ -z "$(echo "$replies" | tr -d 'OK01\n')" ]
}

# sync_users restarts a server that does not accept the change in time, as when a
# script never ends or no connection is free. Acknowledged writes are on disk.
sync_users() {
  deadline=$(($(date +%s) + 6))
  until update_users; do
    if [ "$(date +%s)" -ge $deadline ]; then
      echo "restarting Redis to change its logins: ${replies:-no reply}" >&2
      kill -KILL $server || :
      wait $server || :
      start_server
      return
    fi
    printf '%s\n' 'SCRIPT KILL' 'FUNCTION KILL' | run_commands >/dev/null || :
    sleep 0.2
  done
}

files=$(sha256sum $dir/* 2>&1) || :
users=$(list_users)
start_server
trap 'kill $server || :; wait $server; exit' TERM INT
while sleep 1 && kill -0 $server 2>/dev/null; do
  previous=$files
  files=$(sha256sum $dir/* 2>&1) || :
  if [ "$files" != "$previous" ]; then
    applied=$users
    users=$(list_users)
    sync_users
  fi
  if [ ! -e /tmp/ready ]; then
    deadline=$(($(date +%s) + 2))
    [ "$(echo PING | run_commands)" != PONG ] || touch /tmp/ready
  fi
done
wait $server
