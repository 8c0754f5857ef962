"""What the scores of a risk round follow from: public integers, and nobody's rows."""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.score import ONE


@dataclass(frozen=True, slots=True)
class ScoreInputs:
    """The Newton steps that passed one validator's gates, and the coefficients of their `base` model.

    `unscored` is its score vector before any step has a score: NOT_HELD or GATED at every registry position.
    `updates`, their `earned` weights (Q16) and whether their authors' reputations have risen since genesis
    (`trusted`) are in the order of `authors`. `ridge` and `design_effect` are their median votes, Q16.
    From rules 7 on, there are also the `full` weights, and the `caps` on the cases in the earned ones
    (`consensus.newton.sizes`). From rules 9 on, some authors may be `tiny`, or `bridging`
    (`consensus.newton.calibration`). `allows_for_chance` is that of the rules. From rules 13 on, site
    intercepts take the information about the common one out of an update; `eliminated` estimates it, Q16.
    `spares_honest_sites` is that of the rules.
    """

    basis: RiskBasis
    base: FixedVector
    unscored: tuple[int, ...]
    authors: tuple[int, ...] = ()
    updates: tuple[Update, ...] = ()
    earned: tuple[int, ...] = ()
    trusted: tuple[bool, ...] = ()
    ridge: tuple[int, ...] = ()
    design_effect: int = ONE
    full: tuple[int, ...] = ()
    caps: tuple[int, ...] = ()
    tiny: tuple[bool, ...] = ()
    bridging: tuple[bool, ...] = ()
    allows_for_chance: bool = False
    eliminated: tuple[int, ...] = ()
    spares_honest_sites: bool = False
