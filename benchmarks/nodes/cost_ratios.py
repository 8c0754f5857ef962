"""Costs that must stay in proportion, each as a ratio to a reference that is measured in the same run.

make bench-ratios
"""

from __future__ import annotations

import json
import resource
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, redirect_stdout, suppress
from functools import partial
from pathlib import Path

import httpx
from support.harness.node_processes import federation, running_devnet
from support.harness.processes import finished

from chain_devnet import ChainConfig, DevnetServer, open_chain
from chain_devnet.pyevm import PyEvmBackend
from chain_devnet.rpc.dispatch import answer
from ledgerfed.data.datasets import transit
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import parse_canonical

Ratios = Iterator[tuple[str, float]]
REPEATS = 5


def least(work: Callable[[], object], clock: Callable[[], float] = time.thread_time) -> float:
    """Return the fewest seconds that some work takes; by default those of this thread's CPU."""
    taken = []
    for _ in range(REPEATS):
        began = clock()
        work()
        taken.append(clock() - began)
    return min(taken)


def request(method: str, *params: object) -> dict[str, object]:
    return {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}


def documents() -> Ratios:
    def read(data: bytes) -> None:
        with suppress(InvalidValueError):  # refusing is the work that is measured
            parse_canonical(data)

    escapes, key, values = b'\\"' * 8000, b"a" * 1_000_000, b"0," * 100_000
    pairs = {
        "a string without an end": (b'{"%s' % escapes, b'{"a":"%s"}' % escapes),
        "a long key above many values": (
            b'{"%s":[%s0]}' % (key, values),
            b'{"a":["%s",%s0]}' % (key, values),
        ),
    }
    for name, (crafted, honest) in pairs.items():
        ratio = least(partial(read, crafted)) / least(partial(read, honest))
        yield f"{name} / an honest document of its length", ratio


def chain() -> Ratios:
    with closing(open_chain(None, ChainConfig(), PyEvmBackend())) as opened:

        def seconds(*requests: object) -> float:
            return least(partial(answer, opened, json.dumps(requests).encode()))

        block = request("eth_getBlockByNumber", "0x0", True)
        yield "a batch of 1,000 requests / one of 100", seconds(*[block] * 1000) / seconds(*[block] * 100)
        many, one = (seconds(request("anvil_mine", hex(count))) for count in (20, 1))
        yield "mining 20 empty blocks / one", many / one


def server() -> Ratios:
    """With Nagle's algorithm, each answer but the first on a connection would wait 40 ms."""
    with DevnetServer() as running, httpx.Client(trust_env=False) as client:
        ask = partial(client.post, running.url, json=request("eth_blockNumber"))
        anew = least(partial(ask, headers={"Connection": "close"}), time.perf_counter)
        ask()
        yield "an answer on a used connection / on a new one", least(ask, time.perf_counter) / anew
        honest = json.dumps(request("web3_sha3", "0x" + "00" * 1_000_000)).encode()
        crafted = b"[" * len(honest), b'["' + b'\\"' * 1_000_000, b'["' + b'""' * 1_000_000
        usual, *worse = (
            least(partial(client.post, running.url, content=body), time.process_time)
            for body in (honest, *crafted)
        )
        yield "the costliest crafted body of 2 MB / an honest one", max(worse) / usual


def data() -> Ratios:
    def cpu_of(program: str) -> float:
        return least(partial(finished, [sys.executable, "-c", program]), _cpu_of_children)

    imported = f"import {transit.__name__} as transit"
    loaded = cpu_of(f"{imported}; transit.load_transit()")
    yield "importing and loading the transit data / importing", loaded / cpu_of(imported)


def restart() -> Ratios:
    with (
        tempfile.TemporaryDirectory() as place,
        running_devnet(0.3) as url,
        federation(url, Path(place)) as members,
    ):
        with redirect_stdout(sys.stderr):
            members.found(block_seconds=0.4)
        for index in range(len(members.names)):
            members.start(index)
        members.certified(0, 1)
        members.nodes[0].kill()

        def take_part() -> None:
            with members.start(0) as node:
                node.expect(lambda line: line["event"] not in ("started", "wait"))

        imports = partial(finished, [sys.executable, "-c", "import ledgerfed.node.runtime.node"])
        ratio = least(take_part, _cpu_of_children) / least(imports, _cpu_of_children)
        yield "a killed node's restart, until it takes part / importing the node", ratio


def _cpu_of_children() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def main() -> None:
    for part in (documents, chain, server, data, restart):
        for name, ratio in part():
            print(f"{ratio:7.2f}  {name}", flush=True)  # noqa: T201


if __name__ == "__main__":
    main()
