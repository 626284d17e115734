consumers=/var/run/secrets/writ.dev/consumers
# This is the password of the script's own logins, admin and probe.
secret=$(head -c 32 /dev/urandom | sha256sum | cut -c 1-64)

# SeaweedFS's right Write would include the bucket's policy, which can grant anything.
policy='{"Version": "2012-10-17", "Statement": [{
  "Effect": "Allow",
  "Action": ["s3:Get*", "s3:List*", "s3:PutObject", "s3:PutObjectTagging", "s3:DeleteObject*",
    "s3:*Multipart*", "s3:UploadPart*", "s3:*BucketCors"],
  "Resource": ["arn:aws:s3:::app", "arn:aws:s3:::app/*"]
}]}'

# quote prints its argument as a JSON string, without line breaks.
quote() {
  printf '"%s"' "$(printf %s "$1" | tr -d '\n' | sed 's/[\\"]/\\&/g')"
}

print_credential() {
  printf '{"accessKey": %s, "secretKey": %s}' "$(quote "$1")" "$(quote "$2")"
}

# print_logins prints a configuration in which all logins are keys of one identity. A
# reload replaces an identity's keys, but never removes an identity.
print_logins() {
  printf '{"policies": [{"name": "app", "content": %s}],' "$(quote "$policy")"
  printf '"identities": [{"name": "app", "policyNames": ["app"], "credentials": ['
  print_credential probe "$secret"
  for file in $consumers/writ_*; do
    password=$(cat "$file" 2>/dev/null) || continue
    case $password in '' | *[[:cntrl:]]*) continue ;; esac

    printf ,
    print_credential "${file##*/}" "$password"
  done
  printf ']}]}'
}

# reload_logins applies the files if they have changed.
reload_logins() {
  files=$(sha256sum $consumers/* 2>&1) || :
  if [ "$files" != "$applied" ]; then
    print_logins >/tmp/s3.json.new
    mv /tmp/s3.json.new /tmp/s3.json
    kill -HUP $server
    applied=$files
  fi
}

# request_bucket sends a request with a login of the script and further options of curl.
request_bucket() {
  login=$1
  shift
  echo "user = $login:$secret" |
    curl -qsf -K - -m 10 -o /dev/null --noproxy '*' --unix-socket /tmp/s3.sock --aws-sigv4 aws:amz:us-east-1:s3 \
      -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@" http://localhost/app
}

create_bucket() {
  request_bucket admin --head || request_bucket admin -X PUT
}

has_volume_server() {
  curl -qsf -m 10 --noproxy '*' http://127.0.0.1:9333/dir/status | grep -q '"Url"'
}

# await repeats a command until it succeeds, and fails if the server has ended.
await() {
  until "$@"; do
    kill -0 $server
    sleep 0.2
  done
}

# stop_server gives the server 10 seconds, because after large uploads it waits 30 for
# its own unused connections. Acknowledged writes are on disk.
stop_server() {
  kill $server || return 0
  for _ in $(seq 50); do
    sleep 0.2
    kill -0 $server 2>/dev/null || return 0
  done
  kill -KILL $server || :
}

# As the container's first process, the shell would otherwise ignore the signal.
trap 'exit 0' TERM INT
rm -f /tmp/ready

# SeaweedFS syncs neither an upload nor its metadata.
prepare_durable_directory /data/seaweedfs

# Without an identity, the server would allow anonymous access. Those that it starts
# with cannot change, so the logins come with the first reload.
printf '{"identities": [{"name": "admin", "actions": ["Admin"], "credentials": [%s]}]}' \
  "$(print_credential admin "$secret")" >/tmp/s3.json

export WEED_LEVELDB2_ENABLED=true
export WEED_LEVELDB2_DIR=/data/seaweedfs/filerldb2
export WEED_MASTER_VOLUME_GROWTH_COPY_1=1

# The gateway's gRPC port has the address of the S3 port, and would let anyone add an
# identity. With TLS but no certificate, it completes no handshake.
export WEED_GRPC_S3_CERT=/dev/null
export WEED_GRPC_S3_KEY=/dev/null
export WEED_GRPC_CA=/dev/null

weed -logtostderr server -dir=/data/seaweedfs -ip=127.0.0.1 -ip.bind=127.0.0.1 \
  -master.port=9333 -master.peers=none -master.telemetry=false -master.volumeSizeLimitMB=64 \
  -volume.port=8080 -volume.max=65536 -volume.preStopSeconds=0 \
  -filer -filer.port=8888 -filer.localSocket=/tmp/filer.sock \
  -s3 -s3.ip.bind=0.0.0.0 -s3.port=8333 -s3.localSocket=/tmp/s3.sock -s3.config=/tmp/s3.json \
  -s3.iam=false -s3.port.iceberg=0 &
server=$!
trap 'stop_server; exit 0' TERM INT

await has_volume_server
await create_bucket
rm -f /data/initializing
sync /data

applied=none
reload_logins
await request_bucket probe --head
touch /tmp/ready

while sleep 1 && kill -0 $server 2>/dev/null; do
  reload_logins
done
wait $server
