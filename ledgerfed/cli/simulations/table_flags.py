"""The flags that `simulate`, `compare` and `models` share, apart from `line`, which is slower to import."""

from typing import Annotated

import typer

from ledgerfed.errors import InvalidValueError

Ignored = Annotated[
    list[str] | None, typer.Option(metavar="COLUMN", help="A column that the model must not use; repeatable.")
]
Members = Annotated[
    int | None,
    typer.Option(
        "--members", min=1, help="Split the series in turn, or the patients at random, into so many members."
    ),
]
Country = Annotated[
    str | None,
    typer.Option(
        help="Use this country's public holidays, such as DE or DE-BY; by member: north=DE,west=FR."
    ),
]
Jobs = Annotated[
    int | None, typer.Option(min=1, max=61, help="Worker processes; default: by table, cores and memory.")
]


def countries(text: str | None) -> str | dict[str, str] | None:
    """Return one country, or that of each member."""
    if text is None or "=" not in text:
        return text
    pairs = [pair.rpartition("=") for pair in text.split(",")]
    if not all(member.strip() for member, _, _ in pairs):
        raise InvalidValueError(f"--country is one such as DE, or north=DE,west=FR for members, got {text!r}")
    return {member.strip(): country for member, _, country in pairs}
