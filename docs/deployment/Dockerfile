# docker build --file docs/deployment/Dockerfile --tag ledgerfed .
FROM python:3.11-slim
# demo, extras or torch: see docs/how-to/deployment.md.
ARG LOCK=demo
WORKDIR /src
COPY requirements/build.txt requirements/${LOCK}.txt requirements/
RUN pip install --no-cache-dir --no-deps --require-hashes --requirement requirements/build.txt \
    && pip install --no-cache-dir --no-deps --require-hashes --requirement requirements/${LOCK}.txt
COPY . .
RUN pip install --no-cache-dir --no-deps --no-build-isolation . && rm -r /src/*
# Pretrained models are kept in the volume, since /tmp is emptied at each start.
ENV HOME=/tmp XDG_CACHE_HOME=/var/lib/ledgerfed/.cache
WORKDIR /var/lib/ledgerfed
ENTRYPOINT ["ledgerfed"]
CMD ["--help"]
