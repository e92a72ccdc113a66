# A node in a container, from a clone and nothing else:
#
#   podman build -t rill .
#   podman run -p 2113:2113 -v rill:/var/lib/rill rill
#
# Docker takes the same with -f Containerfile.

# The build's dependencies, libraft among them, are those of debian/control.
FROM docker.io/library/debian:13-slim AS build
WORKDIR /src/rill
COPY . .
RUN apt-get update && apt-get install -y --no-install-recommends build-essential && apt-get build-dep -y --no-install-recommends . && dpkg-buildpackage -us -uc -b

FROM docker.io/library/debian:13-slim
COPY --from=build /src/rill_*.deb /root/
RUN apt-get update && apt-get install -y --no-install-recommends /root/rill_*.deb lighttpd curl && rm -rf /root/rill_*.deb /var/lib/apt/lists/*

# Data in a folder of the host belong to this user: chown it.
USER rill
VOLUME /var/lib/rill
EXPOSE 2113 1113
HEALTHCHECK CMD curl -fsS -o /dev/null http://127.0.0.1:2113/ping
ENTRYPOINT ["rill", "--listen", "0.0.0.0", "--tcp", "1113"]
CMD ["/var/lib/rill"]
