"""What report, API and dashboard say of a federation under secure aggregation, from its public documents.

There, a round opens only the sum of the updates. Each member proves that its hidden update is bounded, and
deals Shamir shares of it to the holders, who confirm them by receipts. A quorum signs the roster, and the
holders' added shares then open the total (`consensus.summed_round`). Each sum is numbered as a batch, and
members are given by their index in the contract's registry.

What a sum shows depends on how it is used, so several sentences here come in three forms:

- by default, each batch has other patients or another span of time;
- a plan (`results.study`), such as one of statistics, asks fixed questions of the same rows;
- a fit by descent (`results.risk.descent_progress`) sums slightly noisy gradients of the same patients again
  and again, and once tests whether each member's direction points against the others'.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass
from typing import Any, Final, Literal

from ledgerfed.consensus.newton.totals import is_totals
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.manifest import Manifest, Reason
from ledgerfed.protocol.noise_budget import LIMITS, Budget, budget_of
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.small_federation import caveats
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.results.risk.descent_progress import FitProgress, agreement_of
from ledgerfed.results.risk.privacy_loss import false_epsilon

VERIFIED: Final = (
    "Updates are hidden, and only their sum is opened. Verified means proved to be bounded: a member that "
    "poisons its update is limited by the bound, but neither noticed nor named."
)
VERIFIED_IN_A_PLAN: Final = (
    "Updates are hidden, and only their sum is opened. Verified means proved to be bounded: a false answer "
    "within the bounds passes, and shows at most as a large pull on a fit."
)
VERIFIED_IN_DESCENT: Final = (
    "Updates are hidden, and only their sum is opened. Verified means proved to be bounded, and tested once "
    "a fit: a member whose direction points against the others' is named. An update that is made to pass "
    "the test is limited by the bound, but neither noticed nor named."
)
REPUTATION_IN_DESCENT: Final = (
    "Being in a sum raises reputation. A rejection lowers it, also one by the test of directions, and "
    "updates that do not arrive in time can. It gives no weight in a sum."
)
RELIABILITY: Final = (
    "Reputation means reliability. Being in a sum raises it. A rejection lowers it, and updates that do not "
    "arrive in time can. It says nothing about a member's data, and gives no weight in a sum."
)
REPUTATION_OF_MESSAGES: Final = (
    "Reputation means reliability. A certified message raises it, also a refusal or a false one. It says "
    "nothing about a member's data, and gives no weight."
)
NO_NOISE: Final = (
    "There is no differential privacy: sums and models are exact, and may reveal something about a single "
    "case or series."
)
LITTLE_NOISE: Final = (
    "There is no differential privacy: gradients have only a little noise, the same subjects "
    "enter every sum of a fit, and sums and models may reveal something about a single one."
)
GIVEN_UP_IN_DESCENT: Final = (
    "Such a sum may have been opened among the members. It entered no model. It is asked for again, and the "
    "members answer from the same cases with new noise, a limited number of times."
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
UNREVIEWED: Final = "the cryptographic composition of secure aggregation has had no outside review"
FaultKind = Literal["false proof", "false share", "two rosters"]
_FAULTS: Final[dict[FaultKind, str]] = {
    "false proof": Reason.FALSE_PROOF.words,
    "false share": "signed a false share of the sum",
    "two rosters": "signed two rosters for one batch",
}


@dataclass(frozen=True, slots=True)
class ProvenFault:
    """A fault that a member's own signature proves, among the signed messages of a round.

    Attributes:
        node: the member.
        fault: its kind: a false proof of its update's bounds, a false share of the sum, or votes for two
            different rosters.
    """

    node: int
    fault: FaultKind

    @property
    def words(self) -> str:
        """The fault in words, to follow the member's name."""
        return _FAULTS[self.fault]


