"""CPU seconds and memory that exporting and verifying the audit bundle of a large network take (Linux).

    PYTHONPATH=tests python benchmarks/network/network_audit.py [--rounds 100 --nodes 10 --values 1000000]

It first walks the history, with real keys, signatures and decisions on generated dense 8-bit differences.
It needs twice the bundle's size on the disk.
"""

from __future__ import annotations

import argparse
import resource
import subprocess
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path

import numpy as np
from support.histories.audited_federation import Walk
from support.histories.network_walk import NetworkWalk, genesis_of

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.shards import Shards
from ledgerfed.protocol.network_basis import SHARD_SIZE, Tensor
from ledgerfed.store import BlobStore

# A child's ru_maxrss begins at its parent's, so the verifier prints its own peak.
VERIFIER = (
    "import atexit; atexit.register(lambda: print(open('/proc/self/status').read())); "
    "from ledgerfed.cli import main; main()"
)


class Measured(NetworkWalk):
    """A federation whose shards lie on the disk once their round is over."""

    def __init__(self, values: int, nodes: int, store: BlobStore) -> None:
        super().__init__(genesis_of((Tensor("weight", (values,)),), SHARD_SIZE), nodes)
        self.store = store
        self.sent = [store.put(self.blobs[digest]) for digest in self.basis.initial]

    def difference(self, node: int, round_number: int) -> np.ndarray:
        shared, own = np.random.default_rng(round_number), np.random.default_rng([round_number, node])
        size = self.basis.size
        return 64 * (shared.integers(-60, 60, size, np.int8) + own.integers(-60, 60, size, np.int8)).astype(
            int
        )

    def shards(self, node: int, round_number: int) -> list[bytes]:
        made = super().shards(node, round_number)
        self.sent += map(self.store.put, made)
        return made

    def play(self) -> None:
        """Walk a round, and keep only those shards in memory that the next one reads."""
        done, before = len(self.sent), self.standing.model.shards
        self.run_round()
        for digest in {*self.sent[done:], *before} - {*self.basis.initial, *self.standing.model.shards}:
            del self.blobs[digest]


def main() -> int:
    """Print what export and verification said and took; return the verifier's exit code."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--rounds", type=int, default=100)
    parser.add_argument("--nodes", type=int, default=10)
    parser.add_argument("--values", type=int, default=1_000_000)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        store, path = BlobStore(Path(directory, "blobs")), Path(directory, "bundle.zip")
        walk = Measured(options.values, options.nodes, store)
        for done in range(1, options.rounds + 1):
            walk.play()
            if done % 10 == 0:
                sys.stderr.write(f"walked {done} of {options.rounds} rounds\n")
        history, began = replace(Walk.history(walk), shards=Shards(walk.sent, store.get)), time.process_time()
        write_bundle(history, path)
        sys.stdout.write(
            f"export: {path.stat().st_size / 1e6:.0f} MB in {time.process_time() - began:.0f} s of CPU\n"
        )
        asked = ["audit", "verify", str(path), "--weights", str(Path(directory, "model.safetensors"))]
        ended = subprocess.run(
            [sys.executable, "-c", VERIFIER, *asked], stdout=subprocess.PIPE, text=True, check=False
        )
    said, used = ended.stdout.splitlines(), resource.getrusage(resource.RUSAGE_CHILDREN)
    peak = next(int(line.split()[1]) for line in said if line.startswith("VmHWM"))
    sys.stdout.write("".join(f"{line}\n" for line in said if line.startswith(("VERIFIED", "REJECTED"))))
    sys.stdout.write(f"verify: {used.ru_utime + used.ru_stime:.0f} s of CPU, at most {peak >> 10} MiB\n")
    return ended.returncode


if __name__ == "__main__":
    raise SystemExit(main())
