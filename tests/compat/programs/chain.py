"""Deploys a federation of four on a development chain."""

from ledgerfed import LocalSigner, deploy
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.protocol.reputation import reputation_tree

KEYS = tuple(LocalSigner(bytes([index + 1]) * 32) for index in range(4))


def fund(url):
    rpc = JsonRpc(url)
    rich = rpc.call("eth_accounts")[0]
    for key in KEYS:
        rpc.call("eth_sendTransaction", {"from": rich, "to": f"0x{key.address.hex()}", "value": hex(10**19)})


def found(url, config, **options):
    members = tuple(key.address for key in KEYS)
    reputations = reputation_tree((config.genesis_reputation,) * len(KEYS), config.depth).root
    return deploy(url, KEYS[0], config, members, config.genesis_model().hash(), reputations, **options)
