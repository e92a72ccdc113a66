# Rill's container image; see docs/containers.md.
#
#   podman build -t rill .
#   podman run -p 2113:2113 -v rill:/var/lib/rill rill
#
# With Docker, add -f Containerfile to the first command.

FROM docker.io/library/debian:13-slim AS build
WORKDIR /src/rill
COPY debian/control debian/
RUN apt-get update \
    && apt-get install -y --no-install-recommends build-essential \
    && apt-get build-dep -y --no-install-recommends .
COPY . .
RUN DEB_BUILD_OPTIONS=noautodbgsym dpkg-buildpackage -us -uc -b

FROM docker.io/library/debian:13-slim
COPY --from=build /src/rill_*.deb /src/rill-projections_*.deb /tmp/image/
COPY deploy/image /tmp/image/
RUN apt-get update \
    && apt-get install -y --no-install-recommends /tmp/image/*.deb \
        ca-certificates curl lighttpd openssl \
    && /tmp/image/layout.sh \
    && apt-get clean \
    && rm -rf /tmp/image /var/lib/apt/lists/*

ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/kurrentdb
# For rillctl: rill links this path to the running node's settings.
ENV RILL_CONFIG=/run/rill/rill.json

# There is no USER, because volumes of Rill, Event Store and KurrentDB have different
# owners. rill switches from root to the owner of its data folder.
# Compose passes an anonymous volume on to a new image only if that declares its path.
VOLUME /var/lib/kurrentdb /var/lib/eventstore /var/lib/rill
EXPOSE 1112 1113 2113
# The check fails for as long as a node moves in, and Swarm replaces a container that is
# unhealthy. The start period ends with the first success.
HEALTHCHECK --start-period=168h --interval=2s --timeout=5s --retries=60 CMD ["rill", "--health-check"]
ENTRYPOINT ["rill", "--listen", "0.0.0.0", "--tcp", "1113", "--default-data", "/var/lib/rill"]