@dataclass(frozen=True, slots=True)
class SumSummary:
    """The sum that a certified round opened.

    Attributes:
        round: the round's number.
        batch: the sum's number, from 1.
        roster: the members whose updates are in it.
        holders: the committee.
        signers: those of the holders that signed the roster.
        cases: how many cases the members have declared, without proof. None where that is secret: under
            differential privacy, and in a fixed plan such as one of statistics.
        numbers: the length of the summed vector.
        of_units: it gave the features their shared centre and scale, and fitted no model.
        faults: those that the round's signed messages prove.
        descent: its place in a fit by descent; None in any other fit.
        agreement: in the round in which such a fit tests the members, how far each has proved that its
            gradient goes with the others', in the roster's order.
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
    descent: FitProgress | None = None
    agreement: tuple[float, ...] = ()

    @property
    def keeps_model(self) -> bool:
        """Whether the round has left the model as it was."""
        return self.of_units or (self.descent is not None and not self.descent.is_done)

    @property
    def words(self) -> str:
        """The sum in one line."""
        what = "standardisation from the sum" if self.of_units else "sum"
        cases = f" with {self.cases} declared cases" if self.cases else ""
        parts = [] if self.descent is None else [self.descent.words]
        parts.append(f"{what} of batch {self.batch}{cases}")
        parts.append(f"roster signed by {len(self.signers)} of {len(self.holders)} holders")
        parts += [f"node {proven.node} {proven.words}" for proven in self.faults]
        return "; ".join(parts)


@dataclass(frozen=True, slots=True)
class GivenUp:
    """A sum that no certified round has, although the members may have opened it.

    Attributes:
        round: the round, which was aborted after the holders' receipts were committed to on the chain.
        batch: the sum's number.
    """

    round: int
    batch: int


@dataclass(frozen=True, slots=True)
class SumFigures:
    """All sums of a federation, and sentences on what they disclose.

    Attributes:
        config: the newest configuration.
        sums: the certified sums, oldest first.
        given_up: the others, oldest first.
        begun: the number of all batches whose receipts reached the chain, so that they may have been opened.
    """

    config: FederationConfig
    sums: tuple[SumSummary, ...]
    given_up: tuple[GivenUp, ...]
    begun: int

    @classmethod
    def of(cls, config: FederationConfig, state: FederationState, sums: Iterable[SumSummary]) -> SumFigures:
        """Return these sums with what the contract's last `state` tells of the other batches."""
        given_up = tuple(GivenUp(number, state.batch_of(number)) for number in state.given_up)
        begun = state.batch_of(state.round)
        if state.current.scored is None:  # the round under way has no receipts on the chain yet
            begun -= 1
        return cls(config, tuple(sums), given_up, begun)

    @property
    def faults(self) -> list[tuple[int, ProvenFault]]:
        """The proven faults, each behind its round's number."""
        return [(summary.round, proven) for summary in self.sums for proven in summary.faults]

    @property
    def fits(self) -> list[FitProgress]:
        """Each fit by descent, as the last of its sums here has left it."""
        last_by_fit = {summary.descent.fit: summary.descent for summary in self.sums if summary.descent}
        return list(last_by_fit.values())

    @property
    def promise(self) -> str:
        """Who could read an update, under the newest configuration."""
        holders, least = len(self.config.committee), self.config.min_updates
        faults = self.config.faults  # how many Byzantine holders the protocol tolerates
        if weaknesses := caveats(self.config):  # of a committee of two or three, which tolerates none
            return f"Others learn each sum, which only all {holders} holders can open. But {weaknesses[-1]}."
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
            return (LITTLE_NOISE if self.config.has_descent else NO_NOISE,)
        if objection := false_epsilon(noise):  # the noise is too small for the stated epsilon
            return (f"The stated privacy is false: {objection}.", "Honest members send nothing.", *LIMITS)
        return (budget.promise, budget.spending, *LIMITS)

    def document(self) -> dict[str, Any]:
        """Return all of it as one JSON object."""
        return {
            "mode": SECURE_SUM,
            "sums": [*map(asdict, self.sums)],
            "given_up": [*map(asdict, self.given_up)],
            "differential_privacy": None if self.budget is None else asdict(self.budget),
            "notes": [
                verified_words(self.config),
                self.promise,
                reputation_words(self.config),
                *self.spending,
            ],
        }

    def lines(self) -> Iterator[str]:
        """Yield what the text report says besides the lines of the rounds."""
        is_repeated = self.config.plan is not None or self.config.has_descent
        then = "its question is asked again" if is_repeated else "its values enter no other sum"
        for lost in self.given_up:
            yield f"batch {lost.batch} was given up in round {lost.round}; {then}"
        for fit in self.fits:
            yield from fit.findings(lambda node: f"member {node}")
        yield from (verified_words(self.config), self.promise, *self.spending)


def verified_words(config: FederationConfig | None) -> str:
    """Return what it means that a hidden update is verified."""
    if config is not None and config.has_descent:
        return VERIFIED_IN_DESCENT
    if config is not None and config.task_name == STATISTICS:
        return VERIFIED_IN_A_PLAN
    return VERIFIED


def reputation_words(config: FederationConfig | None) -> str:
    """Return what reputation means where updates are summed, or are messages."""
    if config is not None and config.message_plan is not None:
        return REPUTATION_OF_MESSAGES
    if config is not None and config.has_descent:
        return REPUTATION_IN_DESCENT
    return RELIABILITY


def given_up_words(config: FederationConfig | None) -> str:
    """Return what becomes of a batch that was given up."""
    if config is not None and config.has_descent:
        return GIVEN_UP_IN_DESCENT
    if config is not None and config.plan is not None:
        return ASKED_AGAIN
    return GIVEN_UP


def sum_summary(
    config: FederationConfig, epoch: Epoch, manifest: Manifest, evidence: RoundEvidence
) -> SumSummary | None:
    """Return the sum of a certified round; None if its updates were open.

    Args:
        config: the configuration of any epoch, since none changes the privacy mode.
        epoch: the members and the committee in that round.
        manifest: the round's certified outcome, with a verdict on each member.
        evidence: the signed messages from which it was decided, with the opened total.
    """
    sums, opened = manifest.sums, evidence.opened
    if sums is None or opened is None:
        return None
    faults = [
        ProvenFault(verdict.index, "false proof")
        for verdict in manifest.verdicts
        if verdict.reason is Reason.FALSE_PROOF
    ]
    faults += [ProvenFault(part.index, "false share") for part in opened.false_parts]
    faults += [ProvenFault(vote.index, "two rosters") for vote in opened.double_votes]
    return SumSummary(
        round=manifest.round,
        batch=sums.batch,
        roster=sums.roster,
        holders=epoch.committee,
        signers=tuple(vote.index for vote in opened.votes),
        cases=None if budget_of(config) or config.plan else sums.cases,
        numbers=len(opened.total),
        of_units=config.plan is None and is_totals(manifest),
        faults=tuple(faults),
        descent=FitProgress.of(config, manifest),
        agreement=tuple(level for level in map(agreement_of, manifest.verdicts) if level is not None),
    )
