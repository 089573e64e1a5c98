# The mount, from the packages of `make deb`: docs/containers.md says what it has to be allowed.
ARG DEBIAN=12
FROM debian:${DEBIAN}-slim

COPY build/deb/zkfs_*.deb /tmp/
RUN apt-get update && \
    apt-get install -y --no-install-recommends libsasl2-modules /tmp/*.deb && \
    rm -rf /tmp/*.deb /var/lib/apt/lists/* && \
    echo user_allow_other >>/etc/fuse.conf && \
    groupadd --gid 1000 zkfs && \
    useradd --uid 1000 --gid zkfs --home-dir /nonexistent --no-create-home zkfs && \
    install -d -o zkfs -g zkfs /mnt/zk
COPY containers/zkfs-supervisor /usr/bin/

USER 1000:1000
ENTRYPOINT ["zkfs", "-f"]
CMD ["--help"]
