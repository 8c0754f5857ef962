"""Completes the decisions of a federation that forecasts with the encodings of the founder's modalities.

Until the founding they follow from `federation.toml` and the founder's files. Afterwards the observed
covariates and encodings of the founding hold, since partners encode their files by them.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from ledgerfed.data.modalities.reading.source_tables import further_tables
from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.basis import VARIATION
from ledgerfed.data.regression.observed import observed_in
from ledgerfed.data.tables.frame_columns import Columns
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.questions import require_answers
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.founder_file import Founder
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.tasks.forecast.model.training.modalities import read_tables, settle_all, settle_described
from ledgerfed.tasks.forecast.model.training.reading import read_rows
from ledgerfed.tasks.forecast.own_table import tell_table
from ledgerfed.tasks.forecast.settings import Decisions


def with_encodings(founder: Founder, decisions: Decisions) -> Decisions:
    """Return the decisions with the encoding of each modality that has a feature in `observed`.

    Raises:
        InvalidValueError: a file cannot be used, or a setting is unknown or malformed.
        ConfigurationError: a file has no times, or an encoder has other weights than the settings name.
    """
    named = {covariate.modality for covariate in decisions.observed}
    used = {name: one for name, one in founder.modalities.items() if name in named}
    if not used:
        return decisions
    source, usual = decisions.source_of(founder.source), Columns()
    rows = read_member(source, replace(decisions, observed=()).basis())
    names = Columns(rows.series or usual.series, rows.time or usual.time)
    places = {name: one.data for name, one in used.items() if one.data}
    tables = read_tables(further_tables(source, places), names)
    own = settle_all(tables, {name: used[name].chosen for name in tables}, decisions.frequency)
    settled = {encoding.name: encoding for encoding in own}
    for name, one in used.items():
        if one.kept:
            settled[name] = one.encoding(name)
        elif not one.data:
            settled[name], features = settle_described(name, one.chosen, decisions.frequency)
            _require_features({name: features}, decisions)
    encodings = tuple(settled[name] for name in used if name in settled)
    for encoding in encodings:
        used.pop(encoding.name).require_weights(encoding)
    for name in used:
        raise ConfigurationError(
            f"{tables[name].origin} has no column {names.time!r}, and forecasts use only modalities with "
            f"times; add it, or remove the features of {name!r} from `observed`"
        )
    return replace(decisions, encodings=encodings)


def told_founder(home: Path, founder: Founder, decisions: Decisions, tell: Reporter) -> Founder:
    """Say what the founder's files hold; return its settings with the encodings, and the modalities in use.

    Raises what `with_encodings` and `read_rows` raise, and ConfigurationError: `observed` names a feature
    that its encoder does not make.
    """
    file = founded(home)
    decisions = decisions.settled(None if file is None else file.config)
    if file is None:
        decisions = with_encodings(founder, decisions)
    else:
        decisions = _as_founded(decisions, Basis.from_bytes(file.config.basis), tell)
    used = {name: one for name, one in founder.modalities.items() if name in decisions.modalities}
    for name in founder.modalities:
        if name not in used:
            tell("table", f"not used: the modality {name!r}. None of its features is among the `observed`")
    founder = replace(founder, decisions=decisions, modalities=used)
    source = decisions.source_of(founder.source)
    rows = read_rows(source, decisions.basis(), founder.places, work_in(home, tell))
    if file is None:
        require_answers(rows.doubts)
    made = {one.name: one.channels for one in rows.panels[0].modalities if one.name in founder.places}
    _require_features(made, decisions)
    tell_table(tell, rows, decisions.min_series)
    return founder


def _as_founded(decisions: Decisions, basis: Basis, tell: Reporter) -> Decisions:
    if {term for covariate in decisions.observed for term in covariate.terms()} != {*basis.observed.values()}:
        tell("note", "`observed` has changed since the founding; the covariates of the founding hold")
    yearly = VARIATION in basis.calendar  # partners who join later are told what it discloses
    decisions = replace(decisions, yearly=yearly, short_term=bool(basis.units), last_week=basis.last_week)
    return replace(decisions, observed=observed_in(basis), encodings=basis.encodings)


def _require_features(made: Mapping[str, Sequence[str]], decisions: Decisions) -> None:
    for covariate in decisions.observed:
        if covariate.modality in made and covariate.column not in made[covariate.modality]:
            raise ConfigurationError(
                f"`observed` names {covariate.column!r}, and the encoder of {covariate.modality!r} makes "
                f"{', '.join(made[covariate.modality])}; name one of these, or change the encoder's settings"
            )
