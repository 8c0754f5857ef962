"""What `ledgerfed models` does for a network: it lists the certified models, or exports one."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, Final

from ledgerfed.cli.output import aligned, emit
from ledgerfed.protocol.network.basis import NETWORK
from ledgerfed.protocol.task import TRANSFORMER

MOST_SHOWN: Final = 20


def is_network(directory: Path) -> bool:
    """Return whether a directory belongs to a network federation."""
    from ledgerfed.membership.federation_file import FOUNDED, read_federation_file

    path = directory / FOUNDED
    return path.is_file() and read_federation_file(path).config.task_name in (NETWORK, TRANSFORMER)


def show_network(directory: Path, export: Path | None, number: int | None, *, as_json: bool) -> None:
    """Print the certified models of a node's network; with `export`, write that of the round `number`."""
    from ledgerfed.node.runtime.storage.backlog import read_backlog
    from ledgerfed.tasks.network.member import open_network
    from ledgerfed.tasks.network.settings import model_in_words

    member = open_network(directory)
    what, own = model_in_words(member.basis), member.own_model
    document: dict[str, Any] = {"own_model": own and str(own)}
    of_own = [f"your own model, which no round certifies, is in {own}"] if own else []
    if export is None:
        rows = member.rows()
        document |= {"tensors": [tensor.document() for tensor in member.basis.tensors], "rounds": rows}
        backlog = None if rows else read_backlog(directory)
        listed = _rounds(rows) if backlog is None else [backlog.fact]
        emit(document, as_json=as_json, lines=[what, *listed, *of_own])
        return
    number = member.last_round() if number is None else number
    member.save(export, number)
    digest = f"0x{member.model(number).hash().hex()}"
    document |= {"file": str(export), "round": number, "model": digest}
    emit(
        document, as_json=as_json, lines=[f"wrote {export}: {what}; round {number}, model {digest}", *of_own]
    )


def _rounds(rows: Sequence[dict[str, Any]]) -> Iterator[str]:
    if not rows:
        yield "no round has been certified yet"
        return
    shown = rows[-MOST_SHOWN:]
    columns = {name: [row[name] for row in shown] for name in ("round", "model", "admitted")}
    columns["model"] = [digest[:18] for digest in columns["model"]]
    for line, refused in zip(aligned(columns), ("rejected", *(row["refused"] for row in shown)), strict=True):
        yield f"{line}  {refused}".rstrip()
    if len(rows) > len(shown):
        yield f"the last {len(shown)} of {len(rows):,} rounds; --json has all"
    yield "`ledgerfed models --export FILE` writes the last one as safetensors"
