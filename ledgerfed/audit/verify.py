"""Verifies an audit bundle offline, in numbered steps, and summarises what it holds.

An audit bundle is a zip archive of a federation's history: the events of its smart contract, and the
documents whose hashes those events hold. In each round, members commit to their updates and reveal them; a
committee of validators scores and aggregates them; and a quorum of it signs the outcome, which the contract
records as the round's certificate. The audit checks all of that again, without the chain and without any
member's data.

`STEPS` lists the steps that every bundle takes, and `audit.steps` has a function for each:

 1. The archive is whole, and each file has the digest that is listed for it.
 2. Each document is there, in its one canonical encoding.
 3. The contract runs a released code, under the bundle's configuration.
 4. The deployment registered the founding members and set the owner.
 5. The federation began with the model and the reputations of its configuration.
 6. The contract's state machine allows each event, and the rounds' documents have the recorded hashes.
 7. The scores that validators revealed are those that they had committed to.
 8. The updates that members revealed are those that they had committed to.
 9. Each commitment is signed by its member.
10. Each round starts from the model that the last certified round left.
11. Deciding each round again gives the same verdicts, model and reputations, bit for bit.
12. The transcript, a running hash over the contract's changes, ends with the expected value.
13. Block headers and Merkle proofs tie the events to the hash of the newest block.

Some federations take further steps:

14. Under secure aggregation, each hidden update has a valid proof of its bounds;
15. a quorum signed each roster, the list of the members in a sum;
16. and each total is the sum of what its roster had committed to.
17. For a risk model with open updates, the validators' scores follow from the updates.
18. Under differential privacy, the noise gives the stated epsilon.
19. In a consortium, every founding member of the study approved it.
20. Where rounds carry messages in place of updates, these follow the plan.

A step runs only if the steps that it needs have passed, and is otherwise skipped with the reason. A failed
step raises nothing: it is a line of the report. Nothing here reads a chain, a store or a clock.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import pairwise, takewhile
from pathlib import Path

from ledgerfed.audit import steps
from ledgerfed.audit.checkpoint import Checkpoint
from ledgerfed.audit.claims import CHARTER, EPSILON, MESSAGES, RISK_SCORES
from ledgerfed.audit.decisions import Progress
from ledgerfed.audit.networks import AdmittedUpdate, Design, NetworkFigures, admitted_updates
from ledgerfed.audit.replay import Replay
from ledgerfed.audit.report import (
    AuditReport,
    DisputeSummary,
    EpochSummary,
    MemberSummary,
    RoundSummary,
    Status,
    StepResult,
)
from ledgerfed.audit.steps import Case
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.consensus import scheme_of
from ledgerfed.consensus.newton.totals import basis_in_force
from ledgerfed.errors import InvalidValueError, NewerVersionError, UnprovableError, VerificationError
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest, Reason
from ledgerfed.protocol.replay.events import Certified
from ledgerfed.protocol.reputation import NEWCOMER
from ledgerfed.protocol.task import RISK
from ledgerfed.protocol.transition import Fault
from ledgerfed.results.conduct import is_refusal
from ledgerfed.results.member_models import MemberModel, member_models
from ledgerfed.results.network.checks import exemptions
from ledgerfed.results.network.members import member_figures
from ledgerfed.results.risk.defences import Defences
from ledgerfed.results.risk.figures import ROUNDS, RiskFigures, risk_round
from ledgerfed.results.statistics.outside_range import signed_statements
from ledgerfed.results.study import Study
from ledgerfed.results.sums import SumFigures, sum_summary
from ledgerfed.results.updates import UpdateRow, history_updates


@dataclass(frozen=True, slots=True)
class Step:
    """A numbered step of the verification.

    Attributes:
        number: as in the module's docstring and in the report.
        title: what the report calls it.
        needs: the numbers of the steps that must have passed, because it reads their results.
        check: raises if the bundle is wrong, and otherwise returns a phrase on what it has confirmed.
    """

    number: int
    title: str
    needs: tuple[int, ...]
    check: Callable[[Case], str]


STEPS = (
    Step(1, "archive and digests", (), steps.archive),
    Step(2, "canonical documents", (1,), steps.documents),
    Step(3, "contract and configuration", (2,), steps.contract),
    Step(4, "registry", (2,), steps.registry),
    Step(5, "genesis transcript", (3, 4), lambda case: _check_genesis(case)),
    Step(6, "rounds, disputes, epochs", (5,), steps.rounds),
    Step(7, "score commitments", (6,), steps.scores),
    Step(8, "openings and payloads", (7,), steps.openings),
    Step(9, "signatures", (6,), steps.signatures),
    Step(10, "chain of models", (6,), steps.models),
    Step(11, "replay of decisions", (7, 8, 9, 10), steps.decisions),
    Step(12, "final transcript", (6,), steps.final_transcript),
    Step(13, "places on the chain", (12,), steps.places),
)
STEPS_OF_SUMS = (
    Step(14, "proofs of bounds", (7, 8, 9, 10), steps.bounds),
    Step(15, "rosters and their quorums", (7, 8, 9, 10), steps.rosters),
    Step(16, "sums of hidden updates", (7, 8, 9, 10), steps.sums),
)
"""The further steps of a federation that hides its updates."""
STEP_OF_RISK = Step(RISK_SCORES, "scores of Newton steps", (11,), steps.risk_scores)
STEP_OF_NOISE = Step(EPSILON, "stated epsilon", (3,), steps.epsilon)
STEP_OF_STUDY = Step(CHARTER, "charter of the study", (6,), steps.charter)
STEP_OF_MESSAGES = Step(MESSAGES, "messages of the plan", (11,), steps.messages)
NO_TRUST = TrustInputs()
"""No facts from outside the bundle."""


def verify_bundle(
    path: str | Path,
    trust: TrustInputs = NO_TRUST,
    workers: int = 1,
    progress: Progress | None = None,
    *,
    weights_of: int | None = None,
    row_progress: Progress | None = None,
) -> AuditReport:
    """Verify the audit bundle at `path` from genesis to its last event, and report on every step.

    Parameters
    ----------
    path : str or pathlib.Path
        The bundle, as `ledgerfed audit export` writes it.
    trust : TrustInputs, optional
        Facts from outside, such as another member's hashes. Without them, the bundle can only be consistent
        with itself.
    workers : int, default 1
        How many processes may share the decisions of a long history. With more than one, the calling program
        must be safe to import, as always with `multiprocessing`.
    progress : callable, optional
        Gets how many rounds are replayed, and of how many.
    weights_of : int, optional
        The round whose weights the report of a network keeps; default: the last certified one.
    row_progress : callable, optional
        Gets how many rows of a table in a plan's messages are verified, and of how many.

    Returns
    -------
    AuditReport
        The report, also if a step failed; see its `passed`, `verdict` and `steps`.

    Raises
    ------
    NotFoundError
        There is no file.

    Examples
    --------
    >>> import ledgerfed as lf, pathlib, subprocess
    >>> outcomes, modalities = lf.load_liver(clinics=4, event_log=True)
    >>> patients = outcomes.merge(modalities["patients"])
    >>> table = lf.simulate_statistics(patients, member_col="clinic", workspace="liver").describe("age")
    >>> export = "ledgerfed audit export --dir liver/describe --output liver.zip"
    >>> ran = subprocess.run(export.split(), check=True, capture_output=True)
    >>> report = lf.verify_bundle(pathlib.Path("liver.zip"))
    >>> report.passed, report.trusted  # consistent in itself; `trust` would tie it to a known federation
    (True, False)
    """
    case = Case(Path(path), trust, workers, progress, weights_of, row_progress)
    results: list[StepResult] = []

    # Steps 1 to 13.
    for step in STEPS:
        results.append(_run_step(step, case, results))

    # Steps 14 to 20 depend on the configuration, which step 2 has decoded.
    if 2 in _passed_numbers(results):
        for step in _select_further_steps(case.config):
            results.append(_run_step(step, case, results))

    return _build_report(case, results)


def _select_further_steps(config: FederationConfig) -> list[Step]:
    """Return those of steps 14 to 20 that apply. No epoch changes the scheme or the privacy mode."""
    further: list[Step] = []
    if config.privacy is not None:  # secure aggregation
        further += STEPS_OF_SUMS  # 14 to 16
        if config.privacy.noise is not None:
            further.append(STEP_OF_NOISE)  # 18
    elif config.risk is not None:
        further.append(STEP_OF_RISK)  # 17
    if config.charter is not None:  # the hash of a study's signed proposal and approvals
        further.append(STEP_OF_STUDY)  # 19
    if config.message_plan is not None:
        further.append(STEP_OF_MESSAGES)  # 20
    return further


def _run_step(step: Step, case: Case, earlier: Sequence[StepResult]) -> StepResult:
    """Run a step unless one that it needs has not passed, and turn what it raises into its result."""
    for result in earlier:
        if result.number in step.needs and result.status is not Status.PASS:
            return StepResult(step.number, step.title, Status.SKIPPED, f"needs step {result.number}")
    try:
        confirmation = step.check(case)
    except UnprovableError as error:  # the bundle lacks evidence that it need not have
        return StepResult(step.number, step.title, Status.SKIPPED, str(error))
    except (VerificationError, InvalidValueError, NewerVersionError) as error:
        return StepResult(step.number, step.title, Status.FAIL, str(error))
    return StepResult(step.number, step.title, Status.PASS, confirmation)


def _passed_numbers(results: Sequence[StepResult]) -> set[int]:
    return {result.number for result in results if result.status is Status.PASS}


def _check_genesis(case: Case) -> str:
    """Run step 5. A federation may continue another one, whose bundle counts only if it verifies, too."""
    predecessor = case.trust.predecessor
    if predecessor is not None:
        report = verify_bundle(predecessor, workers=case.workers, progress=case.progress)
        if not report.passed:
            raise VerificationError(f"the predecessor's bundle {predecessor} does not hold: {report.verdict}")
    return steps.genesis(case)


def _build_report(case: Case, results: Sequence[StepResult]) -> AuditReport:
    """Collect what the steps have left in `case`. Each part is there only if the step behind it passed."""
    passed, trust = _passed_numbers(results), case.trust
    has_archive = 1 in passed
    has_rounds = 6 in passed
    has_decisions = 11 in passed
    has_block_proofs = 13 in passed
    # Risk figures and sums also rest on the further steps, which check their scores and proofs.
    has_figures = has_decisions and all(result.number in passed for result in results[len(STEPS) :])
    has_no_failure = all(result.status is not Status.FAIL for result in results)
    ends_as_trusted = (trust.final_transcript is not None and 12 in passed) or (
        trust.block_hash is not None and has_block_proofs
    )
    return AuditReport(
        digest=case.archive.digest if has_archive else None,
        federation=case.archive.federation if has_archive else None,
        steps=tuple(results),
        rounds=_summarize_rounds(case) if has_rounds else (),
        disputes=_summarize_disputes(case) if has_rounds else (),
        epochs=_summarize_epochs(case.replay) if has_rounds else (),
        pinned=trust.pins_origin,
        config=case.newest_config() if has_rounds else None,
        members=_summarize_members(case) if has_rounds else (),
        statements=case.statements if 8 in passed else (),
        complete=ends_as_trusted,
        proved_by=case.history.head if has_block_proofs else None,
        located=trust.blocks is not None and has_block_proofs,
        risk=_summarize_risk_model(case) if has_figures else None,
        privacy=_summarize_secure_sums(case) if has_figures else None,
        network=_summarize_network(case) if has_decisions else None,
        weights=case.weights if has_no_failure else None,
        study=_summarize_study(case) if has_no_failure else None,
        messages=case.messages if has_no_failure else None,
        scores=case.scores,
        anchored=case.anchored,
        charter=case.charter,
        genesis=case.genesis.transcript if 5 in passed else None,
        checkpoint=Checkpoint.of(case.history.events) if has_rounds else None,
        linked=trust.predecessor is not None and 5 in passed,
        confirmed=trust.checkpoint is not None and 12 in passed,
        manifests=_list_manifests(case) if has_decisions else (),
        updates=_list_updates(case) if has_no_failure else (),
        lacking_rounds=case.history.lacking_rounds if has_no_failure else (),
        models=_list_models(case) if has_no_failure else (),
    )


def _list_models(case: Case) -> tuple[MemberModel, ...]:
    """Return the model family and the modalities of each member whose updates tell them."""
    rounds = [(documents.manifest, documents.evidence) for _, _, documents in case.certified()]
    return tuple(member_models(case.config, reversed(rounds), case.history.blobs.get).values())


def _list_manifests(case: Case) -> tuple[Manifest, ...]:
    """Return the manifest of each certified round: its verdicts, reputations and the hash of its model."""
    return tuple(documents.manifest for _, _, documents in case.certified())


def _list_updates(case: Case) -> tuple[UpdateRow, ...]:
    """Return the table of updates, with a row for each member in each certified round."""
    by_round = {
        trace.number: (documents.manifest, documents.evidence) for _, trace, documents in case.certified()
    }
    return tuple(history_updates(case.config, case.replay.rounds, by_round, case.reputations()))


def _summarize_rounds(case: Case) -> tuple[RoundSummary, ...]:
    """Return a summary of each round; one that is not certified keeps the model of the round before."""
    summaries = []
    model_hash = case.genesis.model
    # Drift is members' word that their data have changed; only some schemes' open updates carry it.
    has_drift = scheme_of(case.config).has_drift and case.config.privacy is None
    # The round whose certificate the block after the bundle's last could still have challenged.
    contestable = case.replay.state.contestable(case.history.head.number + 1)
    for trace in case.replay.rounds:
        certificate = trace.ended if isinstance(trace.ended, Certified) else None
        manifest = None
        if certificate is not None:
            model_hash = certificate.model
            manifest = case.documents[trace.number].manifest
        verdicts = manifest.verdicts if manifest else ()
        is_contestable = contestable is not None and contestable.number == trace.number
        summaries.append(
            RoundSummary(
                number=trace.number,
                epoch=trace.epoch.number,
                phase=trace.phase.name.lower(),
                admitted=tuple(verdict.index for verdict in verdicts if verdict.admitted),
                rejected=tuple(
                    (verdict.index, verdict.reason.value) for verdict in verdicts if verdict.is_left_out
                ),
                forced=tuple(event.index for event in trace.forced),
                fell=tuple(event.manifest for event in trace.fell),
                contestable_until=case.replay.state.end if is_contestable else None,
                model_hash=model_hash,
                manifest_hash=certificate.manifest if certificate else None,
                transcript=trace.closed_at,
                drift=manifest.drift if manifest and has_drift else None,
                stabilised=manifest.stabilised if manifest else None,
                ended=None if trace.ended is None else trace.ended.at.timestamp,
                fit=manifest.fit if manifest else None,
                idle=trace.idle,
            )
        )
    return tuple(summaries)


def _summarize_members(case: Case) -> tuple[MemberSummary, ...]:
    """Return each member's results, by its index in the contract's registry of keys."""
    manifests = _list_manifests(case)
    reasons_of: dict[int, list[Reason]] = defaultdict(list)
    for manifest in manifests:
        for verdict in manifest.verdicts:
            reasons_of[verdict.index].append(verdict.reason)
    last_reputations = dict(enumerate(manifests[-1].reputations if manifests else case.reputations()))
    epochs = case.replay.state.epochs
    summaries = []
    for index, address in enumerate(epochs[-1].members):
        # A member keeps its index when it changes its key; once it has left, the index holds VACANT.
        keys = [epoch.members[index] for epoch in epochs if index < len(epoch.members)]
        reasons = reasons_of[index]
        summaries.append(
            MemberSummary(
                index=index,
                address=next(key for key in reversed(keys) if key != VACANT),
                left=address == VACANT,
                took_part=reasons.count(Reason.ADMITTED),
                refused=sum(map(is_refusal, reasons)),
                # A member that joined after the last certified round has earned none yet.
                reputation=last_reputations.get(index, NEWCOMER).trainer.value,
                withheld=reasons.count(Reason.WITHHELD),
            )
        )
    return tuple(summaries)


def _summarize_disputes(case: Case) -> tuple[DisputeSummary, ...]:
    """Return the summary of each conviction on the ledger."""
    # An event holds only the hash of its proof. A quorum vouches for it with the next certificate, whose
    # transcript includes the event, even if that certificate is overturned in its turn.
    unsigned = set(takewhile(lambda event: not isinstance(event, Certified), reversed(case.history.events)))
    summaries = []
    for dispute in case.replay.state.disputes:
        event = dispute.event
        summaries.append(
            DisputeSummary(
                block=event.at.block_number,
                epoch=dispute.epoch.number,
                round=event.round,
                fault=Fault(event.fault).name.lower().replace("_", " "),
                culprits=tuple(sorted(dispute.culprits)),
                contested=event.contested,
                aborted=dispute.aborted,
                proof=event.proof,
                transcript=event.transcript,
                unconfirmed=event in unsigned,
            )
        )
    return tuple(summaries)


def _summarize_epochs(replay: Replay) -> tuple[EpochSummary, ...]:
    """Return each epoch, a run of rounds with the same members and rules, with what it changed."""
    epochs = replay.state.epochs
    summaries = []
    # The first epoch is compared with itself, so that its founders do not count as having joined.
    for before, epoch in pairwise((epochs[0], *epochs)):
        keys = zip(before.members, epoch.members, strict=False)
        changed = [index for index, (old_key, new_key) in enumerate(keys) if old_key != new_key]
        summaries.append(
            EpochSummary(
                number=epoch.number,
                block=epoch.block,
                rounds=tuple(trace.number for trace in replay.rounds if trace.epoch.number == epoch.number),
                members=sum(member != VACANT for member in epoch.members),
                committee=epoch.committee,
                quorum=epoch.quorum,
                joined=tuple(range(len(before.members), len(epoch.members))),
                left=tuple(index for index in changed if epoch.members[index] == VACANT),
                rekeyed=tuple(index for index in changed if epoch.members[index] != VACANT),
                config_hash=epoch.config_hash,
                change_hash=None if epoch.change is None else epoch.change.hash(),
                # Keys are compared, since a new key gives a seat to somebody else, too.
                seated_by_owner=not epoch.signers and epoch.holders != before.holders,
            )
        )
    return tuple(summaries)


def _summarize_risk_model(case: Case) -> RiskFigures | None:
    """Return the last risk model's figures, from its newest `ROUNDS` rounds; None if there is none."""
    fitted = [documents for _, _, documents in case.certified() if documents.manifest.fit][-ROUNDS:]
    if not fitted or case.config.task_name != RISK:
        return None
    read_blob = case.history.blobs.__getitem__
    rounds = [risk_round(documents.manifest, documents.evidence, read_blob) for documents in fitted]
    last = fitted[-1]
    # The basis describes the model's columns; the defences say which safeguards have changed the result.
    basis = basis_in_force(case.config, last.manifest)
    defences = Defences.published(case.config, basis, last.manifest, last.model, read_blob)
    return RiskFigures.after(defences, rounds)


