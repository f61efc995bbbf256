# An image that takes the place of etcd's: see docs/store/leaving-etcd.md.
# BASE is Debian or Ubuntu with Node.js and npm.
ARG BASE=node:26-trixie-slim

FROM ${BASE} AS build
WORKDIR /source
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts --no-audit
COPY . .
# The published files, with the dependencies of the lock file.
RUN npm pack --silent \
 && tar -xzf keelson-*.tgz \
 && cp package-lock.json .npmrc package/ \
 && cd package \
 && npm ci --omit=dev --ignore-scripts --no-audit --prefer-offline

FROM ${BASE}
# Health checks and backup jobs run etcdctl inside etcd's container.
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates etcd-client \
 && rm -rf /var/lib/apt/lists/*
COPY --from=build /source/package /opt/keelson
RUN cd /usr/local/bin \
 && ln -s /opt/keelson/dist/bin/keelson.js keelson \
 && ln -s /usr/bin/etcdctl etcdctl \
 && printf '#!/bin/sh\nexec /usr/local/bin/keelson etcd "$@"\n' > etcd \
 && chmod 755 etcd keelson \
 && etcd --version
# As in runtime/malloc-tuning.ts, which would otherwise restart the process to set them.
ENV MALLOC_ARENA_MAX=2 GLIBC_TUNABLES=glibc.malloc.mxfast=0:glibc.malloc.tcache_count=256
# setup/data-dir/etcd/other-data.ts recognizes the image by this directory.
WORKDIR /var/lib/etcd
EXPOSE 2379 2380
ENTRYPOINT []
CMD ["/usr/local/bin/etcd"]
