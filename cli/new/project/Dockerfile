# ./prepare puts Troupe's two packages into packages/, and names their system in .env.
ARG BASE=debian:bookworm-slim

# The command line `troupe`, and the shared libraries that a node needs.
FROM $BASE AS runtime
COPY packages/troupe.deb /packages/
# The programs for pools of commands, such as imagemagick.
ARG PACKAGES=""
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends /packages/troupe.deb $PACKAGES \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 7400 --no-create-home troupe \
    && install --directory --owner troupe --mode 0700 /keys /files

FROM runtime AS build
COPY packages/libtroupe-dev.deb /packages/
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends /packages/libtroupe-dev.deb g++ cmake make
COPY . /source
RUN cmake -S /source -B /build -DCMAKE_BUILD_TYPE=Release \
    && cmake --build /build --target @NAME@

FROM runtime
COPY --from=build /build/@NAME@ /app/@NAME@
USER 7400
EXPOSE 7400 8400
ENTRYPOINT ["troupe", "run", "--", "/app/@NAME@"]
