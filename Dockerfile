# Build the static binary first (make image). The image build then needs no base image and no network access.
# UID 65532 does not belong to any user on the host.
FROM scratch
COPY bin/image/heartbeat bin/image/THIRD_PARTY_* /
# Volumes mounted on these empty directories inherit their owner.
COPY --chown=65532:65532 bin/image/empty /data
COPY --chown=65532:65532 bin/image/empty /keys
USER 65532:65532
ENV HEARTBEAT_DATA_DIR=/data
EXPOSE 7946/tcp 7946/udp 7980/tcp
HEALTHCHECK --interval=5s --timeout=3s --start-period=5s --retries=3 CMD ["/heartbeat", "health", "--ready"]
ENTRYPOINT ["/heartbeat"]
CMD ["agent"]