def _summarize_secure_sums(case: Case) -> SumFigures | None:
    """Return the sums that secure aggregation has opened; None if the federation's updates are open."""
    if case.config.privacy is None:
        return None
    sums = (
        sum_summary(config, trace.epoch, documents.manifest, documents.evidence)
        for config, trace, documents in case.certified()
    )
    return SumFigures.of(case.newest_config(), case.replay.state, filter(None, sums))


def _summarize_study(case: Case) -> Study | None:
    """Return how far a study with a fixed plan has come, as one of statistics; None if there is no plan."""
    if case.config.plan is None:
        return None
    statements = signed_statements(case.charter.charter, case.charter.later) if case.charter else frozenset()
    return Study(case.newest_config(), case.last_model(), range_statements=statements)


def _summarize_network(case: Case) -> NetworkFigures | None:
    """Return a neural network's design, last model and admitted updates; None for another kind of model."""
    if case.config.network is None:
        return None
    model = case.base
    updates: list[AdmittedUpdate] = []
    for config, _, documents in case.certified():
        model = documents.model
        updates += admitted_updates(config, documents, case.history.blobs, case.archive.shards.size)
    epochs = case.replay.state.epochs
    # The bundle may lack the configuration of an epoch that certified no round.
    configured = [
        (epoch, case.configs[epoch.config_hash]) for epoch in epochs if epoch.config_hash in case.configs
    ]
    configs = tuple(config for _, config in configured)
    members = member_figures(epochs, case.configs, _list_manifests(case))
    return NetworkFigures(Design(configs), model, tuple(updates), tuple(members), exemptions(configured))
