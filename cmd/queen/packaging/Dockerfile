# From the repository root:
#   docker build -f cmd/queen/packaging/Dockerfile -t queen .
FROM --platform=$BUILDPLATFORM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG TARGETARCH
# Both are optional. The default version is the one in the source.
ARG VERSION
ARG COMMIT
RUN GOARCH=$TARGETARCH cmd/queen/packaging/stage.sh /out

FROM debian:trixie-slim
# The major version is pinned, because a data directory opens only with the one that created it.
# Any user id can run the image: libnss-wrapper names it for initdb, and a new volume is writable for
# all users. The files that the broker creates there are private.
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates curl libnss-wrapper postgresql-17 tini \
 && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/17 \
 && useradd --uid 10001 --user-group --home-dir /var/lib/queen --shell /usr/sbin/nologin queen \
 && install -d -m 1777 -o queen -g queen /var/lib/queen
COPY --from=build /out /usr/local
COPY cmd/queen/packaging/healthcheck.sh /usr/local/bin/queen-healthcheck
USER 10001
# On these addresses the broker starts only with authentication or QUEEN_INSECURE=true.
ENV QUEEN_DATA_DIR=/var/lib/queen QUEEN_KAFKA_ADDR=0.0.0.0:9092 QUEEN_HTTP_ADDR=0.0.0.0:6632
# --ephemeral needs an empty data directory. That is also the home directory, so the cache goes elsewhere.
ENV XDG_CACHE_HOME=/tmp/cache
VOLUME /var/lib/queen
# QUEEN_REGISTRY_ADDR=0.0.0.0:8081 opens the schema registry's own port. It is not set here, because
# that listener would not follow the address and the scheme that a user chooses in QUEEN_HTTP_ADDR.
# QUEEN_POSTGRES_ADDR=0.0.0.0:5433 opens embedded PostgreSQL to the application's role. It is not set
# either, because it needs QUEEN_INSECURE, and a broker with QUEEN_DATABASE_URL refuses it.
EXPOSE 9092 6632 8081 5433
HEALTHCHECK --interval=10s --start-period=60s CMD ["queen-healthcheck"]
# tini reaps the processes that a crashed PostgreSQL leaves behind.
ENTRYPOINT ["tini", "--", "queen"]
CMD ["serve"]
