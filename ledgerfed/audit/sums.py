"""What report, API and dashboard say of a federation that opens only sums, from its public documents."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass
from typing import Any, Final, Literal

from ledgerfed.consensus.newton.totals import is_totals
from ledgerfed.measures.privacy_loss import false_epsilon
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.manifest import Manifest, Reason
from ledgerfed.protocol.noise_budget import LIMITS, Budget, budget_of
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.replay import FederationState
from ledgerfed.replay.epochs import Epoch

VERIFIED: Final = (
    "Updates are hidden, and only their sum is opened. Verified means proved to be bounded: a member that "
    "poisons its update is limited by the bound, but neither noticed nor named."
)
VERIFIED_IN_A_PLAN: Final = (
    "Updates are hidden, and only their sum is opened. Verified means proved to be bounded: a false answer "
    "within the bounds passes, and shows at most as a large pull on a fit."
)
RELIABILITY: Final = (
    "Reputation means reliability. Being in a sum raises it, and an update that is withheld or refused "
    "lowers it. It says nothing about a member's data, and gives no weight in a sum."
)
NO_NOISE: Final = (
    "There is no differential privacy: sums and models are exact, and may reveal something about a single "
    "case or series."
)
GIVEN_UP: Final = (
    "The sum of such a batch may have been opened among the members. It entered no model, and its values "
    "enter no other sum."
)
ASKED_AGAIN: Final = (
    "The sum of such a batch may have been opened among the members. The same question is asked again, and "
    "the same rows give the same total."
)
NOT_PROVED: Final = (
    "bounds and sums are proved, secrecy is not: the holders may have pooled their shares, or opened a sum "
    "that no certified round has; how many cases stand behind an update, only its member knows"
)
UNREVIEWED: Final = "the way in which secure sums combine their cryptography has had no outside review"
FaultKind = Literal["false proof", "false share", "two rosters"]
_FAULTS: Final[dict[FaultKind, str]] = {
    "false proof": Reason.FALSE_PROOF.words,
    "false share": "signed a false share of the sum",
    "two rosters": "signed two rosters for one batch",
}


@dataclass(frozen=True, slots=True)
class ProvenFault:
    """A fault that the signature of member `node` in a round's evidence proves."""

    node: int
    fault: FaultKind

    @property
    def words(self) -> str:
        """The fault in words, to follow the member's name."""
        return _FAULTS[self.fault]


@dataclass(frozen=True, slots=True)
class SumSummary:
    """The sum that a certified `round` opened: of so many `numbers`, over the members on its `roster`.

    `holders` are the committee, and `signers` those of them that signed the roster. `cases` are declared,
    not proved; they are None under differential privacy and in the scheme `sum`, where they are secret.
    `of_units`: it gave the columns their
    shared units, and fitted no model.
    """

    round: int
    batch: int
    roster: tuple[int, ...]
    holders: tuple[int, ...]
    signers: tuple[int, ...]
    cases: int | None
    numbers: int
    of_units: bool
    faults: tuple[ProvenFault, ...]

    @property
    def words(self) -> str:
        """The sum in one line."""
        what = "shared units from the sum" if self.of_units else "sum"
        parts = [
            f"{what} of batch {self.batch}" + f" with {self.cases} declared cases" * bool(self.cases),
            f"roster signed by {len(self.signers)} of {len(self.holders)} holders",
            *(f"node {proven.node} {proven.words}" for proven in self.faults),
        ]
        return "; ".join(parts)


@dataclass(frozen=True, slots=True)
class GivenUp:
    """A `batch` whose `round` was aborted after the holders' receipts were anchored."""

    round: int
    batch: int


