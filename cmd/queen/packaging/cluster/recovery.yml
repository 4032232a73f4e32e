# For a point-in-time recovery, put this file in DIR/patroni on one host. Remove it afterwards.
bootstrap:
  post_bootstrap: null
  method: pgbackrest
  pgbackrest:
    command: >-
      pgbackrest --config=${DIR}/pgbackrest.conf --stanza=queen restore
      --type=time --target="${TARGET_TIME}" --target-timeline=${TARGET_TIMELINE} --target-action=promote
    keep_existing_recovery_conf: true
    no_params: true
