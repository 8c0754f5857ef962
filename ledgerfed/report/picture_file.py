"""Writes a figure of matplotlib as an output."""

from __future__ import annotations

from io import BytesIO
from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.outputs import write_output

if TYPE_CHECKING:
    from matplotlib.figure import Figure


def write_picture(path: Path, figure: Figure, dpi: int, *, private: bool = False) -> None:
    """Write a figure in the format that the path's ending names; a path without one gets ".png"."""
    picture = BytesIO()
    figure.savefig(picture, dpi=dpi, format=path.suffix[1:] or "png")
    write_output(path if path.suffix else path.with_suffix(".png"), picture.getvalue(), private=private)
