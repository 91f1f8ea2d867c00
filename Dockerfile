# Built in one image, run in another.
ARG BASE=debian:trixie-slim

FROM $BASE AS build
WORKDIR /troupe
# Packages first: this layer stays as long as the list in ./bootstrap does.
COPY bootstrap ./
# release is optimised. demo compiles faster, and runs slower.
ARG TROUPE_BUILD=release
# cpack needs dpkg-dev and file to find the shared libraries of the programs.
RUN case "$TROUPE_BUILD" in \
      release) ./bootstrap packages build ;; \
      demo) ./bootstrap packages demo \
        && apt-get install -y -qq --no-install-recommends dpkg-dev file ;; \
      *) echo "error: TROUPE_BUILD is '$TROUPE_BUILD', but must be release or demo" >&2; exit 64 ;; \
    esac
COPY . .
# Unoptimised object files are large, and Docker would take long to store them.
RUN ./bootstrap programs "$TROUPE_BUILD" \
    && cpack --config "build/$TROUPE_BUILD/CPackConfig.cmake" -D CPACK_COMPONENTS_ALL=programs -B /packages \
    && rm -rf build/demo /packages/_CPack_Packages

FROM $BASE
COPY --from=build /packages/troupe_*.deb /tmp/
# The programs for pools of commands, such as imagemagick.
ARG PACKAGES=""
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends /tmp/troupe_*.deb $PACKAGES \
    && rm -rf /var/lib/apt/lists/* /tmp/troupe_*.deb \
    && useradd --system --uid 7400 --home-dir /var/lib/troupe --create-home troupe \
    && install --directory --owner troupe --mode 0700 /var/lib/troupe-store /keys /admin-key /files /troupe-data
USER troupe
# A node that is given no store keeps its work in troupe-data, below its working directory.
WORKDIR /
VOLUME /troupe-data
EXPOSE 7400
# A node is told to leave by SIGTERM, and drains then.
STOPSIGNAL SIGTERM
# The witness reports a crash of the node at once, and does the work of process 1.
ENTRYPOINT ["troupe", "run", "--", "trouped"]
