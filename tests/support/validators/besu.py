"""Besu as the validator, from the file system of its image as `docker export` gives it.

Docker cannot put a container into the namespace of one of this run's machines. So the image's entry point
runs by `chroot`, with the user and the arguments of the compose file that `chain init` wrote.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

import yaml

from ledgerfed.membership.besu import OWN
from ledgerfed.membership.besu_settings import COMPOSE

ENTRY_POINT = "/opt/besu/bin/besu-entry.sh"
ENVIRONMENT = (
    "PATH=/opt/besu/bin:/opt/java/openjdk/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "JAVA_HOME=/opt/java/openjdk",
    "HOME=/opt/besu",
    "BESU_USER_NAME=besu",
    "BESU_PID_PATH=/tmp/pid",
    "BESU_RPC_HTTP_HOST=0.0.0.0",
    "BESU_RPC_WS_HOST=0.0.0.0",
    "BESU_GRAPHQL_HTTP_HOST=0.0.0.0",
)
"""An export lacks the image's settings. These two are those of docker/Dockerfile in Besu's repository."""


def require_image(image: Path) -> None:
    """ValueError: the folder holds no file system of Besu's image."""
    if not (image / ENTRY_POINT.lstrip("/")).is_file():
        raise ValueError(f"{image} has no {ENTRY_POINT}; unpack `docker export` of a Besu container there")


def besu_command(image: Path, chain: Path, data: Path, _lines: Sequence[str]) -> list[str]:
    """Return the command that does what `docker compose up` would do in the folder `chain`."""
    values = dict(line.split("=", 1) for line in (chain / OWN).read_text().splitlines())
    compose = re.sub(r"\$\{(\w+)[^}]*\}", lambda match: values[match[1]], (chain / COMPOSE).read_text())
    service = yaml.safe_load(compose)["services"]["validator"]
    assert (service["volumes"], service["network_mode"]) == ([".:/chain"], "host"), f"unforeseen: {service}"
    script = Path(__file__).with_name("in_image.sh")
    mounted = ["unshare", "--mount", "sh", script, image, chain, data, service["user"]]
    return [*map(str, mounted), *ENVIRONMENT, ENTRY_POINT, *service["command"]]
