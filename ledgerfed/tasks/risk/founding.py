"""Makes the basis of a risk federation from the founder's plan and files, once.

The basis is kept in the founder's directory with the settings that it was made from. New rows do not change
it. Other settings do until the federation is founded, and never afterwards.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path

from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.files import write_whole
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.table_options import OF_SERIES, valid_source
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.directory import BASIS, founded
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.protocol.risk.basis import AUTO, RiskBasis, regime_in_words
from ledgerfed.tasks.risk.cohort_files import risk_data
from ledgerfed.tasks.risk.model.cases.units import FEWEST_VALUES
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.options import RiskPlan
from ledgerfed.tasks.risk.partners_modalities import with_modalities
from ledgerfed.tasks.risk.settings import RiskDecisions


def proposed(
    founder: Founder, work: Work, *, publish: bool = True, from_entry: bool = True
) -> tuple[RiskBasis, tuple[str, ...]]:
    """Return the basis that the founder's files give now, and notes on it.

    With secure sums, it has only public ranges, unless the plan says `publish_units`.
    `risk.model.features.founding.survey` explains `from_entry`.
    Raises:
        InvalidValueError: the files cannot be used; or units are missing, and `publish` is false.
        ConfigurationError: an encoder has other weights than the founder's settings name.
    """
    plan, modalities = asdict(founder.plan or RiskPlan()), founder.modalities
    publishes_units = plan.pop("publish_units")
    coarse = founder.decisions.privacy is not None and not publishes_units
    options = with_modalities(RiskOptions(outcome=decisions_of(founder).target, **plan), modalities)
    if (privacy := founder.decisions.privacy) is not None and privacy.epsilon is not None:
        options = options.with_noise()
    elif privacy is not None and not decisions_of(founder).by_descent:
        options = options.in_one_pass()
    data = risk_data(founder.source, founder.places)
    basis, notes = propose_basis(
        data,
        options,
        work,
        publish_units=publish,
        coarse=coarse,
        from_entry=from_entry,
        by_descent=decisions_of(founder).by_descent,
    )
    for encoding in basis.encodings:
        modalities[encoding.name].require_weights(encoding)
    return basis, tuple(notes)


def decisions_of(founder: Founder) -> RiskDecisions:
    """Return the decisions of a risk federation's founder."""
    assert isinstance(founder.decisions, RiskDecisions)
    return founder.decisions


def ranges_in_words(basis: RiskBasis, *, summed: int = 0) -> Iterator[str]:
    """Yield what a basis with public ranges discloses; the totals take `summed` patients of each member."""
    example = next(column for column in basis.columns if column.coarse)
    centre, scale = float(example.centre), float(example.scale)
    yield (
        "your means and spreads are published only as ranges, such as for "
        f"{example.label!r}: a mean between {centre - scale / 2:.10g} and {centre + scale / 2:.10g}, and a "
        f"standard deviation between {scale / 2:.10g} and {2 * scale:.10g}. `ledgerfed config show` "
        "lists them"
    )
    logarithms = {(c.modality, c.feature) for c in basis.columns if c.log_shift is not None}
    yield (
        f"members also learn which features you have {FEWEST_VALUES} or more values of, not all equal; the "
        "names of variables and categories, and whether less than a quarter or more than three quarters of "
        f"your cases are in each category; and which features are skewed ({len(logarithms)}, which enter by "
        "their logarithm), with the median of each to a factor of two; and which mostly have one value, "
        "with the reach of the others to a factor of two. `units` by hand for every variable disclose only "
        "the names"
    )
    if basis.points:
        yield (
            f"they learn the regime, {regime_in_words(basis.points)}, and such a range of each feature at "
            "each point that you run at. A regime that you did not name tells that your measurements or "
            'outcomes depend on it; regime = "none" discloses neither'
        )
    if summed:
        yield (
            f"the first sum refines the ranges into a federated standardisation, from {summed} subjects "
            "of each member; only a one-pass fit then leaves those out"
        )


def shown_basis(home: Path, founder: Founder, tell: Reporter) -> RiskBasis:
    """Return the basis that `ledgerfed up` would publish, if the founder allows it; nothing is kept."""
    return _kept(home, founder) or proposed(founder, work_in(home if home.is_dir() else None, tell))[0]


def settled_basis(home: Path, founder: Founder, tell: Reporter) -> RiskBasis:
    """Return the federation's basis; the first time, make and keep it. Raises what `proposed` raises."""
    file, kept = founded(home), _kept(home, founder)
    if file is not None and file.config.risk is not None:
        if kept is None and (home / BASIS).exists():
            tell("note", "the model's settings have changed since the founding; those of the founding hold")
        return file.config.risk
    if kept is not None:
        return kept
    publish = founder.plan is not None and founder.plan.publish_units
    basis, notes = proposed(founder, work_in(home, tell), publish=publish)
    for note in notes:
        tell.once("table", note)
    document = {"settings": _settings(founder), "basis": basis.document()}
    write_whole(home / BASIS, json.dumps(document, indent=1).encode(), private=True)
    return basis


def _kept(home: Path, founder: Founder) -> RiskBasis | None:
    """Return the basis that was made from these settings; None if there is none, or it is damaged."""
    with suppress(FileNotFoundError, ValueError, KeyError, TypeError, InvalidValueError):
        document = json.loads((home / BASIS).read_bytes())
        stored, settings = document["settings"], _settings(founder)
        if founder.decisions.privacy is not None or founded(home) is not None:
            # Until 0.5.0 the default was 2. It concerns only open updates, and is fixed by the founding.
            stored, settings = (
                text.replace('"min_units": null', '"min_units": 2') for text in (stored, settings)
            )
        if stored == settings:
            return RiskBasis.from_document(document["basis"])
    return None


def _settings(founder: Founder) -> str:
    """Return all that the basis follows from, but for the files.

    A stored basis is recognised by this text, so keys with their defaults stay out of it.
    """
    modalities = {name: asdict(replace(one, data="")) for name, one in founder.modalities.items()}
    for one in modalities.values():
        if not one["kept"] and not one["kept_columns"]:
            del one["kept"], one["kept_columns"]
    plan = asdict(founder.plan or RiskPlan())
    if plan["regime"] == AUTO:
        del plan["regime"]
    if not plan["interactions"]:
        del plan["interactions"]
    mode = [] if founder.decisions.privacy is None else [SECURE_SUM]
    return json.dumps([decisions_of(founder).target, plan, modalities, *mode], sort_keys=True, default=str)


def outcomes_source(source: Source) -> Source:
    """Return the source of a member's outcomes; ConfigurationError: it has an option of series."""
    for name in OF_SERIES:
        if name != "sheet" and isinstance(getattr(source, name), str):
            raise ConfigurationError(f"a federation that predicts risks has no use for {name}; leave it out")
    return valid_source(source)


def about_units(file: Path, *, published: bool) -> str:
    """Return the note on the shared units of a risk model."""
    what = "the centre and scale of each of your features"
    if published:
        return f"{what} will be public, to standardise the features; `ledgerfed config show` lists them"
    return (
        f"members need one standardisation: {what}. `ledgerfed config show` lists them; set "
        f"`publish_units = true` in {file} to publish them"
    )
