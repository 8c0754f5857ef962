"""Reads from a member's certified update which model family it states, and which modalities it has.

The demo, the dashboard, REST and the audit report all show these. No gate reads them.

Rules:
1. A member is described by its newest admitted update. A rejected one may be a copy with its first author's
   tag, also if its verdict names another gate.
2. A forecast's family is the one whose tag (`protocol.payload.family_tag`) the update has. That is the
   member's statement, which nobody verifies. A tag has four bytes, so no member's text is ever shown.
3. A forecast's modalities are its target, and those with a column that is correlated with another. The column
   of a modality that the member lacks is 0 in every row, so R has only the ridge on its diagonal there.
4. A risk model's update lists the modalities that it lacks. All members fit the same kind of model.
5. Hidden updates, and those of other tasks, tell neither.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.display.text import visible, without_middle
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import some_of
from ledgerfed.protocol.canonical import parse_canonical
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.payload import MIXED_FAMILIES, NO_FAMILY, Update, decode_update, family_tag
from ledgerfed.protocol.risk.newton import read_summary
from ledgerfed.protocol.task import FORECAST, RISK
from ledgerfed.protocol.update import Exchange

FAMILIES: Final = {
    "ar": "AR",
    "arima": "ARIMA",
    "arma": "ARMA",
    "arx": "ARX",
    "dynamic_regression": "dynamic regression (state space)",
    "intermittent": "intermittent demand",
    "linear_state_space": "linear state space",
    "local_level": "local level (state space)",
    "ma": "MA",
    "markov_switching": "Markov-switching AR",
    "mstl": "MSTL",
    "seasonal_profile": "seasonal profile",
    "smoothing": "exponential smoothing",
    "structural": "structural (state space)",
    "theta": "Theta",
    "varx": "VARX",
    MIXED_FAMILIES: "several, by series",
}
"""The built-in families in the field's words, by their names. A plug-in's family is `OTHER`."""
OTHER: Final = "other"
NOT_STATED: Final = "not stated"
_NAME_OF_TAG: Final = {family_tag(name): name for name in FAMILIES}
_OF_OWN_TABLE: Final = ("known", "past", "calendar")
"""These modalities only say when a covariate is known, so the covariates' own names stand for them."""
_LONGEST_NAME: Final = 40


@dataclass(frozen=True, slots=True)
class MemberModel(Record):
    """What a member's update tells of its local model and its data.

    Attributes:
        index: the member's place in the registry.
        round: the round of the update.
        family: a key of `FAMILIES`, or `OTHER`; None if the member states none.
        modalities: the kinds of data in the update; a forecast's target comes first.
    """

    index: int
    round: int
    family: str | None
    modalities: tuple[str, ...]

    @property
    def family_words(self) -> str:
        """The family in the field's words."""
        return NOT_STATED if self.family is None else FAMILIES.get(self.family, "another family")

    @property
    def modality_words(self) -> str:
        """The modalities as one line of bounded length."""
        return some_of([visible(without_middle(name, _LONGEST_NAME)) for name in self.modalities]) or "none"


def has_families(config: FederationConfig | None) -> bool:
    """Return whether the updates of a federation state a family."""
    if config is None or config.privacy is not None:
        return False
    return config.task_name == FORECAST and config.exchange == Exchange.INFORMATION


def has_modalities(config: FederationConfig | None) -> bool:
    """Return whether the updates of a federation tell their members' modalities."""
    return has_families(config) or (
        config is not None and config.privacy is None and config.task_name == RISK
    )


def member_models(
    config: FederationConfig,
    rounds: Iterable[tuple[Manifest, RoundEvidence]],
    blob: Callable[[bytes], bytes | None],
) -> dict[int, MemberModel]:
    """Return the model of each member that has an admitted update, by ascending registry index.

    `rounds` are certified, the newest first. `blob` returns bytes by their hash, None if they are not here.
    """
    models: dict[int, MemberModel] = {}
    for manifest, evidence in rounds if has_modalities(config) else ():
        for opening in evidence.openings:
            if opening.index not in models and (model := read_model(config, manifest, opening, blob)):
                models[opening.index] = model
    return dict(sorted(models.items()))


def read_model(
    config: FederationConfig, manifest: Manifest, opening: Opening, blob: Callable[[bytes], bytes | None]
) -> MemberModel | None:
    """Return what one opened update of a round tells; None unless it is admitted and can be read."""
    if not any(verdict.admitted for verdict in manifest.verdicts if verdict.index == opening.index):
        return None
    payload = blob(opening.update_hash)
    if payload is None:
        return None
    try:
        if config.risk is not None:
            absent = read_summary(payload)[0].absent
            present = (name for place, name in enumerate(config.risk.modalities) if place not in absent)
            return MemberModel(opening.index, opening.round, None, tuple(present))
        update = decode_update(payload, opening)
    except InvalidValueError:  # only a lying committee admits such bytes
        return None
    if update.width != config.width:
        return None
    family = None if update.family == NO_FAMILY else _NAME_OF_TAG.get(update.family, OTHER)
    modalities = (
        name for name, column in _name_columns(config) if column is None or _is_used(update, column)
    )
    return MemberModel(opening.index, opening.round, family, tuple(dict.fromkeys(modalities)))


def joined_modalities(config: FederationConfig) -> Sequence[str]:
    """Return all kinds of data that the global model of a forecast joins, the target first."""
    return [*dict.fromkeys(name for name, _ in _name_columns(config))]


def _name_columns(config: FederationConfig) -> Iterator[tuple[str, int | None]]:
    """Yield a forecast's target without a column, and then the modality of each covariate's column.

    The protocol checks only the lags of a basis (`data.regression.basis`), so an audit may meet any other
    keys; the names then end early.
    """
    basis = parse_canonical(config.basis)
    try:
        yield str(basis["target"]["name"]), None
        after_channels = len(basis["calendar"]) + bool(basis["intercept"])
        first = config.width - after_channels - len(basis["channels"])
        for column, term in enumerate(basis["channels"] if first >= 0 else (), first):
            names = term["channels"] if term["modality"] in _OF_OWN_TABLE else [term["modality"]]
            yield from ((str(name), column) for name in names)
    except KeyError, TypeError:
        return


def _is_used(update: Update, column: int) -> bool:
    """Return whether R has an entry beside the diagonal in this column or in its row (rule 3)."""
    is_correlated_with_earlier = any(update.row(row)[column - row] for row in range(column))
    return is_correlated_with_earlier or any(update.row(column)[1:])