@dataclass(frozen=True, slots=True)
class SumFigures:
    """A federation's `sums` and the batches `given_up`, oldest first; `config` is the newest one.

    `begun` counts all batches whose receipts were anchored, so that their sums may have been opened.
    """

    config: FederationConfig
    sums: tuple[SumSummary, ...]
    given_up: tuple[GivenUp, ...]
    begun: int

    @classmethod
    def of(cls, config: FederationConfig, state: FederationState, sums: Iterable[SumSummary]) -> SumFigures:
        """Return these sums with what the ledger tells of the other batches."""
        given_up = tuple(GivenUp(number, state.batch_of(number)) for number in state.given_up)
        begun = state.batch_of(state.round) - (state.current.scored is None)
        return cls(config, tuple(sums), given_up, begun)

    @property
    def faults(self) -> list[tuple[int, ProvenFault]]:
        """The proven faults, each behind its round's number."""
        return [(one.round, proven) for one in self.sums for proven in one.faults]

    @property
    def promise(self) -> str:
        """Who could read an update, under the newest configuration."""
        holders, faults, least = len(self.config.committee), self.config.faults, self.config.min_updates
        members = f"at least {least}" if self.config.plan is None else f"all {least}"
        return (
            f"Others learn each sum and who is in it. Any {faults + 1} of the {holders} holders in "
            f"office can together read every update. A sum has {members} members, and any {faults} of "
            f"them can narrow it down to the other {least - faults}."
        )

    @property
    def budget(self) -> Budget | None:
        """The privacy budget; None without differential privacy."""
        return budget_of(self.config, self.begun)

    @property
    def spending(self) -> tuple[str, ...]:
        """Sentences on the budget that is spent, or that there is none."""
        noise = self.config.privacy.noise if self.config.privacy else None
        if noise is None or (budget := self.budget) is None:
            return (NO_NOISE,)
        if wrong := false_epsilon(noise):
            return (f"The stated privacy is false: {wrong}.", "Honest members send nothing.", *LIMITS)
        return (budget.promise, budget.spending, *LIMITS)

    def document(self) -> dict[str, Any]:
        """Return all of it as one JSON object."""
        return {
            "mode": SECURE_SUM,
            "sums": [*map(asdict, self.sums)],
            "given_up": [*map(asdict, self.given_up)],
            "differential_privacy": None if self.budget is None else asdict(self.budget),
            "notes": [verified_words(self.config), self.promise, RELIABILITY, *self.spending],
        }

    def lines(self) -> Iterator[str]:
        """Yield what the text report says besides the lines of the rounds."""
        then = "its values enter no other sum" if self.config.plan is None else "its question is asked again"
        for lost in self.given_up:
            yield f"batch {lost.batch} was given up in round {lost.round}; {then}"
        yield from (verified_words(self.config), self.promise, *self.spending)


def verified_words(config: FederationConfig | None) -> str:
    """Return what it means that a hidden update is verified."""
    return VERIFIED_IN_A_PLAN if config is not None and config.task_name == STATISTICS else VERIFIED


def given_up_words(config: FederationConfig | None) -> str:
    """Return what becomes of a batch that was given up."""
    return GIVEN_UP if config is None or config.plan is None else ASKED_AGAIN


def sum_summary(
    config: FederationConfig, epoch: Epoch, manifest: Manifest, evidence: RoundEvidence
) -> SumSummary | None:
    """Return the sum of a certified round; None if its updates were open. Any epoch's `config` serves."""
    sums, opened = manifest.sums, evidence.opened
    if sums is None or opened is None:
        return None
    faults = (
        *(ProvenFault(v.index, "false proof") for v in manifest.verdicts if v.reason is Reason.FALSE_PROOF),
        *(ProvenFault(part.index, "false share") for part in opened.false_parts),
        *(ProvenFault(vote.index, "two rosters") for vote in opened.double_votes),
    )
    return SumSummary(
        round=manifest.round,
        batch=sums.batch,
        roster=sums.roster,
        holders=epoch.committee,
        signers=tuple(vote.index for vote in opened.votes),
        cases=None if budget_of(config) or config.plan else sums.cases,
        numbers=len(opened.total),
        of_units=config.plan is None and is_totals(manifest),
        faults=faults,
    )
