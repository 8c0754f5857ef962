"""`ledgerfed simulate --task risk`: what a risk federation would be worth for one's own tables."""

from __future__ import annotations

import warnings
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ledgerfed.cli import risk_text
from ledgerfed.cli.output import emit
from ledgerfed.data.tables.read import files_of
from ledgerfed.data.tables.write import checked_ending
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import require_spared
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.tasks.risk.options import refuse_open_limits


@dataclass(frozen=True, slots=True)
class Asked:
    """The options of `ledgerfed simulate` that a risk federation takes, with the task's `settings`."""

    files: Sequence[Path]
    modalities: Mapping[str, str]
    member_col: str | None
    target: str | None
    time: str | None
    series: str | None
    horizon: str | None
    cases: Path | None
    levels: Sequence[float]
    privacy: str | None = None
    epsilon: float | None = None
    delta: float | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)
    by_modality: bool = False

    def __post_init__(self) -> None:
        if len(self.files) != 1:
            raise ConfigurationError(
                f"--task risk takes one table with the outcomes of all members, got {len(self.files)}"
            )
        if self.privacy not in (None, OPEN) or self.epsilon is not None:
            refuse_open_limits(self.settings)
        if len(self.levels) > 1:
            raise ConfigurationError(f"a risk has one interval, got {len(self.levels)}; give --level once")


def simulate_risk(asked: Asked, output: Path | None, *, as_json: bool) -> None:
    """Print each member's gain; with cases or an `output` also risks, by default those of all units."""
    import ledgerfed as lf

    tables = [file for place in asked.modalities.values() for file in files_of(place)]
    require_spared([*asked.files, asked.cases, *tables], [output])
    if output is not None:
        checked_ending(output)
    federation = lf.simulate_risk(
        asked.files[0],
        modalities=asked.modalities,
        member_col=asked.member_col or "member",
        outcome=asked.target or "y",
        id_col=asked.series or "unique_id",
        time_col=asked.time or "ds",
        privacy=asked.privacy,
        **{"horizon": asked.horizon or "", "epsilon": asked.epsilon, "delta": asked.delta, **asked.settings},
    )
    level = next(iter(asked.levels), 95)
    found = {
        "compare": federation.compare(),
        "coefficients": federation.coefficients(level),
        "rounds": federation.rounds(),
        "members": federation.cases(),
    }
    if asked.by_modality:
        found["by_modality"] = federation.compare(by="modality")
    notes, lines = list(federation.notes), []
    if asked.cases is not None or output is not None:
        with warnings.catch_warnings(record=True) as warned:
            warnings.simplefilter("always", UserWarning)
            risks = risk_text.ranked(federation.predict(asked.cases, level=level))
        found["risks"], notes = risks, list(dict.fromkeys((*notes, *(str(one.message) for one in warned))))
        shown = (
            risk_text.risk_lines(risks, level, None)
            if output is None
            else [risk_text.written_risks(risks, output)]
        )
        lines = ["", *shown, *risk_text.doubt_lines(risks), risk_text.NO_DEVICE]
    document = {"notes": notes, **{name: risk_text.json_columns(frame) for name, frame in found.items()}}
    document["gain"] = federation.held_out().gain().document()
    compared = [
        "",
        *risk_text.counted_lines(found["members"]),
        "on each member's held-out patients or machines:",
        *risk_text.table_lines(found["compare"]),
        *federation.summary(),
    ]
    if asked.by_modality:
        compared += [
            "",
            "the federated model on each modality alone, and on all together; the gain is over all together:",
            *risk_text.table_lines(found["by_modality"]),
            *federation.summary(by="modality"),
        ]
    elif len(federation.basis.modalities) > 1:
        compared.append("--by-modality shows what each modality adds")
    ended = f"{len(found['rounds'])} rounds; --json has them, and the odds ratios"
    if not federation.basis.is_penalised:
        compared += ["", *risk_text.ratio_lines(found["coefficients"], level, risk_text.SHOWN)]
    emit(document, as_json=as_json, lines=[*notes, *compared, ended, *lines])
