# Patroni 4 on each database host. Debian 12's Patroni 3.0.2 can lose acknowledged writes; see README.md.
# This file goes in DIR/patroni. Start it with that directory, as patroni DIR/patroni, so that it also reads recovery.yml.
scope: queen
name: ${NAME}

restapi:
  listen: ${ADDRESS}:8008
  connect_address: ${ADDRESS}:8008
  certfile: ${DIR}/tls.crt
  keyfile: ${DIR}/tls.key
  authentication: {username: patroni, password: "${PATRONI_PASSWORD}"}

ctl:
  cacert: ${DIR}/ca.crt

# etcd's v3 API, which does not see the keys of the v2 API. If a running cluster has "etcd:" here, switch all its hosts
# together, by the steps in README.md. Hosts that use different APIs can each choose a primary.
etcd3:
  protocol: https
  hosts: ["${BROKER1}:2379", "${BROKER2}:2379", "${BROKER3}:2379"]
  cacert: ${DIR}/ca.crt
  cert: ${DIR}/tls.crt
  key: ${DIR}/tls.key

bootstrap:
  initdb: [data-checksums, {encoding: UTF8}, {locale: C}]
  post_bootstrap: ${PG_BIN}/psql --set ON_ERROR_STOP=1 --file ${DIR}/setup.sql --dbname

  # Read at the first start only. Later, use patronictl edit-config.
  dcs:
    # A commit waits for a standby, even while there is none, and only that standby is promoted.
    synchronous_mode: true
    synchronous_mode_strict: true
    synchronous_node_count: 1
    # 1 TiB, so no limit: the synchronous standby lags only by commits that are not acknowledged.
    # With the default of 1 MiB, a crash during large writes could leave the cluster without a primary.
    maximum_lag_on_failover: 1099511627776
    # A standby that has not followed the last promotion lacks the commits since then.
    check_timeline: true
    # If PostgreSQL crashes, fail over. By default, Patroni waits up to 5 minutes for the crash recovery.
    primary_start_timeout: 0
    # Without etcd, the primary stays writable as long as it reaches both standbys.
    failsafe_mode: true
    # A primary that has been silent for ttl seconds is replaced.
    ttl: 20
    loop_wait: 1
    retry_timeout: 9
    postgresql:
      use_pg_rewind: true
      parameters:
        # Each broker takes up to 15.
        max_connections: 200
        # After a promotion, commits wait until the other standby has connected. The default is 5 s.
        wal_retrieve_retry_interval: 200ms
        # A standby that needs older WAL takes patronictl reinit. There is no restore_command, because
        # a former primary would read the new timeline from the archive, and not be rewound.
        wal_keep_size: 16GB
        # The same limit for a standby's replication slot, which could otherwise fill the disk.
        max_slot_wal_keep_size: 16GB
        archive_mode: "on"
        # A recovery from the archive loses at most this much.
        archive_timeout: 60s

postgresql:
  listen: ${ADDRESS}:5432
  connect_address: ${ADDRESS}:5432
  bin_dir: ${PG_BIN}
  data_dir: ${DIR}/postgresql
  pgpass: ${DIR}/pgpass
  use_unix_socket: true
  basebackup: {checkpoint: fast}
  authentication:
    superuser: {username: postgres, password: "${POSTGRES_PASSWORD}", sslmode: verify-full, sslrootcert: "${DIR}/ca.crt"}
    replication: {username: replicator, password: "${REPLICATION_PASSWORD}", sslmode: verify-full, sslrootcert: "${DIR}/ca.crt"}
  pg_hba:
    - local all all trust
    - local replication all trust
    - hostssl all all ${NETWORK} scram-sha-256
    - hostssl replication replicator ${NETWORK} scram-sha-256
  parameters:
    # Only the user that runs Patroni can use the socket, which needs no password.
    unix_socket_directories: ${DIR}
    unix_socket_permissions: "0700"
    ssl: "on"
    ssl_cert_file: ${DIR}/tls.crt
    ssl_key_file: ${DIR}/tls.key
    archive_command: pgbackrest --config=${DIR}/pgbackrest.conf --stanza=queen archive-push %p
