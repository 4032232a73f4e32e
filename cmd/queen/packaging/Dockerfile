# Not tested with a container engine. From the repository root:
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
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates curl postgresql-17 tini \
 && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/17 \
 && useradd --uid 10001 --user-group --home-dir /var/lib/queen --shell /usr/sbin/nologin queen \
 && install -d -m 700 -o queen -g queen /var/lib/queen
COPY --from=build /out /usr/local
COPY cmd/queen/packaging/healthcheck.sh /usr/local/bin/queen-healthcheck
USER 10001
# On these addresses the broker starts only with authentication or QUEEN_INSECURE=true.
ENV QUEEN_DATA_DIR=/var/lib/queen QUEEN_KAFKA_ADDR=0.0.0.0:9092 QUEEN_HTTP_ADDR=0.0.0.0:6632
VOLUME /var/lib/queen
EXPOSE 9092 6632
HEALTHCHECK --interval=10s --start-period=60s CMD ["queen-healthcheck"]
# tini reaps the processes that a crashed PostgreSQL leaves behind.
ENTRYPOINT ["tini", "--", "queen"]
CMD ["serve"]
