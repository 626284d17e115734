# print_memory_setting prints the container's memory limit, if it has one, as a
# setting. RabbitMQ blocks publishers at a share of it.
print_memory_setting() {
  read -r _ total_kib _ </proc/meminfo
  for file in /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes; do
    limit=$(cat $file 2>/dev/null) || continue
    if [ "$limit" != max ] && [ "$limit" -lt $((total_kib * 1024)) ]; then
      echo "{total_memory_available_override_value, $limit},"
      return
    fi
  done
}

# As the container's first process, the shell would otherwise ignore the signal.
trap 'exit 0' TERM INT
rm -f /tmp/ready

# Classic queues confirm a message without syncing it.
prepare_durable_directory /data/rabbitmq

# Celery needs both deprecated features.
cat >/tmp/rabbitmq.config <<CONFIG
[{rabbit, [
  $(print_memory_setting)
  {tcp_listeners, []},
  {default_vhost, <<"app">>},
  {permit_deprecated_features, #{global_qos => true, transient_nonexcl_queues => true}}
]}].
CONFIG

# The server runs this after it has booted, so following the logins needs no second
# Erlang VM. It opens the port only when the default user and revoked logins are gone.
cat >/tmp/logins.erl <<'ERLANG'
Consumers = "/var/run/secrets/writ.dev/consumers",
Users = rabbit_auth_backend_internal,
Actor = <<"writ">>,

ReadLogins = fun() ->
  [{list_to_binary(Name), Password} ||
    Name <- filelib:wildcard("writ_*", Consumers),
    {ok, Password} <- [file:read_file(filename:join(Consumers, Name))],
    Password =/= <<>>]
end,

PutLogin = fun({Name, Password}) ->
  case Users:lookup_user(Name) of
    {ok, _} -> ok = Users:change_password(Name, Password, Actor);
    {error, not_found} -> ok = Users:add_user(Name, Password, Actor)
  end,
  ok = Users:set_permissions(Name, <<"app">>, <<".*">>, <<".*">>, <<".*">>, Actor)
end,

% Deleting a user closes its connections. A failure's details may contain a password.
SyncLogins = fun(Logins, Applied) ->
  try
    Names = [proplists:get_value(user, User) || User <- Users:list_users()],
    [ok = Users:delete_user(Name, Actor) || Name <- Names, not lists:keymember(Name, 1, Logins)],
    lists:foreach(PutLogin, Logins -- Applied)
  catch Class:_ ->
    logger:error("sync logins: ~s", [Class]),
    failed
  end
end,

FollowLogins = fun Follow(Applied) ->
  timer:sleep(1000),
  case ReadLogins() of
    Applied -> Follow(Applied);
    Logins ->
      case SyncLogins(Logins, [Login || is_list(Applied), Login <- Applied]) of
        ok -> Follow(Logins);
        failed -> Follow(unknown)
      end
  end
end,

Initial = ReadLogins(),
ok = SyncLogins(Initial, []),
lists:foreach(fun dets:sync/1, dets:all()),
"" = os:cmd("rm -f /data/initializing && sync /data"),
ok = rabbit_networking:start_tcp_listener(5672, 10, 1),
spawn(fun() -> FollowLogins(Initial) end),
ok = file:write_file("/tmp/ready", "").
ERLANG

echo '[].' >/tmp/enabled_plugins

# The data belongs to the node's name, which is therefore the same in every instance.
export RABBITMQ_NODENAME=rabbit@localhost
export RABBITMQ_MNESIA_BASE=/data/rabbitmq
export RABBITMQ_PLUGINS_EXPAND_DIR=/tmp/plugins
export RABBITMQ_PID_FILE=/tmp/rabbitmq.pid
export RABBITMQ_CONFIG_FILE=/tmp/rabbitmq.config
export RABBITMQ_CONFIG_FILES=/tmp/conf.d
export RABBITMQ_ENABLED_PLUGINS_FILE=/tmp/enabled_plugins
export RABBITMQ_LOG_BASE=/tmp
export RABBITMQ_LOGS=-
export HOME=/tmp
export ERL_EPMD_ADDRESS=127.0.0.1
# A crash dump would contain the passwords.
export ERL_CRASH_DUMP_SECONDS=0

epmd &
exec rabbitmq-server -kernel inet_dist_use_interface '{127,0,0,1}' -eval 'ok = file:eval("/tmp/logins.erl")'
