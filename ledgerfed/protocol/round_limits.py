"""The parts of a configuration that limit a round: the windows of its phases, and the gates' thresholds.

A *window* is the number of blocks that a phase of a round may last.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated, Any

from ledgerfed.protocol.document import Record
from ledgerfed.protocol.hashing import require_range
from ledgerfed.protocol.omitted_defaults import omit_defaults, restore_defaults
from ledgerfed.protocol.score import ONE

MAX_STALE_ROUNDS = 64
_OMITTED_GATE_DEFAULTS: Mapping[str, Any] = {"misfit_limit": 0, "step_memory": 0, "stated_cases": 0}

_Window = Annotated[int, 2, 1_000_000]
_Factor = Annotated[int, ONE, 1 << 40]
_Limit = Annotated[int, 1, 1 << 32]
_Distance = Annotated[int, 0, 1 << 32]


@dataclass(frozen=True, slots=True)
class Windows(Record):
    """How long each phase of a round may last, in blocks of the chain.

    Members commit to their updates by hashes. The *seal* writes the Merkle root of these to the chain.

    Attributes
    ----------
    commit : int
        For members to train and commit, up to the seal.
    force : int
        After the seal, for a member that was left out to put its commitment on the chain itself. At most 256,
        except on the first version of the contract.
    score : int
        After that, for members to reveal their updates, and for the committee to commit to its scores.
    certify : int
        After that, for the committee to reveal its scores, decide the round, and have a quorum sign its
        outcome.
    challenge : int
        After the certificate, for anybody to overturn it by proving a fault.
    """

    commit: _Window
    force: Annotated[int, 0, 1_000_000]
    score: _Window
    certify: _Window
    challenge: Annotated[int, 0, 1_000_000]


@dataclass(frozen=True, slots=True)
class Gates(Record):
    """The limits of the *gates*, the checks that an update must pass, and of the aggregation.

    Gate V4 checks the format, V5 plausibility, V6 copies, V7 the distance from the other updates, and V8 the
    committee's scores. Numbers that are no counts are fixed-point integers in which 65536 stands for 1. A
    forecast's update is a regression in square-root form: R'R is its precision, and its coefficients solve
    R theta = z. A *whitened* distance is a mean square per coefficient, in the update's own standard errors.
    A federation that trains a neural network reads only some of these limits.

    Attributes
    ----------
    max_payload_bytes : int
        V4: the largest size of an encoded update.
    stale_rounds : int
        V4: by how many certified models the one from which an update was trained may be behind.
    stale_discount : int
        The factor on an update's weight for each model that it is behind.
    root_bound : int
        V5: every root of an update's autoregression must have a smaller modulus.
    noise_band : int
        V5: the claimed residual per row, in units of the claimed noise variance, lies in [1 / band, band].
    norm_bound : int
        V5: the largest size of a coefficient.
    base_distance : int
        V6: the least whitened distance from the global model; a nearer update shows no training.
    copy_alignment_bits : int
        V6: two updates are copies when the squared cosine of their R exceeds 1 - 2^-bits.
    copy_memory : int
        V6: the number of earlier rounds whose updates are compared.
    moment_band : int
        V5: the mean square that an update implies for a lag of the target lies in [1 / band, band], and that
        of any other column below band.
    lag_spread : int
        V5: R and z state each autocovariance several times. This is the greatest difference between the
        statements, as a share of the variance.
    twin_alignment_bits : int
        V6: updates whose R are aligned to only so many bits are copies if they are also within
        `twin_distance`.
    twin_distance : int
        V6: the whitened distance between the coefficients of such updates.
    ring_distance : int
        V6: updates of one round whose coefficients agree within this whitened distance count once; 0 turns
        that off.
    outlier_factor : int
        V7: the largest whitened distance from the updates' robust centre, in multiples of the median
        distance.
    score_floor : int
        V8: the lowest median score. It is negative: an update may do a little harm.
    regret_limit : int
        V8: the largest *regret*, the share by which an update's hold-out error exceeds that of the median
        update.
    regret_scale : int
        The regret at which an update keeps a quarter of its weight.
    trace_cap : int
        The trace of an update's claimed precision counts up to so many times the median.
    sample_cap : int
        Its claimed number of samples counts up to so many times the median.
    model_root_bound : int
        Every root of the global model's autoregression has a smaller modulus; 1 allows none on the unit
        circle.
    drift_share : int
        The share of the updates with weight that must report a change of their data, for the round to declare
        a drift.
    misfit_limit : int, default 0
        Distance and low scores reject no update whose *misfit* is at most this: the global model's error on
        its rows, over the error that it states. V5 then measures `lag_spread` against the largest variance,
        and of updates within `ring_distance`, V6 keeps the one whose data is known longest. 0 turns all three
        off.
    step_memory : int, default 0
        The number of certified steps of which a network's model keeps samples, to tell whether an update
        brings something new. 0 keeps the gates and weights of version 6 of the rules.
    stated_cases : int, default 0
        The number of cases of an ordinary member, in a risk federation without secure aggregation and from
        version 9 of the rules on. 0 states none.
    """

    max_payload_bytes: Annotated[int, 1, 1 << 26]
    stale_rounds: Annotated[int, 0, MAX_STALE_ROUNDS]
    stale_discount: Annotated[int, 0, ONE]
    root_bound: _Factor
    noise_band: _Factor
    norm_bound: _Factor
    base_distance: _Distance
    copy_alignment_bits: Annotated[int, 1, 40]
    copy_memory: Annotated[int, 1, 1024]
    moment_band: _Factor
    lag_spread: _Limit
    twin_alignment_bits: int
    twin_distance: _Distance
    ring_distance: _Distance
    outlier_factor: _Factor
    score_floor: Annotated[int, -ONE, -1]
    regret_limit: _Limit
    regret_scale: _Limit
    trace_cap: _Factor
    sample_cap: _Factor
    model_root_bound: Annotated[int, ONE // 2, 1 << 40]
    drift_share: Annotated[int, 1, ONE]
    misfit_limit: _Distance = 0
    step_memory: Annotated[int, 0, 16] = 0
    stated_cases: Annotated[int, 0, 1 << 30] = 0

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        require_range("twin_alignment_bits", self.twin_alignment_bits, 1, self.copy_alignment_bits)

    def document(self) -> dict[str, Any]:
        """Write the limits as a JSON object.

        Returns
        -------
        dict
            A key for each field, but none for `misfit_limit`, `step_memory` or `stated_cases` while it is 0.
        """
        return omit_defaults(Record.document(self), _OMITTED_GATE_DEFAULTS)

    @classmethod
    def from_document(cls, document: object) -> Gates:
        """Read the limits from a JSON object.

        Parameters
        ----------
        document : dict
            What `document` has returned.

        Returns
        -------
        Gates
            The limits.

        Raises
        ------
        InvalidValueError
            The object is malformed.
        """
        # `completed` builds a record from its JSON, and takes the fields that the JSON lacks as keywords.
        return cls.completed(document, **restore_defaults(document, _OMITTED_GATE_DEFAULTS))
