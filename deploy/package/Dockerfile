# An image with the Debian packages and redis-cli: docker build -f deploy/package/Dockerfile -t holdfast .
FROM debian:bookworm AS build
WORKDIR /holdfast
COPY . .
RUN deploy/install-packages build && deploy/package/guided

FROM debian:bookworm-slim
RUN --mount=type=bind,from=build,source=/holdfast/build/guided/packages,target=/packages \
    apt-get update && apt-get install -y --no-install-recommends /packages/*.deb redis-tools && rm -rf /var/lib/apt/lists/*
WORKDIR /var/lib/holdfast
VOLUME /var/lib/holdfast
USER holdfast
EXPOSE 6379 26379
CMD ["holdfast-node", "/etc/holdfast/node.conf", "--bind", "*"]
