# The server and its shell, from the packages of `make deb`: docs/containers.md.
ARG DEBIAN=12
FROM debian:${DEBIAN}-slim

# The user has the number of the official image's, so that its volumes can be taken over. Its directories admit any --user.
# Health checks need nc. It comes last in PATH, so that a derived image or a script can still install its own as /usr/bin/nc.
COPY build/deb/zkserver_*.deb build/deb/zkcli_*.deb /tmp/
RUN apt-get update && \
    apt-get install -y --no-install-recommends libsasl2-modules netcat-openbsd /tmp/*.deb && \
    install -D /bin/nc.openbsd /opt/netcat/nc && cp /usr/share/doc/netcat-openbsd/copyright /opt/netcat && dpkg -P netcat-openbsd && \
    rm -rf /tmp/*.deb /var/lib/apt/lists/* && \
    groupadd --gid 1000 zookeeper && \
    useradd --uid 1000 --gid zookeeper --home-dir /data --no-create-home zookeeper && \
    install -d -m 1777 -o zookeeper -g zookeeper /conf /data /datalog && \
    ln -s zkserver /usr/bin/zkServer.sh && \
    ln -s zkcli /usr/bin/zkCli.sh
COPY containers/zkserver-entrypoint /usr/bin/

ENV ZOO_DATA_LOG_DIR=/datalog ZOOCFGDIR=/conf PATH=$PATH:/opt/netcat
USER 1000:1000
VOLUME /data /datalog
EXPOSE 2181 2888 3888 8080
HEALTHCHECK --start-period=60s CMD ["zkserver-entrypoint", "status"]
ENTRYPOINT ["zkserver-entrypoint"]
CMD ["zkserver", "start-foreground"]
