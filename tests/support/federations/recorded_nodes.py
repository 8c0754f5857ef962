"""The command line with a recorder around its transport, which sees each message before TLS does.

`python recorded_nodes.py ARGUMENTS` appends to the folder that RECORDS names, a file for each process. It
also notes each dealing, so that a test knows the shares, and each study's message before it is encrypted.
"""

from __future__ import annotations

import os
import pickle
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

RECORDS = "LEDGERFED_TEST_RECORDS"


def recording(directory: Path) -> str:
    """Return the shell line after which `ledgerfed` records into the folder `records` of a directory."""
    for name in ("recorder", "records"):
        (directory / name).mkdir()
    for name, line in (("ledgerfed", f"{sys.executable} -P {__file__}"), ("python", sys.executable)):
        program = directory / "recorder" / name
        program.write_text(f'#!/bin/sh\nexec {line} "$@"\n')
        program.chmod(0o755)
    return f'export {RECORDS}="{directory}/records" PATH="{directory}/recorder:$PATH"\n'


def recorded(directory: Path, kind: str) -> Iterator[tuple[Any, ...]]:
    """Yield each record of a kind.

    A "message" is (sender, kind, topic, data), a "dealing" (member, values, public, shares), a study's
    "plain" message (context, content, sealed), and what a node has "heard" (receiver, data).
    """
    for path in sorted((directory / "records").glob(f"{kind}-*")):
        with path.open("rb") as file, suppress(EOFError, pickle.UnpicklingError):  # a killed node's last one
            while True:
                yield pickle.load(file)


def _note(kind: str, *record: object) -> None:
    with Path(os.environ[RECORDS], f"{kind}-{os.getpid()}").open("ab", buffering=0) as file:
        file.write(pickle.dumps(record))


def _record() -> None:
    """Wrap the methods through which all gossip, requests and answers pass, the dealer and the cipher."""
    from ledgerfed.node.rounds.secure import dealer
    from ledgerfed.transport import study_transport
    from ledgerfed.transport.zenoh_transport import ZenohTransport

    seal, reply, deal = ZenohTransport._seal, ZenohTransport._reply, dealer.deal
    encrypt, hear = study_transport.seal, ZenohTransport._hear

    def sealing(self, kind, topic, receiver, data):
        _note("message", self._index, kind.name.lower(), topic, bytes(data))
        return seal(self, kind, topic, receiver, data)

    def replying(self, query, envelope, answer):
        _note("message", self._index, "answer", envelope.topic, bytes(answer))
        return reply(self, query, envelope, answer)

    def dealing(terms, member, values, seed):
        made = deal(terms, member, values, seed)
        _note("dealing", member, tuple(values), made.public, made.shares)
        return made

    def encrypting(readers, context, content, key=None):
        sealed = encrypt(readers, context, content, key)
        _note("plain", context, content, sealed)
        return sealed

    def hearing(self, heard):
        _note("heard", self._index, b"" if heard.payload is None else heard.payload.to_bytes())
        return hear(self, heard)

    ZenohTransport._seal, ZenohTransport._reply, dealer.deal = sealing, replying, dealing
    study_transport.seal, ZenohTransport._hear = encrypting, hearing


if __name__ == "__main__":
    from ledgerfed.cli import main

    if sys.argv[1] in ("up", "join"):
        _record()
    main()
