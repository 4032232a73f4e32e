# A broker and PostgreSQL for development.
#   docker compose -f cmd/queen/packaging/compose.yaml up --build
name: queen

services:
  queen:
    build:
      context: ../../..
      dockerfile: cmd/queen/packaging/Dockerfile
    environment:
      QUEEN_DATABASE_URL: postgres://queen@/queen?host=/sockets
      # Kafka clients in other services use queen:9092, and those on the host 127.0.0.1:9092.
      QUEEN_KAFKA_ADDR: 0.0.0.0:9092=queen:9092,0.0.0.0:19092=127.0.0.1:9092
      QUEEN_REGISTRY_ADDR: 0.0.0.0:8081
      # There is no login, so the ports are published on loopback only.
      QUEEN_INSECURE: "true"
    ports:
      - 127.0.0.1:9092:19092
      - 127.0.0.1:6632:6632
      - 127.0.0.1:8081:8081
    volumes:
      - broker:/var/lib/queen
      - sockets:/sockets
    depends_on:
      postgres:
        condition: service_healthy
    stop_grace_period: 60s
    restart: unless-stopped

  postgres:
    image: postgres:17
    environment:
      POSTGRES_USER: queen
      # The image requires it, but no connection can use it.
      POSTGRES_PASSWORD: queen
      # The superuser can log in only through the Unix socket, which the host cannot reach.
      HBA: |
        local all all trust
        host all queen all reject
        host all all all scram-sha-256
    # The image would write these rules only to a new volume.
    command: [sh, -ec, 'printenv HBA >/tmp/pg_hba.conf; exec docker-entrypoint.sh postgres -c hba_file=/tmp/pg_hba.conf']
    # The application's password is in this file, so the port is published on loopback only.
    ports:
      - 127.0.0.1:${POSTGRES_PORT:-5433}:5432
    volumes:
      - postgres:/var/lib/postgresql/data
      - sockets:/var/run/postgresql
    shm_size: 256mb
    healthcheck:
      # Over TCP, because the image's setup phase already listens on the Unix socket.
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, queen]
      interval: 2s
      retries: 30
    restart: unless-stopped

  # Sets up the application's role, with the rights that it has in embedded PostgreSQL:
  #   postgresql://queen_app:queen_app@127.0.0.1:5433/queen
  # An init script of the postgres image would run before Queen's schema exists, and only on a new volume.
  # The container stays, because "up --wait" and "up --abort-on-container-exit" fail when one exits.
  app-role:
    image: postgres:17
    init: true
    environment:
      PGHOST: /sockets
      PGUSER: queen
      # The superuser must not call an operator that the application has defined in public.
      PGOPTIONS: -c search_path=pg_catalog
    command:
      - sh
      - -ec
      - |
        psql --quiet --set ON_ERROR_STOP=1 --output /dev/null <<'SQL'
        SELECT 'CREATE ROLE queen_app LOGIN PASSWORD ''queen_app'' CONNECTION LIMIT 32' WHERE to_regrole('queen_app') IS NULL \gexec
        GRANT CREATE ON DATABASE queen TO queen_app;
        GRANT USAGE, CREATE ON SCHEMA public TO queen_app;
        -- A second grant would lift a prefix that an administrator has set.
        SELECT queen.grant_push('queen_app') WHERE NOT EXISTS (SELECT FROM queen.push_grants() WHERE grantee = 'queen_app'::regrole AND queue_prefix <> '');
        SELECT queen.grant_complete('queen_app') WHERE NOT EXISTS (SELECT FROM queen.complete_grants() WHERE grantee = 'queen_app'::regrole AND queue_prefix <> '');
        SQL
        touch /tmp/ready
        exec sleep infinity
    volumes:
      - sockets:/sockets
    healthcheck:
      test: [CMD, test, -e, /tmp/ready]
      interval: 2s
      retries: 30
    depends_on:
      queen:
        condition: service_healthy

volumes:
  broker:
  postgres:
  sockets:
