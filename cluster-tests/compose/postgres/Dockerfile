# Stands in for the image postgres:17, with the variables and the volume that a new project uses.
ARG BASE=debian:trixie-slim
FROM $BASE
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends postgresql \
    && ln -s /usr/lib/postgresql/*/bin/initdb /usr/lib/postgresql/*/bin/postgres /usr/local/bin/ \
    && install --directory --owner postgres --mode 0700 /var/lib/postgresql/data
COPY start /
ENV PGDATA=/var/lib/postgresql/data
USER postgres
STOPSIGNAL SIGINT
ENTRYPOINT ["/start"]
