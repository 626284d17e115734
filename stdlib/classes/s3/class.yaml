# The script uses only BusyBox, chattr, lsattr, curl and weed. There is no dump, because
# SeaweedFS cannot export its metadata and volumes from the same moment.
title: S3
image: chrislusf/seaweedfs:4.18
versions: {image: "chrislusf/seaweedfs:${version}"}
ids: {uid: 1000, gid: 1000}
port: 8333
memory: 256Mi
needsSyncAttribute: true
binding:
  type: s3
  uriSuffix: /app
  entries: {bucket: app, region: us-east-1}
  templates:
    endpoint: http://${host}:${port}
    access-key-id: ${username}
    secret-access-key: ${password}
