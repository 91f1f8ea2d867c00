# ./prepare puts Troupe's two packages into packages/, and names their system in .env.
ARG BASE=debian:trixie-slim

# The command line `troupe`, and the shared libraries that a node needs.
FROM $BASE AS runtime
COPY packages/troupe.deb /packages/
# The programs for pools of commands, such as imagemagick.
ARG PACKAGES=""
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends /packages/troupe.deb $PACKAGES \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 7400 --no-create-home troupe \
    && install --directory --owner troupe --mode 0700 /keys /admin-key /files /troupe-data

FROM runtime AS build
COPY packages/libtroupe-dev.deb /packages/
# Debian's GCC and its stable CMake are too old.
RUN . /etc/os-release \
    && echo "deb http://deb.debian.org/debian $VERSION_CODENAME-backports main" >/etc/apt/sources.list.d/backports.list \
    && apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends --target-release "$VERSION_CODENAME-backports" cmake \
    && apt-get install -y -qq --no-install-recommends /packages/libtroupe-dev.deb clang-22 make
ENV CXX=clang++-22
# Docker keeps the layers above when a source or TROUPE_BUILD changes.
COPY . /source
# release is optimised, and keeps line numbers. demo has none, compiles faster, and runs slower.
# Neither is stripped, so the stack of a crash names its functions.
ARG TROUPE_BUILD=release
# A precompiled header does not pay for a single source that is compiled once.
RUN case "$TROUPE_BUILD" in \
      release) type=Release ;; \
      demo) type=None ;; \
      *) echo "error: TROUPE_BUILD is '$TROUPE_BUILD', but must be release or demo" >&2; exit 64 ;; \
    esac \
    && cmake -S /source -B /build -DCMAKE_BUILD_TYPE=$type -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON \
    && cmake --build /build --target @NAME@

FROM runtime
COPY --from=build /build/@NAME@ /app/@NAME@
USER 7400
# A node that is given no store keeps its work in troupe-data, below its working directory.
WORKDIR /
VOLUME /troupe-data
EXPOSE 7400 8400
ENTRYPOINT ["troupe", "run", "--", "/app/@NAME@"]
