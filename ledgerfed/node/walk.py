"""The steps of one node in one round, in order.

    panel -> local model -> update -> leaf -> seal -> opening -> verdict -> outcome -> certificate
          -> global model -> the member's own coefficients

What is computed on the way is here, without side effects; `agent` and its parts wait, send and store.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.consensus import RoundInput, pass_gates
from ledgerfed.consensus.standing import information_caps
from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.exchange import (
    Basis,
    Design,
    Information,
    dequantise,
    design,
    family_tag,
    information,
    model_to_precision,
    model_to_theta,
    noise_about,
    quantise,
)
from ledgerfed.exchange.claiming import age_weights, claimed
from ledgerfed.fusion import shrinkage
from ledgerfed.models import Family, Fitted
from ledgerfed.models.state_space import restarts
from ledgerfed.node.terms import DAY
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Outcome
from ledgerfed.protocol.model import GlobalModel, decode_model
from ledgerfed.protocol.payload import Update, encode_update, update_hash
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE, clip_score
from ledgerfed.protocol.transition import Certify
from ledgerfed.series import Panel, Split, Standardisation, align, standardisation
from ledgerfed.series.arrays import Floats
from ledgerfed.series.closed_days import without_breaks
from ledgerfed.series.drift import errors_grew

FORGET: Final = 0.99
"""The factor by which a row's weight falls per day of age, once a drift is known (ADR 15)."""
MOST_FOREIGN: Final = 4.0
"""The stated noise of a series that the base model fits badly is at most so many times its own. That is half
of what gate V5 allows, so that a series unlike the others gets little weight instead of a refusal."""

MOST_OFF: Final = 1.5
"""When a validator scores an update, errors are cut at so many standard deviations of the series. Otherwise a
few days decide, and members with different weekly patterns refuse each other's updates (ADR 43)."""


@dataclass(frozen=True, slots=True, eq=False)
class PreparedSeries:
    """One series of a member as regression rows: everything that its private data is used for.

    `train` are the rows to fit on, including filled-in closed days (`series.closed_days`), `holdout` those to
    score other members' updates on, `whole` all rows.
    """

    whole: Design
    train: Design
    holdout: Design
    scale: Standardisation
    name: str = ""


@dataclass(frozen=True, slots=True, eq=False)
class LocalModel:
    """A fitted native model and its one-step predictions on the training rows, float64 [n]."""

    family: Family
    fitted: Fitted
    predictions: Floats


@dataclass(frozen=True, slots=True)
class Commitment:
    """An update that a node has committed to: its opening, payload and leaf."""

    opening: Opening
    payload: bytes
    leaf: bytes


def prepare(panel: Panel, windows: Split, basis: Basis) -> PreparedSeries:
    """Return the panel as regression rows on the shared basis, in the node's own standardised units.

    InvalidValueError: the panel does not fit the basis, or a window holds no complete row.
    """
    aligned = align(panel)
    scale = standardisation(aligned, windows.train, logarithm=basis.logarithm)
    whole = design(aligned, basis, scale)
    lived = without_breaks(panel, windows.train.stop)
    rows = whole if lived is panel else design(align(lived), basis, scale)
    train, holdout = rows.within(windows.train), whole.within(windows.holdout)
    return PreparedSeries(whole, train, holdout, scale, panel.name)


def fit_local(prepared: PreparedSeries, family: Family) -> LocalModel:
    """Return the node's own model, fitted on its training rows; FitError: none fits."""
    fitted = family.fit(prepared.train)
    return LocalModel(family, fitted, prepared.train.weighted(fitted.one_step(prepared.train)))


def notices_drift(prepared: PreparedSeries, base: GlobalModel) -> bool:
    """Return whether the base model's one-step errors grew on the node's rows, from the holdout on (ADR 15).

    Always false with the genesis model. In data of separate stays or batches only the last one is tested: a
    different patient is no drift.
    """
    if not base.contributors:
        return False
    stop, gap = len(prepared.train.rows), prepared.whole.basis.reach
    first = int(np.flatnonzero(restarts(prepared.whole.y[:stop], gap))[-1])
    start = max(first, int(np.argmax(prepared.holdout.rows)))
    rows = prepared.whole.rows[start:stop]
    X, y = prepared.whole.X[start:stop][rows], prepared.whole.y[start:stop][rows]
    return errors_grew(y - X @ model_to_theta(base))


def inform(
    prepared: PreparedSeries, local: LocalModel, base: GlobalModel, *, forgets: bool = False
) -> Information:
    """Return the information about the shared coefficients in the training rows and the local model.

    With `forgets`, rows weigh FORGET^(age in days), unless too little weight would remain for gate V5.

    Once there is a base model, families with exact statistics measure their noise about it (feasible
    generalised least squares), up to MOST_FOREIGN times their own. A projected native model keeps the noise
    about its own fit, which is its real error.
    """
    X, y = prepared.train.sample()
    weight = local.family.exchange_weight
    s2 = None
    if base.contributors and weight == 1:
        most = MOST_FOREIGN * information(X, y, local.predictions, weight).s2
        s2 = min(noise_about(X, y, model_to_theta(base)), most)
    weights = age_weights(prepared.train.rows, FORGET ** (prepared.train.basis.period / DAY))
    forgets = forgets and weights.sum() >= SAMPLES_PER_COLUMN * X.shape[1]
    return information(X, y, local.predictions, weight, s2, weights=weights if forgets else None)


