# `docker build .` compiles heartbeat in GO_IMAGE. `make image` and the packages have a binary already, and use this
# file without the build stage (scripts/package/dockerfile.sh), so they need no base image and no network access.
ARG GO_IMAGE=golang:1.27
FROM ${GO_IMAGE} AS build
ENV CGO_ENABLED=0 GOFLAGS="-trimpath -buildvcs=false -gcflags=all=-dwarf=false"
WORKDIR /src
# These layers outlive a change of the source.
COPY go.mod go.sum ./
RUN ["go", "mod", "download"]
COPY . .
RUN ["go", "build", "-ldflags=-s -w", "-o", "/heartbeat", "./cmd/heartbeat"]
RUN ["go", "run", "./scripts/licenses", "/THIRD_PARTY_LICENSES", "./cmd/heartbeat"]

FROM scratch AS directories
WORKDIR /empty

FROM scratch
# Volumes mounted on these empty directories inherit their owner. UID 65532 does not belong to any user on the host.
COPY --from=directories --chown=65532:65532 /empty /data
COPY --from=directories --chown=65532:65532 /empty /keys
USER 65532:65532
# A recreated container has a new host name, and must stay the node whose state is in its volume.
ENV HEARTBEAT_DATA_DIR=/data HEARTBEAT_NODE_KEEP_NAME=true
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/
EXPOSE 7946/tcp 7946/udp 7980/tcp
# Not --ready: Swarm lists only healthy containers under a service's name, and an agent needs that list to become ready.
HEALTHCHECK --interval=5s --timeout=3s --start-period=5s --retries=3 CMD ["/heartbeat", "health"]
ENTRYPOINT ["/heartbeat"]
CMD ["agent"]
COPY --from=build /heartbeat /THIRD_PARTY_* /
