# An image with the Debian packages, redis-cli and rclone: docker build -f deploy/package/Dockerfile -t holdfast .
FROM debian:bookworm AS build
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates
WORKDIR /holdfast
COPY . .
RUN deploy/install-toolchain && deploy/install-packages build && deploy/package/guided

# Debian 12's rclone is too old for the cloud identities of Azure, Google and EKS. conda-forge's is linked statically.
FROM debian:bookworm AS rclone
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates
RUN micromamba create --quiet --yes --prefix /rclone --override-channels --channel conda-forge 'rclone>=1.73' && \
    cp -r "$(grep -ohP '"extracted_package_dir": "\K[^"]+' /rclone/conda-meta/rclone-*.json)/info/licenses" /rclone/licenses

FROM debian:bookworm-slim
COPY --from=rclone /rclone/bin/rclone /usr/bin/
COPY --from=rclone /rclone/licenses /usr/share/doc/rclone/
# A bind mount would save this layer, but podman 4.3 mounts the wrong files when the first stage comes from its cache.
COPY --from=build /holdfast/build/guided/packages/*.deb /packages/
# The user's IDs must never change, because it owns the files on existing volumes.
RUN groupadd --system --gid 102 holdfast && \
    useradd --system --uid 101 --gid 102 --home-dir /var/lib/holdfast --shell /usr/sbin/nologin holdfast && \
    apt-get update && apt-get install -y --no-install-recommends /packages/*.deb redis-tools ca-certificates && \
    rm -rf /packages /var/lib/apt/lists/*
# Any user may run the programs. node.conf listens on all of the container's addresses, and /var/lib/holdfast leads
# to /data, so that a volume can be mounted at either path. A new image must not change how an existing volume's
# data is treated, so redis-version stays unset.
RUN sed -i -e 's/^bind .*/bind * -::*/' -e 's/^http-bind .*/http-bind 0.0.0.0/' -e '/^redis-version /d' /etc/holdfast/node.conf && \
    chmod -R a+rX /etc/holdfast && \
    mv /var/lib/holdfast /data && chmod 777 /data && ln -s ../../data /var/lib/holdfast
COPY deploy/package/entrypoint /usr/local/bin/holdfast-entrypoint
WORKDIR /data
VOLUME /data
USER 101:102
EXPOSE 6379 9379 26379
ENTRYPOINT ["holdfast-entrypoint"]
CMD ["/etc/holdfast/node.conf"]
