# SPDX-License-Identifier: Apache-2.0
# A whole cluster in one container, for trying reckon: docs/getting-started/docker.md
ARG BASE=docker.io/library/debian:13-slim

FROM $BASE AS build
WORKDIR /src
# Slim images leave out documentation, but the build needs the libraries' licences.
RUN rm -f /etc/dpkg/dpkg.cfg.d/docker
COPY packages.txt ./
COPY tools/install tools/libraft tools/
RUN tools/install build
COPY . .
# OFF makes a faster binary, which takes longer to compile.
ARG QUICK=ON
RUN cmake --preset release -DCMAKE_INSTALL_PREFIX=/usr -DRECKON_QUICK=$QUICK \
    && cmake --build --preset release --target reckon
RUN cpack --config build/release/CPackConfig.cmake -B /package

FROM $BASE
COPY --from=build /package/*.deb /tmp/
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        /tmp/*.deb golang-github-containers-common kubectl socat tini \
    && apt-get clean \
    && rm -r /tmp/*.deb /var/lib/apt/lists/*
COPY packaging/container/entrypoint /usr/local/bin/
ENV KUBECONFIG=/var/lib/reckon/kubeconfig
# The nodes' overlay mounts cannot be stored on the container's own overlayfs.
VOLUME /var/lib/reckon
# There is no EXPOSE, because `docker run -P` would publish the ports on all of the host's addresses.
ENTRYPOINT ["tini", "--", "entrypoint"]
