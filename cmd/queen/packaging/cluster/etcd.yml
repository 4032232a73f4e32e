# etcd on each broker's host: etcd --config-file etcd.yml
name: ${NAME}
data-dir: ${DIR}/etcd
logger: zap

listen-client-urls: https://${ADDRESS}:2379
advertise-client-urls: https://${ADDRESS}:2379
listen-peer-urls: https://${ADDRESS}:2380
initial-advertise-peer-urls: https://${ADDRESS}:2380
initial-cluster: broker1=https://${BROKER1}:2380,broker2=https://${BROKER2}:2380,broker3=https://${BROKER3}:2380

# Patroni uses the v2 API, which etcd has up to version 3.5.
enable-v2: true
pre-vote: true

client-transport-security: &tls
  cert-file: ${DIR}/tls.crt
  key-file: ${DIR}/tls.key
  trusted-ca-file: ${DIR}/ca.crt
  client-cert-auth: true
peer-transport-security: *tls
