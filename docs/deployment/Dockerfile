# docker build --file docs/deployment/Dockerfile --tag ledgerfed .
FROM python:3.14.8-slim-bookworm
# demo, extras or torch: see docs/operate/deploy.md.
ARG LOCK=demo
WORKDIR /src
COPY requirements/build.txt requirements/${LOCK}.txt requirements/
RUN pip install --no-cache-dir --no-deps --require-hashes --requirement requirements/build.txt \
    && pip install --no-cache-dir --no-deps --require-hashes --requirement requirements/${LOCK}.txt
COPY . .
RUN pip install --no-cache-dir --no-deps --no-build-isolation . && rm -r /src/*
RUN useradd --uid 1000 --user-group --no-create-home --home-dir /var/lib/ledgerfed ledgerfed \
    && install -d -m 700 -o ledgerfed -g ledgerfed /var/lib/ledgerfed
# Pretrained models are kept in the volume, since /tmp is emptied at each start.
ENV HOME=/tmp XDG_CACHE_HOME=/var/lib/ledgerfed/.cache
WORKDIR /var/lib/ledgerfed
USER 1000:1000
VOLUME /var/lib/ledgerfed
# Healthy while the node of a founded federation runs in the default directory.
HEALTHCHECK --interval=60s --timeout=30s --start-period=5m \
    CMD ledgerfed status --json | python -c "import json, sys; sys.exit(not json.load(sys.stdin)['runs'])"
ENTRYPOINT ["ledgerfed"]
CMD ["--help"]
