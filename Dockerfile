# The controller's image. `npm run image` builds the same package into an image without a Docker engine.
# The base must use glibc: Temporal's native library does not run on Alpine.
ARG BASE=docker.io/library/node:24-bookworm-slim

FROM ${BASE} AS build
WORKDIR /src
COPY package.json package-lock.json ./
COPY devstack/node devstack/node
COPY devstack/tools devstack/tools
RUN npm ci --workspaces=false --ignore-scripts --no-audit --no-fund
COPY . .
RUN node devstack/images/install-package.ts /image

FROM ${BASE}
COPY --from=build /image /
ENV UV_THREADPOOL_SIZE=64
USER 1000:1000
ENTRYPOINT ["holdfast"]
CMD ["controller"]
