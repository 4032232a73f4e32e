# etcd on each database host: etcd --config-file etcd.yml
name: ${NAME}
data-dir: ${DIR}/etcd
logger: zap

listen-client-urls: https://${ADDRESS}:2379
advertise-client-urls: https://${ADDRESS}:2379
listen-peer-urls: https://${ADDRESS}:2380
initial-advertise-peer-urls: https://${ADDRESS}:2380
initial-cluster: db1=https://${DB1}:2380,db2=https://${DB2}:2380,db3=https://${DB3}:2380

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
