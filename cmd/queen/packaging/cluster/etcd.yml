# etcd on each broker's host: etcd --config-file etcd.yml
# Never run it on a database host. See docs/production.md.
name: ${NAME}
data-dir: ${DIR}/etcd
logger: zap

listen-client-urls: https://${ADDRESS}:2379
advertise-client-urls: https://${ADDRESS}:2379
listen-peer-urls: https://${ADDRESS}:2380
initial-advertise-peer-urls: https://${ADDRESS}:2380
initial-cluster: broker1=https://${BROKER1}:2380,broker2=https://${BROKER2}:2380,broker3=https://${BROKER3}:2380

# Patroni uses the gateway, which is off by default when etcd reads a configuration file.
enable-grpc-gateway: true
# Patroni writes every second. Without compaction, etcd reaches its quota and refuses writes.
auto-compaction-mode: periodic
auto-compaction-retention: 1h
pre-vote: true

client-transport-security: &tls
  cert-file: ${DIR}/tls.crt
  key-file: ${DIR}/tls.key
  trusted-ca-file: ${DIR}/ca.crt
  client-cert-auth: true
peer-transport-security: *tls
