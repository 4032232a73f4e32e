# A broker and PostgreSQL for development.
#   docker compose -f cmd/queen/packaging/compose.yaml up --build
name: queen

services:
  queen:
    build:
      context: ../../..
      dockerfile: cmd/queen/packaging/Dockerfile
    environment:
      QUEEN_DATABASE_URL: postgres://queen:queen@postgres/queen
      QUEEN_MAX_STORAGE: 10GB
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
    depends_on:
      postgres:
        condition: service_healthy
    stop_grace_period: 60s
    restart: unless-stopped

  postgres:
    image: postgres:17
    environment:
      POSTGRES_USER: queen
      POSTGRES_PASSWORD: queen
    volumes:
      - postgres:/var/lib/postgresql/data
    shm_size: 256mb
    healthcheck:
      # Over TCP, because the image's setup phase already listens on the Unix socket.
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, queen]
      interval: 2s
      retries: 30
    restart: unless-stopped

volumes:
  broker:
  postgres:
