"""The result of an audit, as values, as JSON and as text: steps, rounds, members, and what is not proved.

`audit.verify` replays an audit bundle, and returns an `AuditReport`. It answers two separate questions:

1. Is the history consistent? It has `passed` if no numbered step failed.
2. Is it the real one? Anybody can invent a consistent history, so that takes facts from outside the bundle.
   It is `trusted` if they confirm both its beginning (`pinned`) and its end.

Those facts are mostly values of the transcript: that of genesis, the checkpoint of the last certified round
(`audit.checkpoint`), or the very last. Members are numbered by their index in the contract's registry of
keys. Fractions are integers in Q16, where 65536 stands for 1.

The names of the summaries' fields are keys of `ledgerfed audit verify --json`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from ledgerfed.audit.charter import CharterSummary
from ledgerfed.audit.checkpoint import Checkpoint
from ledgerfed.audit.claims import Checked, Claim, claim_lines, claims_of, in_rounds, plug_in_note
from ledgerfed.audit.history import ChainHead
from ledgerfed.audit.message_findings import MessageFindings
from ledgerfed.audit.networks import NetworkFigures
from ledgerfed.audit.personal_data import PersonalData, personal_data
from ledgerfed.audit.risk_scores import RoundScores
from ledgerfed.audit.statements import StatementSummary
from ledgerfed.audit.task_words import words_of
from ledgerfed.audit.weights import CertifiedWeights
from ledgerfed.errors import VerificationError
from ledgerfed.limits import some_of
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record, plain
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Drift, Manifest, Reason
from ledgerfed.protocol.replay.words import Names, namer
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.results.lighter_updates import ON_NODES, lighter_updates
from ledgerfed.results.member_models import MemberModel, has_families
from ledgerfed.results.network.checks import (
    exempted_by_owner,
    gaps_in_checks,
    warning_document,
    warnings_of,
)
from ledgerfed.results.network.harm import HarmWarning
from ledgerfed.results.risk.defence_notes import by_index, notes_on
from ledgerfed.results.risk.figures import NO_DEVICE, NOISY, RiskFigures, modality_use
from ledgerfed.results.study import Study
from ledgerfed.results.sums import NOT_PROVED, UNREVIEWED, SumFigures, SumSummary
from ledgerfed.results.updates import UpdateRow

# The limits that `AuditReport.notes` can list.
BY_HASHES = (
    "blocks are proved by their hashes; whether the chain has these blocks, an explorer of the chain or a "
    "member's node tells (--rpc)"
)
BY_WORD = "in which blocks the events stand, and when, is what the exporter says: its chain does not prove it"
UNPROVEN = (
    "a change of owner, or an announcement that never came into force, may have been left out",
    "the archive was written by the software that it names, or by anybody else",
)
NOT_PINNED = (
    "consistent with itself only: no genesis transcript (or configuration hash and members) was given"
)
NOT_COMPLETE = (
    "whoever knows how the federation began can invent what followed, or leave out the end: give the hash of "
    "the newest block (--block, or --rpc with an endpoint of yours), or the transcript that the chain holds"
)
NOT_COMPLETE_WITHOUT_PROOFS = (
    "whoever knows how the federation began can invent what followed, or leave out the end: give the "
    "transcript that the contract holds (--transcript, or --rpc with an endpoint of yours); this bundle has "
    "no proofs, so the hash of a block says nothing of it"
)
UP_TO_CHECKPOINT = "the checkpoint does not show what followed round {}; ask the member that gave it"
FALLEN = "what a void certificate decided was not computed again: only who signed it was checked"

_SCORES_AS_GIVEN = "members' scores of each other's updates were taken as given"
_MODEL_HASH_CHARACTERS = 18
"""A round's line shows so much of its model's hash: "0x" and eight bytes."""


class Status(StrEnum):
    """The result of a step."""

    PASS = "PASS"
    FAIL = "FAIL"
    SKIPPED = "SKIPPED"


@dataclass(frozen=True, slots=True)
class StepResult(Record):
    """What one step of the audit gave.

    Attributes:
        number: the step's number in `audit.verify`.
        title: its name.
        status: whether it passed, failed or was skipped.
        found: what was confirmed, which value failed, or why it was skipped.
    """

    number: int
    title: str
    status: Status
    found: str


@dataclass(frozen=True, slots=True)
class RoundSummary(Record):
    """How one round ended and, if a quorum certified it, its results.

    Attributes:
        number: the round, from 1.
        epoch: the number of its epoch, a run of rounds with the same members and rules.
        phase: `certified` or `aborted`; `sealed` or `scored` while it is under way.
        admitted: the members whose updates passed all checks.
        rejected: member and reason of every other update that was due, also of one that never came.
        forced: the members that put their commitment on the chain themselves.
        fell: the manifests' hashes of the round's certificates that a dispute overturned.
        contestable_until: the last block in which its certificate can be disputed; None if it no longer can.
        model_hash: the hash of the model in force after the round.
        manifest_hash: the hash of its manifest, the certified outcome; None without a certificate.
        transcript: the transcript after its last event.
        drift: how many members reported that their data have changed; None where none can.
        stabilised: the Q16 factor by which a forecast model was damped so that it cannot diverge, or None.
        ended: the time of its last block, in seconds since 1970; None during the round.
        fit: the progress of a risk model's fit; None for another task.
        idle: it was aborted before any commitment was recorded, which is how versions 1 and 2 of the
            contract end a pause. That is no failure.
    """

    number: int
    epoch: int
    phase: str
    admitted: tuple[int, ...]
    rejected: tuple[tuple[int, str], ...]
    forced: tuple[int, ...]
    fell: tuple[bytes, ...]
    contestable_until: int | None
    model_hash: bytes
    manifest_hash: bytes | None
    transcript: bytes
    drift: Drift | None = None
    stabilised: int | None = None
    ended: int | None = None
    fit: Fit | None = None
    idle: bool = False

    def document(self) -> dict[str, Any]:
        """Return the JSON object of a round; only that of a risk model has the key `fit`."""
        document = dict(Record.document(self))
        document["rejected"] = [{"node": node, "reason": reason} for node, reason in self.rejected]
        if not self.fit:
            document.pop("fit", None)
        return document

    @property
    def findings(self) -> tuple[str, ...]:
        """Sentences on unusual results: drift, and a model that had to be stabilised."""
        return self.findings_on("forecasts")

    def findings_on(self, results: str) -> tuple[str, ...]:
        """Return the `findings` for a task whose model gives these `results`, such as "forecasts"."""
        sentences = []
        if (drift := self.drift) is not None and drift.flagged:
            sentence = f"{drift.flagged} of {drift.of} members say that their data behave differently now"
            if drift.declared:
                sentence += "; so older rows count less"
            sentences.append(sentence)
        if self.stabilised is not None:
            sentences.append(f"the model was damped, because its {results} would have grown without end")
        return tuple(sentences)


@dataclass(frozen=True, slots=True)
class DisputeSummary(Record):
    """A fault that the ledger records as proved, the members that it convicts, and the consequences.

    Attributes:
        block: the block with the proof.
        epoch: the epoch in which the proof was sent.
        round: the round of the fault.
        fault: its kind, in words.
        culprits: the members that were convicted of it.
        contested: the certificate of the round was overturned.
        aborted: the round was aborted, because too few committee members were left.
        proof: the hash of the proof.
        transcript: the transcript after the dispute.
        unconfirmed: no certificate follows, so no quorum has signed a transcript that includes the dispute.
            Whoever produces the chain's blocks could have invented it.
    """

    block: int
    epoch: int
    round: int
    fault: str
    culprits: tuple[int, ...]
    contested: bool
    aborted: bool
    proof: bytes
    transcript: bytes
    unconfirmed: bool = False

    def consequence(self, name: Callable[[int], str] = "node {}".format) -> str:
        """Return the consequences of the dispute in words; `name` gives a member's for its index."""
        who = ", ".join(map(name, self.culprits))
        removed = f"{who} {'is' if len(self.culprits) == 1 else 'are'} removed"
        if self.contested:
            removed += f", the certificate of round {self.round} is void"
        if self.aborted:
            removed += ", and the round aborts because too few of the committee are left"
        elif self.contested:
            removed += ", and the round is decided again"
        if self.unconfirmed:
            removed += " (unconfirmed: no quorum has signed this)"
        return removed


@dataclass(frozen=True, slots=True)
class EpochSummary(Record):
    """An epoch, a run of rounds with the same members, committee and rules.

    Attributes:
        number: the epoch, from 0.
        block: the block in which it began.
        rounds: the numbers of its rounds.
        members: how many members it has.
        committee: the members that score updates and sign outcomes.
        quorum: how many of them must sign.
        joined: the members that are new in it.
        left: those that left when it began.
        rekeyed: those that have a new key.
        config_hash: the hash of its configuration.
        change_hash: the hash of the change that opened it; None for the first epoch.
        seated_by_owner: its committee has other keys than the one before, and the owner announced that
            without a quorum's votes.
    """

    number: int
    block: int
    rounds: tuple[int, ...]
    members: int
    committee: tuple[int, ...]
    quorum: int
    joined: tuple[int, ...]
    left: tuple[int, ...]
    rekeyed: tuple[int, ...]
    config_hash: bytes
    change_hash: bytes | None
    seated_by_owner: bool = False

    @property
    def changes(self) -> str:
        """The epoch's changes of members, in words."""
        kinds = ((self.joined, "joined"), (self.left, "left"), (self.rekeyed, "has a new key"))
        clauses = [f"{change}: {_join_indices(indices)}" for indices, change in kinds if indices]
        return "; ".join(clauses) or "the same members"


@dataclass(frozen=True, slots=True)
class MemberSummary(Record):
    """A member's results in the certified rounds.

    Attributes:
        index: its place in the registry.
        address: the address of its last key.
        left: it is no member any more.
        took_part: in how many rounds its update was admitted.
        refused: in how many it was rejected.
        reputation: its last reputation as a trainer, in Q16.
        withheld: in how many rounds its committed update did not arrive in time.
    """

    index: int
    address: bytes
    left: bool
    took_part: int
    refused: int
    reputation: int
    withheld: int = 0


@dataclass(frozen=True, slots=True)
class AuditReport:
    """The result of one verification; `passed` and `verdict` give the answer.

    A verification runs numbered steps on a *bundle*, the archive of a federation's history. A field is None,
    empty or False unless the step in its brackets passed; "no failure" means that none of the steps failed.
    The transcript of that history is defined in `protocol.transcript`. Members are given by their indices.

    Attributes
    ----------
    digest : bytes or None
        The SHA-256 of the archive (step 1).
    federation : Federation or None
        The chain's id and the contract's address (step 1).
    steps : tuple of StepResult
        The result of each step.
    rounds : tuple of RoundSummary
        A summary of each round (step 6).
    disputes : tuple of DisputeSummary
        The faults that the ledger records as proved (step 6).
    epochs : tuple of EpochSummary
        The runs of rounds with the same members and rules (step 6).
    pinned : bool
        The auditor gave facts that identify the federation, so a step fails if it is another.
    complete : bool
        The history ends with the transcript or block that the auditor gave (step 12 or 13).
    config : FederationConfig or None
        The bundle's newest configuration (step 6).
    members : tuple of MemberSummary
        Each member's results (step 6).
    statements : tuple of StatementSummary
        What members have signed about their purpose and data, which nobody can prove (step 8).
    proved_by : ChainHead or None
        The block whose hash proves the end of the history (step 13).
    stamp : str or None
        When the archive existed, if a time stamp was checked.
    located : bool
        A chain that the auditor trusts has all the blocks with events (step 13).
    risk : RiskFigures or None
        The figures of a risk federation's last model (step 11, and all after 13).
    privacy : SumFigures or None
        The sums that secure aggregation opened (step 11, and all after 13).
    network : NetworkFigures or None
        What a federation of neural networks has trained (step 11).
    weights : CertifiedWeights or None
        That network's certified weights (no failure).
    scores : tuple of RoundScores
        For each round of a risk model with open updates, which scores follow from them (step 17).
    anchored : int or None
        The last round whose certificate was compared with its copy on a second chain (step 12).
    manifests : tuple of Manifest
        The outcome of each certified round (step 11).
    study : Study or None
        The results of a study with a fixed plan, such as one of statistics (no failure).
    charter : CharterSummary or None
        Who has agreed to a study of a consortium (step 19).
    genesis : bytes or None
        The first transcript (step 5).
    checkpoint : Checkpoint or None
        The two hashes that another member can confirm (step 6).
    confirmed : bool
        The auditor gave the same checkpoint (step 12).
    linked : bool
        The bundle of the federation that this one continues was compared (step 5).
    updates : tuple of UpdateRow
        The table of updates, a row for each member and certified round (no failure).
    lacking_rounds : tuple of int
        The later certified rounds that the bundle says it lacks (no failure).
    messages : MessageFindings or None
        What the messages show, where rounds carry those in place of updates (no failure).
    models : tuple of MemberModel
        The family that each member states, and its modalities, where open updates tell them (no failure).
    """

    digest: bytes | None
    federation: Federation | None
    steps: tuple[StepResult, ...]
    rounds: tuple[RoundSummary, ...]
    disputes: tuple[DisputeSummary, ...]
    epochs: tuple[EpochSummary, ...]
    pinned: bool
    complete: bool
    config: FederationConfig | None = None
    members: tuple[MemberSummary, ...] = ()
    statements: tuple[StatementSummary, ...] = ()
    proved_by: ChainHead | None = None
    stamp: str | None = None
    located: bool = False
    risk: RiskFigures | None = None
    privacy: SumFigures | None = None
    network: NetworkFigures | None = None
    weights: CertifiedWeights | None = None
    scores: tuple[RoundScores, ...] = ()
    anchored: int | None = None
    manifests: tuple[Manifest, ...] = field(default=(), repr=False)
    study: Study | None = field(default=None, repr=False)
    charter: CharterSummary | None = field(default=None, repr=False)
    genesis: bytes | None = None
    checkpoint: Checkpoint | None = None
    confirmed: bool = False
    linked: bool = False
    updates: tuple[UpdateRow, ...] = field(default=(), repr=False)
    lacking_rounds: tuple[int, ...] = ()
    messages: MessageFindings | None = None
    models: tuple[MemberModel, ...] = ()

    @property
    def passed(self) -> bool:
        """Whether no step failed; step 13 may be skipped, if there are no proofs and nobody needs them."""
        return self.failure is None

    @property
    def trusted(self) -> bool:
        """Whether every step passed, for the federation that the auditor named, up to its last event."""
        checkpoint = self._trusted_checkpoint
        ends_at_checkpoint = checkpoint is not None and not checkpoint.later
        return self.passed and self.pinned and (self.complete or ends_at_checkpoint)

    @property
    def _trusted_checkpoint(self) -> Checkpoint | None:
        """The checkpoint, if it is all that the auditor knows of the history's end."""
        return self.checkpoint if self.confirmed and not self.complete else None

    @property
    def failure(self) -> StepResult | None:
        """The first step that failed."""
        return next((step for step in self.steps if step.status is Status.FAIL), None)

    @property
    def claims(self) -> tuple[Claim, ...]:
        """What was proved, what is only signed and what nobody can check; nothing if a step failed."""
        if self.config is None or not self.passed:
            return ()
        checked = Checked(
            passed={step.number for step in self.steps if step.status is Status.PASS},
            pinned=self.pinned,
            complete=self.complete,
            located=self.located,
            scores=self.scores,
            anchored=self.anchored,
            stamp=self.stamp,
            confirmed=self._trusted_checkpoint,
            messages=self.messages,
        )
        return claims_of(self.config, checked)

    @property
    def personal_data(self) -> PersonalData | None:
        """Whether the bundle is personal data; None if its history could not be read."""
        return None if self.config is None else personal_data(self.config)

    @property
    def false_scorers(self) -> dict[int, list[int]]:
        """The rounds in which a committee member signed false scores, by its index."""
        rounds_of: dict[int, list[int]] = {}
        for round_scores in self.scores:
            for validator in set(round_scores.false):
                rounds_of.setdefault(validator, []).append(round_scores.round)
        return dict(sorted(rounds_of.items()))

    @property
    def on_scores(self) -> str:
        """What the verdict must add about scores; empty if there are none, or all follow from the updates."""
        if self.config is None or self.config.has_sums or self.config.task_name == CONSORTIUM:
            return ""
        if self.config.risk is None:  # validators score forecasts and networks on their private rows
            return _SCORES_AS_GIVEN
        clauses = []
        if false_scorers := self.false_scorers:
            moved = [round_scores.round for round_scores in self.scores if round_scores.moved]
            effect = f"a weight in {in_rounds(moved)}" if moved else "no weight"
            clauses.append(f"false scores of node {_join_indices(false_scorers)} changed {effect}")
        if unchecked := [round_scores.round for round_scores in self.scores if round_scores.only_signed]:
            clauses.append(f"scores in {in_rounds(unchecked)} could not be recomputed")
        return _join_clauses(clauses)

    def harm_warnings(self, name: Names = by_index) -> tuple[HarmWarning, ...]:
        """Return a warning for each member of a network whose updates raised the other members' loss.

        Parameters
        ----------
        name : callable, optional
            Gives a member's name for its index.

        Returns
        -------
        tuple of HarmWarning
            The warnings, each with the member's `index` and a `text`; none if a step failed.
        """
        return warnings_of(self.config, self.manifests, name) if self.config and self.passed else ()

    def gaps_in_checks(self, name: Names = by_index) -> list[str]:
        """Return sentences on where a network's check of harm may have missed something.

        They name, for example, warnings that have ended and members that were exempt from the check.

        Parameters
        ----------
        name : callable, optional
            Gives a member's name for its index.

        Returns
        -------
        list of str
            The sentences; none for another task than a network, or if a step failed.
        """
        if self.config is None or self.network is None or not self.passed:
            return []
        granted = self.network.exemptions
        ended = [exemption.in_words(name) for exemption in granted if exemption.last_epoch is not None]
        return [*gaps_in_checks(self.config, self.manifests, name, exempted_by_owner(granted)), *ended]

    def harm_lines(self, name: Names = by_index) -> list[str]:
        """Return the warnings of harm, and then the gaps in its check, as labelled sentences.

        Parameters
        ----------
        name : callable, optional
            Gives a member's name for its index.

        Returns
        -------
        list of str
            The sentences, each beginning with "Warning:" or "Caution:".
        """
        warnings = [f"Warning: {warning.text}." for warning in self.harm_warnings(name)]
        return warnings + [f"Caution: {gap}." for gap in self.gaps_in_checks(name)]

    @property
    def on_harm(self) -> str:
        """What the verdict must add about a network's harmful members; empty if there is no warning."""
        count = len(self.harm_warnings())
        if not count:
            return ""
        return f"{count} {'warning' if count == 1 else 'warnings'} of harmful updates"

    @property
    def on_lacking(self) -> str:
        """What the verdict must add about rounds and parts that are left out; empty if none is known."""
        of_parts = "" if self.messages is None else self.messages.on_lacking
        return _join_clauses([lacking_words(self.lacking_rounds), of_parts])

    @property
    def on_messages(self) -> str:
        """What the verdict must add about refusals, faulty messages and an unknown protocol; or empty."""
        if self.messages is None:
            return ""
        return _join_clauses([self.messages.on_findings, self.messages.on_protocol])

    @property
    def on_task(self) -> str:
        """What the verdict must add about a plug-in task; empty for a built-in one."""
        return plug_in_note(self.config)

    @property
    def notes(self) -> tuple[str, ...]:
        """Sentences on what the verdict does not prove."""
        limits = [] if self.pinned else [NOT_PINNED]
        if self._trusted_checkpoint is not None:
            limits.append(UP_TO_CHECKPOINT.format(self._trusted_checkpoint.round))
        elif self.passed and not self.complete:
            limits.append(NOT_COMPLETE_WITHOUT_PROOFS if self.proved_by is None else NOT_COMPLETE)
        limits += [
            f"the certificate of round {summary.number} can still be disputed until block {last_block}"
            for summary in self.rounds
            if (last_block := summary.contestable_until) is not None
        ]
        if any(summary.fell for summary in self.rounds):
            limits.append(FALLEN)
        if self.privacy is not None:
            limits += [NOT_PROVED, UNREVIEWED]
        if self.network is not None:
            limits += self.network.design.not_covered
        if not self.located:
            limits.append(BY_HASHES if self.proved_by else BY_WORD)
        return (*limits, *UNPROVEN)

    @property
    def verdict(self) -> str:
        """The result in one line: what was checked, whether it held, and what the reader has left to do.

        It begins with `VERIFIED: N rounds` or with `REJECTED at step`, on which programs may rely.
        """
        if (failed := self.failure) is not None:
            return f"REJECTED at step {failed.number} ({failed.title}): {failed.found}"
        return f"{self._describe_checks()} {self._describe_confirmation()}"

    @property
    def own_verdict(self) -> str:
        """The verdict for a member that has checked its own bundle against the chain it came from."""
        if not self.passed:
            return self.verdict
        return f"{self._describe_checks()} The history matches the chain as this site reads it."

    def _describe_checks(self) -> str:
        """Return the first two sentences of a passing verdict: rounds and reservations, then what held."""
        certified = sum(summary.phase == "certified" for summary in self.rounds)
        # Scores of forecasts and networks come from private rows, which limits every such audit. Those of a
        # risk model are recomputed, so a remark on them is a reservation about this history.
        has_private_scores = self.on_scores == _SCORES_AS_GIVEN
        clauses = [
            f"VERIFIED: {len(self.rounds)} rounds, {certified} certified",
            self.on_lacking,
            *unsigned_clauses(self),
            self.on_harm,
            self.on_messages,
            "" if has_private_scores else self.on_scores,
            self.on_task,
        ]
        if not certified:
            what_held = "The record is consistent, and has no result to recompute"
        else:
            what_held = "The signatures are valid, and recomputing the rounds gave the same results"
            if has_private_scores:
                what_held += f" ({self.on_scores})"
        return f"{_join_clauses(clauses)}. {what_held}."

    def _describe_confirmation(self) -> str:
        """Return the last sentence of a passing verdict: how to know that the history is not invented."""
        if (checkpoint := self._trusted_checkpoint) is not None:
            confirmed = f"Your checkpoint confirms the history up to round {checkpoint.round}"
            if checkpoint.later:
                confirmed += f", but not its {checkpoint.later_events}"
            return f"{confirmed}; ask the member that gave it what has happened since."
        if self.trusted:
            return (
                "The history matches your hashes; make sure that they did not come from the bundle's author."
            )
        request = "ledgerfed audit hashes"
        if self.checkpoint is not None and self.config is not None:
            request = self.checkpoint.request(self.config)
        return (
            f"To rule out an invented history, get two hashes from another member (`{request}`) and pass "
            "them to `audit verify` as --genesis and --checkpoint."
        )

    def require_passed(self) -> None:
        """Raise an error unless the audit has passed.

        Raises
        ------
        VerificationError
            A step failed; the message is the verdict.
        """
        if not self.passed:
            raise VerificationError(self.verdict)

    def document(self, name: Names = by_index) -> dict[str, Any]:
        """Return the report as one JSON object.

        Parameters
        ----------
        name : callable, optional
            Gives a member's name for its index, in warnings and cautions.

        Returns
        -------
        dict
            The verdict, steps, rounds, members and claims, and the results of the federation's task.
        """
        federation = self.federation
        document: dict[str, Any] = {
            "passed": self.passed,
            "trusted": self.trusted,
            "complete": self.complete,
            "lacking_rounds": [*self.lacking_rounds],
            "checkpoint": plain(self.checkpoint),
            "confirmed": self.confirmed,
            "proved_by": None if self.proved_by is None else to_hex(self.proved_by.hash),
            "verdict": self.verdict,
            "time_stamp": self.stamp,
            "digest": None if self.digest is None else "sha256:" + self.digest.hex(),
            "chain_id": None if federation is None else federation.chain_id,
            "contract": None if federation is None else to_hex(federation.contract),
            "steps": plain(self.steps),
            "rounds": plain(self.rounds),
            "disputes": plain(self.disputes),
            "epochs": plain(self.epochs),
            "members": plain(self.members),
            "statements": [statement.document() for statement in self.statements],
            "models": plain(self.models),
            "notes": list(self.notes),
            "claims": plain(self.claims),
            "lighter_updates": [*lighter_updates(self.manifests, by_index, ON_NODES)],
            "warnings": [
                warning_document(warning, name(warning.index)) for warning in self.harm_warnings(name)
            ],
            "cautions": self.gaps_in_checks(name),
            "scores": plain(self.scores),
            "personal_data": plain(self.personal_data),
        }
        # These keys are there only for the federations that have such a part.
        task = None if self.config is None else self.config.task
        parts = {"task": task, "risk": self.risk, "privacy": self.privacy, "network": self.network}
        document |= {key: part.document() for key, part in parts.items() if part is not None}
        if self.study is not None:
            document["study"] = self.study.results(namer(())).document()
        if self.messages is not None:
            document["messages"] = self.messages.document()
        if self.charter is not None:
            document["charter"] = self.charter.document()
        return document

    def lines(self, name: Names = by_index) -> Iterator[str]:
        """Yield the report as plain text, line by line.

        Parameters
        ----------
        name : callable, optional
            Gives a member's name for its index, in warnings, cautions and findings on messages.

        Returns
        -------
        iterator of str
            The steps, the history, the task's results, what is proved and what is not, and last the verdict.
        """
        # What each step found.
        width = max(len(step.title) for step in self.steps)
        for step in self.steps:
            yield f"{step.number:>2}  {step.status.value:<7}  {step.title:<{width}}  {step.found}"

        # The history.
        if self.charter is not None:
            yield from self.charter.lines(namer(()))
        sum_of_round = {opened.round: opened for opened in self.privacy.sums} if self.privacy else {}
        results = "results" if self.config is None else words_of(self.config).results
        for summary in self.rounds:
            yield _describe_round(summary, sum_of_round.get(summary.number), results)
        yield from lighter_updates(self.manifests, by_index, ON_NODES)
        for dispute in self.disputes:
            fault = f"dispute in block {dispute.block}: {dispute.fault} of round {dispute.round}"
            yield f"{fault}: {dispute.consequence()}"
        for epoch in self.epochs[1:]:
            committee = f"committee {_join_indices(epoch.committee)}, quorum {epoch.quorum}"
            yield f"epoch {epoch.number} from block {epoch.block}: {committee}; {epoch.changes}"
        for signed in self.statements:
            member, purpose = signed.statement.index, signed.statement.answers["purpose"]
            yield f"member {member} says and signs, bound by rounds {_join_indices(signed.rounds)}: {purpose}"
        for model in self.models:
            stated = f"; model family, by its own statement: {model.family_words}"
            line = f"{name(model.index)} has the modalities {model.modality_words}"
            yield line + stated if has_families(self.config) else line

        # The results of the federation's task.
        privacy_lines = [] if self.privacy is None else [*self.privacy.lines()]
        yield from privacy_lines
        if self.risk is not None:  # the notes on a model repeat what the test of its fit has found
            yield from (line for line in _describe_risk_model(self.risk) if line not in privacy_lines)
        if self.network is not None:
            yield from self.network.lines()
        if self.study is not None:
            yield from self.study.results(namer(())).lines()
            yield ""
        if self.messages is not None:
            yield from self.messages.lines(name)

        # What is proved and what is not, the warnings, and last the verdict.
        if self.stamp is not None:
            yield f"time stamp: {self.stamp}"
        for index, rounds in self.false_scorers.items():
            yield f"node {index} signed false scores in {in_rounds(rounds)}"
        yield from claim_lines(self.claims)
        if (personal := self.personal_data) is not None:
            yield personal.words
        yield from (f"note: {note}" for note in self.notes)
        yield from self.harm_lines(name)
        yield self.verdict


def lacking_words(rounds: tuple[int, ...]) -> str:
    """Return what the verdict says of a bundle that lacks these certified rounds; empty for none."""
    if not rounds:
        return ""
    noun = "round" if len(rounds) == 1 else "rounds"
    return f"INCOMPLETE: it lacks {len(rounds)} certified {noun}, from round {rounds[0]} on"


def unsigned_clauses(report: AuditReport, name: Names = by_index) -> Iterator[str]:
    """Yield what the verdict says of the convictions and committees that no quorum has signed."""
    if disputes := [dispute for dispute in report.disputes if dispute.unconfirmed]:
        culprits = sorted({culprit for dispute in disputes for culprit in dispute.culprits})
        clause = f"UNCONFIRMED: no quorum has signed the conviction of {some_of([*map(name, culprits)])}"
        for dispute in disputes:
            if dispute.contested:
                clause += f", or that the certificate of round {dispute.round} is overturned"
        yield clause
    committees = [
        f"epoch {epoch.number} ({some_of([*map(name, epoch.committee)])})"
        for epoch in report.epochs
        if epoch.seated_by_owner
    ]
    if committees:
        yield f"NO VOTE: the owner alone seated the committee of {' and of '.join(committees)}"


def _describe_round(summary: RoundSummary, opened: SumSummary | None, results: str) -> str:
    """Return a round's line; `opened` is its secure sum, and `results` what the task's model gives."""
    rejected = ", ".join(f"{node} {Reason(reason).label}" for node, reason in summary.rejected)
    phase = "idle pause" if summary.idle else summary.phase
    parts = [f"round {summary.number}: {phase}, model {to_hex(summary.model_hash)[:_MODEL_HASH_CHARACTERS]}"]
    if summary.manifest_hash is not None:
        parts.append(f"admitted {_join_indices(summary.admitted)}")
    if rejected:
        parts.append(f"not admitted {rejected}")
    if opened is not None:
        parts.append(opened.words)
    if (fit := summary.fit) is not None:
        parts += _describe_fit(fit, is_hidden=opened is not None)
    parts += summary.findings_on(results)
    if summary.forced:
        parts.append(f"forced {_join_indices(summary.forced)}")
    if summary.fell:
        noun = "certificate" if len(summary.fell) == 1 else "certificates"
        parts.append(f"{len(summary.fell)} {noun} fell before")
    return "; ".join(parts)


def _describe_fit(fit: Fit, *, is_hidden: bool) -> list[str]:
    """Return clauses on how far a risk model's fit has come.

    Under secure aggregation it counts the cases of all batches of patients so far, and none under noise.
    """
    counts = f"{fit.events} events in {fit.cases} cases"
    if fit.information is not None:
        return [f"the fit is done, with {counts}"]
    if not is_hidden:
        return [f"{counts}, converged" if fit.converged else counts]
    clauses = []
    if fit.cases:
        clauses.append(f"{counts} so far")
    if fit.converged:
        clauses.append("all planned batches are in")
    return clauses


def _describe_risk_model(figures: RiskFigures) -> Iterator[str]:
    """Yield lines on the last risk model: its kinds of data, the members' own validation, and its caveats."""
    last = figures.rounds[-1]
    for use in modality_use(figures.basis, last.summaries):
        weights = f", weights {use.encoding.weights}" if use.encoding.weights else ""
        lacking = f"; lacking at member {_join_indices(use.lacking)}" if use.lacking else ""
        yield f"modality {use.encoding.name!r}: encoder {use.encoding.encoder!r}{weights}{lacking}"
    if (validation := last.validation) is not None:
        gaining = sum(member.gains for member in validation.members)
        yield (
            f"as members report it for their personal models before round {last.number}, on their held-out "
            f"subjects: AUROC {validation.auroc_within_sites:.3f} within sites and {validation.auroc:.3f} "
            f"pooled, log loss {validation.log_loss:.3f} "
            f"against {validation.local_log_loss:.3f} of local models; "
            f"{gaining} of {len(validation.members)} members report a lower "
            "log loss, without a confidence interval"
        )
        if figures.caveat_on_time:
            yield figures.caveat_on_time
        if validation.weighted:
            yield (
                f"weighted for censoring: Brier score {validation.brier:.3f}, "
                f"concordance {validation.concordance:.3f}"
            )
        elif figures.basis.horizon:
            yield "these are not weighted for censoring, and leave out the censored cases"
    if figures.defences is not None:
        yield from notes_on(figures.defences)
    if figures.is_noisy:
        yield NOISY
    yield NO_DEVICE


def _join_clauses(clauses: Iterable[str]) -> str:
    """Join the clauses that are not empty with semicolons."""
    return "; ".join(clause for clause in clauses if clause)


def _join_indices(indices: Iterable[object]) -> str:
    return ", ".join(map(str, indices))
