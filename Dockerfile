# The controller's image. `npm run image` builds the same package into an image without a Docker engine.
# The base must use glibc: Temporal's native library does not run on Alpine.
ARG BASE=docker.io/library/node:26-bookworm-slim
ARG RESTIC=docker.io/restic/restic:0.18.1

FROM ${RESTIC} AS restic

FROM ${BASE} AS build
WORKDIR /src
COPY package.json package-lock.json ./
COPY tools/devstack/tools tools/devstack/tools
RUN npm ci --workspaces=false --ignore-scripts --no-audit --no-fund
COPY . .
# COPY keeps the checkout's modes. After a clone with a strict umask, the image's user could not read the files.
RUN node tools/devstack/images/install-package.ts /image \
  && install -D -m 644 tools/devstack/images/restic-license.txt /image/usr/share/doc/restic/copyright \
  && chmod -R a+rX /image

FROM ${BASE}
COPY --from=build /image /
COPY --from=restic /usr/bin/restic /usr/bin/restic
# tools/devstack/images/memory-settings.ts explains these settings.
ENV UV_THREADPOOL_SIZE=64
ENV NODE_OPTIONS=--max-semi-space-size=8
ENV MALLOC_ARENA_MAX=2
ENV MALLOC_MMAP_THRESHOLD_=131072
USER 1000:1000
ENTRYPOINT ["/usr/local/bin/node","--heap-growing-percent=35","--no-wasm-tier-up","--no-wasm-dynamic-tiering","--","/usr/local/bin/holdfast"]
CMD ["controller"]
