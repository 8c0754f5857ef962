"""The two files of a Besu validator that its operator may edit: Besu's settings, and the compose file.

Names of settings are those of Besu 26.8.0.
"""

from __future__ import annotations

import re
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.hashing import keccak

IMAGE: Final = "hyperledger/besu:26.8.0"
CONFIG, COMPOSE = "config.toml", "compose.yaml"
_NEVER_RELEASED: Final = "hyperledger/besu:26.3.0"
"""Earlier releases of ledgerfed named this image."""
_EARLIER: Final = (
    "8fb79a0e904ca98f4a4916242fabcbf5c6e8f0a96c319e0e01b4c5e3e31c5fda",
    "1f01b2799012383c1a194c8a0fbd1badb745f84a60a24b6a19a395121f2443bf",
)
"""The keccak-256 of the files that earlier releases wrote, without the line of the image."""
_REFERENCE: Final = r"[A-Za-z0-9][A-Za-z0-9_./:@-]*[A-Za-z0-9_]"
_IMAGE_LINE: Final = re.compile(rf"^    image: ({_REFERENCE})\n", re.MULTILINE)
BONSAI_CONFIG_TEXT: Final = """\
data-path = "/chain/data"
genesis-file = "/chain/genesis.json"
node-private-key-file = "/chain/validator.key"
sync-mode = "FULL"
discovery-enabled = false
nat-method = "NONE"
static-nodes-file = "/chain/static-nodes.json"
permissions-nodes-config-file-enabled = true
permissions-nodes-config-file = "/chain/permissions.toml"
permissions-accounts-config-file-enabled = true
permissions-accounts-config-file = "/chain/permissions.toml"
min-gas-price = 0
tx-pool-min-gas-price = 0
# Besu 26.4.0 to 26.7.0 would mine no transaction of an account without money.
tx-pool-enable-balance-check = false
rpc-http-enabled = true
rpc-http-port = 8545
rpc-http-api = ["ETH", "NET", "WEB3"]
host-allowlist = ["localhost", "127.0.0.1"]
"""
"""The settings up to 0.4.0. A database that was made under them has the format Bonsai, and keeps them."""
_BALANCE_CHECK: Final = re.compile(r"^#.*\ntx-pool-enable-balance-check.*\n", re.MULTILINE)
"""An option of the layered pool; Besu refuses it with the sequenced pool, which checks no balances."""
_ENTERPRISE: Final = """\
# The settings of Besu's profile ENTERPRISE. A line `profile` in this file would not apply them.
data-storage-format = "FOREST"
sync-min-peers = 1
remote-connections-limit-enabled = false
tx-pool = "SEQUENCED"
tx-pool-no-local-priority = true
tx-pool-limit-by-account-percentage = 0.15
rpc-http-max-active-connections = 300
"""
CONFIG_TEXT: Final = _BALANCE_CHECK.sub("", BONSAI_CONFIG_TEXT) + _ENTERPRISE
_COMPOSE: Final = """\
# One validator. `ledgerfed chain key` writes this machine's values into .env.
services:
  validator:
    image: IMAGE
    restart: unless-stopped
    user: "${VALIDATOR_USER:?run ledgerfed chain key}"
    # The allowlist names each node by its IP address, which Docker's own network may hide.
    network_mode: host
    logging:
      driver: json-file
      options:
        max-size: 20m
        max-file: "5"
    volumes:
      - .:/chain
    command:
      - --config-file=/chain/config.toml
      - --p2p-host=${VALIDATOR_HOST:?run ledgerfed chain key}
      - --p2p-interface=${VALIDATOR_INTERFACE:?run ledgerfed chain key}
      - --p2p-port=${VALIDATOR_PORT:?run ledgerfed chain key}
      # The image's environment would override this in config.toml, with all interfaces.
      - --rpc-http-host=127.0.0.1
"""


def compose_text(image: str) -> str:
    """Return the compose file; InvalidValueError: `image` is no name of a container image."""
    if not re.fullmatch(_REFERENCE, image):
        raise InvalidValueError(f"{image!r} is no name of an image; give one like {IMAGE}")
    return _COMPOSE.replace("IMAGE", image)


def image_in(compose: str) -> str:
    """Return the image that a compose file names; IMAGE if it names none that can be pulled."""
    found = _IMAGE_LINE.search(compose)
    return IMAGE if found is None or found[1] == _NEVER_RELEASED else found[1]


def is_unedited(text: str) -> bool:
    """Return whether a release has written this file so, whichever image it names."""
    bare = _IMAGE_LINE.sub("", text)
    written = (CONFIG_TEXT, BONSAI_CONFIG_TEXT, _IMAGE_LINE.sub("", _COMPOSE))
    return bare in written or keccak(bare.encode()).hex() in _EARLIER