def make_update(
    prepared: PreparedSeries,
    local: LocalModel,
    base: GlobalModel,
    drift: bool = False,
    *,
    forgets: bool = False,
) -> Update:
    """Return the update of one series in integers, relative to the base model.

    It is information on the basis, scaled to what concerns the shared coefficients (`exchange.claiming`). A
    member sends the sum over its series. `drift`: the node's detector fired; for
    `forgets` see `inform`. InvalidValueError: a value does not fit its integers.
    """
    return quantise(
        claimed(inform(prepared, local, base, forgets=forgets), model_to_theta(base)),
        schema=prepared.train.basis.basis_id,
        base_model=base.hash(),
        family=family_tag(local.family.name),
        drift=drift,
    )


def make_leaf(
    federation: Federation, round_number: int, index: int, update: Update, salt: bytes
) -> Commitment:
    """Return the commitment to an update; its leaf binds node, round, base model and salt."""
    payload = encode_update(update)
    opening = Opening(
        round_number, index, update.base_model, update_hash(payload), update.n_samples, update.schema, salt
    )
    return Commitment(opening, payload, opening.leaf(federation))


def give_verdicts(
    series: Sequence[PreparedSeries], index: int, given: RoundInput, held: frozenset[int]
) -> tuple[int, ...]:
    """Return validator `index`'s score for every registry position, in Q16.

    An update that fails a gate is GATED, one whose opening never came is NOT_HELD. Any other is scored by how
    much it improves the base model on the hold-out rows of all the validator's series: relative reduction of
    the error when the update's capped information joins the base model, weighted like one contributor of the
    round so that a single update has a measurable effect. The validator's own update gets 0 if it passes the
    gates.
    """
    candidates = pass_gates(given, held)
    survivors = [c for c in candidates if c.reason is None and c.update and c.information]
    caps = information_caps(given, survivors)
    rows = held_out(series)
    scores = [NOT_HELD] * given.config.capacity
    for candidate in candidates:
        if candidate.opening is not None and candidate.reason is not None:
            scores[candidate.index] = GATED
    for candidate in survivors:
        scores[candidate.index] = (
            0
            if candidate.index == index
            else _improvement(rows, given.base, candidate.update, caps[candidate.index])
        )
    return tuple(scores)


def held_out(series: Sequence[PreparedSeries]) -> tuple[Floats, Floats]:
    """Return X [n, d] and y [n] of the hold-out rows of several series, each standardised on its own."""
    samples = [prepared.holdout.sample() for prepared in series]
    return np.concatenate([X for X, _ in samples]), np.concatenate([y for _, y in samples])


def mean_square(errors: Floats) -> float:
    """Return the mean squared error by which updates are scored; single errors are cut at MOST_OFF."""
    return float(np.mean(np.minimum(errors * errors, MOST_OFF * MOST_OFF)))


def certified_transcript(outcome: Outcome, scored_at: bytes) -> bytes:
    """Return the transcript t' that the outcome leads to from the scored transcript."""
    manifest = outcome.manifest().hash()
    return Certify(outcome.round, manifest, outcome.model.hash(), outcome.reputation_root).after(scored_at)


def adopt_model(data: bytes, certified: bytes) -> GlobalModel:
    """Decode the certified global model; VerificationError: it is another one."""
    model = decode_model(data)
    if model.hash() != certified:
        raise VerificationError(
            f"the model hashes to 0x{model.hash().hex()}, the ledger certified 0x{certified.hex()}"
        )
    return model


def personalise(prepared: PreparedSeries, local: LocalModel, model: GlobalModel) -> Floats:
    """Return the node's own coefficients, float64 [d]: its rows with the global model as prior.

    The hold-out rows decide how strong the prior is, since no model was fitted on them.
    """
    if not model.contributors:
        raise InvalidValueError("the genesis model was not trained; certify a round first")
    theta, mean_precision = model_to_theta(model), model_to_precision(model) / model.contributors
    view = shrinkage(inform(prepared, local, model), theta, mean_precision)
    return view.personal(view.predictive(*prepared.holdout.sample()))


def _improvement(rows: tuple[Floats, Floats], base: GlobalModel, update: object, cap: int) -> int:
    if not isinstance(update, Update):
        raise InvalidValueError("a candidate that passed the gates has no information")
    X, y = rows
    theta, precision = model_to_theta(base), model_to_precision(base) / max(1, base.contributors)
    before = mean_square(y - X @ theta)
    own, weight = dequantise(update), cap / ONE
    try:
        joined = np.linalg.solve(precision + weight * own.precision(), precision @ theta + weight * own.eta())
    except np.linalg.LinAlgError:  # what it claims drowns everything else in rounding
        return -ONE
    with np.errstate(over="ignore", invalid="ignore"):
        after = mean_square(y - X @ joined)
    if not np.isfinite(after) or before <= 0:
        return -ONE
    return clip_score(round(ONE * max(-2.0, (before - after) / before)))
