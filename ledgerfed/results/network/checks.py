"""Says how far the members that train a neural network are checked for harm.

Commands, the dashboard and the audit report take three things from here: by which loss validators score
updates, who is exempted from the check, and who is warned of (`harm` finds the patterns). The input is the
configuration, and the manifests of certified rounds, oldest first. `name` returns what a sentence calls a
member, by its index in the registry.

Rules:
- warnings are given from version 10 of the protocol's rules. The verdicts of earlier versions can follow a
  large member with wrong labels, and would then name the honest ones;
- a node's log and its server read the newest WATCHED_ROUNDS. Commands and an audit read all rounds;
- wrong labels do little harm to a model that has converged, so a warning that has ended stays as a caution.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from ledgerfed.consensus.vector.harm import HARM, HARMFUL
from ledgerfed.limits import some_of
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest, Reason, Verdict
from ledgerfed.protocol.network.basis import PLAIN, Training
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.replay.words import Names
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import rules_of
from ledgerfed.results.network.harm import (
    PLAIN_LOSS,
    RECENT,
    HarmWarning,
    doubt_notes,
    harm_warnings,
)

WATCHED_ROUNDS: Final = 60
"""Enough for a dozen updates of a member that is drawn to train in every fifth round."""
_BY_OWNER: Final = "by the owner without a vote"


@dataclass(frozen=True, slots=True, kw_only=True)
class Exemption:
    """A member's exemption from the check of harm: the configuration names it as trusted to be unlike.

    The committee's quorum begins a new epoch by a vote, or the federation's owner does alone.

    Attributes:
        node: the member's registry index.
        first_epoch: the epoch that granted the exemption.
        last_epoch: the last one in which it held; None while it holds.
        by_owner: whether the owner granted it without a vote. Never so in epoch 0, to whose exemptions the
            members agree by joining.
    """

    node: int
    first_epoch: int
    last_epoch: int | None = None
    by_owner: bool = False

    def in_words(self, name: Names) -> str:
        """Return who was exempted, when and by whom."""
        who = _BY_OWNER if self.by_owner else "by the members"
        end = "" if self.last_epoch is None else f", until the end of epoch {self.last_epoch}"
        return f"{name(self.node)} was exempted from the check of harm in epoch {self.first_epoch} {who}{end}"


def exemptions(epochs: Sequence[tuple[Epoch, FederationConfig]]) -> tuple[Exemption, ...]:
    """Return the exemptions in these epochs, which come oldest first: the ended ones, then the others."""
    ended: list[Exemption] = []
    in_force: dict[int, Exemption] = {}
    for epoch, config in epochs:
        exempt_members = _training_of(config).exempt
        for index in sorted(in_force.keys() - exempt_members):
            exemption = in_force.pop(index)
            ended.append(replace(exemption, last_epoch=epoch.number - 1))
        by_owner = epoch.number > 0 and not epoch.signers  # a vote leaves the quorum as the epoch's signers
        for index in exempt_members:
            in_force.setdefault(index, Exemption(node=index, first_epoch=epoch.number, by_owner=by_owner))
    return (*ended, *in_force.values())


def exempted_by_owner(granted: Sequence[Exemption]) -> list[int]:
    """Return the members that are exempt now, without a vote."""
    return [exemption.node for exemption in granted if exemption.by_owner and exemption.last_epoch is None]


def warns_of_harm(config: FederationConfig) -> bool:
    """Return whether a federation trains a network, under rules whose verdicts are fit for warnings."""
    return config.network is not None and rules_of(config).warns_of_harm


def warnings_of(
    config: FederationConfig, manifests: Sequence[Manifest], name: Names
) -> tuple[HarmWarning, ...]:
    """Return the warnings of harm after these certified rounds, if the federation's rules give any."""
    return harm_warnings(manifests, name) if warns_of_harm(config) else ()


def ended_warnings(config: FederationConfig, manifests: Sequence[Manifest], name: Names) -> Iterator[str]:
    """Yield a sentence on each member that was warned of in these rounds, and is not any more."""
    # Replay what a node would have warned of. Each look is a pass over the watched rounds, so it looks only
    # twice in as many rounds as count as recent.
    stride = RECENT // 2
    past_warnings: dict[int, list[HarmWarning]] = {}
    for end in range(stride, len(manifests), stride):
        watched = manifests[max(0, end - WATCHED_ROUNDS) : end]
        for warning in warnings_of(config, watched, name):
            past_warnings.setdefault(warning.index, []).append(warning)

    still_warned_of = {warning.index for warning in warnings_of(config, manifests, name)}
    for index in sorted(past_warnings.keys() - still_warned_of):
        warnings = past_warnings[index]
        first_round, last_round = warnings[0].rounds[0], warnings[-1].rounds[-1]
        peak_harm = max(warning.harm for warning in warnings)
        yield (
            f"{name(index)} was warned of for updates between rounds {first_round} and "
            f"{last_round}, with a harm of up to {peak_harm:.1%}. "
            "The warning has ended, which does not show that the cause was mended; ask that member"
        )


def warning_document(warning: HarmWarning, member: str | None) -> dict[str, Any]:
    """Return a warning as a JSON object; `member` is the name of whom it concerns, if that is known."""
    return {
        "node": warning.index,
        "member": member,
        "harm": warning.harm,
        "rounds": [*warning.rounds],
        "text": warning.text,
    }


def scoring_loss_in_words(config: FederationConfig) -> str:
    """Return by which loss validators score updates; empty where members have no such choice.

    The refitted loss is the plain one after an offset for each output is fitted to the validator's rows.
    """
    if not _can_choose_loss(config):
        return ""
    if _training_of(config).scoring_loss == PLAIN:
        return "the plain loss"
    return "the refitted loss, which tells wrong labels from another event rate"


def setting_lines(config: FederationConfig) -> tuple[str, ...]:
    """Return sentences on the validators' loss and on the names of the classes, as far as they are set."""
    lines = []
    if loss := scoring_loss_in_words(config):
        lines.append(f"The committee scores by {loss}.")
    if config.network is not None and config.network.classes is not None:
        lines.append(f"The classes, in their order: {some_of(config.network.classes)}.")
    return tuple(lines)


def harm_in_words(verdict: Verdict) -> str | None:
    """Return the verdict on a harmful member, to follow its name; None if its harm does not explain it.

    The verdict's measure HARM is the running mean of the member's harm, in which ONE stands for 1. HARMFUL is
    1 from when that mean exceeds a limit until it is down to 0.
    """
    measures = dict(verdict.measures)
    is_rejected_for_another_reason = not verdict.admitted and verdict.reason is not Reason.LOW_SCORE
    if not measures.get(HARMFUL) or is_rejected_for_another_reason:
        return None
    mean = f"the running mean of its harm is {measures[HARM] / ONE:.1%}"
    if verdict.admitted:
        return f"was admitted although its recent updates raised the others' loss: {mean}"
    return f"raised the others' loss with its recent updates; {mean}, and must fall to 0"


def gaps_in_checks(
    config: FederationConfig, manifests: Sequence[Manifest], name: Names, by_owner: Collection[int] = ()
) -> Iterator[str]:
    """Yield each reason for caution that is no present warning.

    These are ended warnings, weak signs of harm, members that escape the check, and scores by the plain loss.
    `by_owner` are the members that the owner has exempted without a vote.
    """
    if config.network is None:
        return
    training = _training_of(config)
    yield from ended_warnings(config, manifests, name)
    if _can_choose_loss(config):
        yield from doubt_notes(manifests, name)
    if rules_of(config).spares_major_sites:  # only version 9 of the protocol's rules does
        for index, share in _find_major_members(manifests[-WATCHED_ROUNDS:]).items():
            yield (
                f"{name(index)} has {share:.0%} of the examples. Under rules {config.least_rules}, a member "
                "with over a third was not checked for wrong labels, and honest members may be rejected in "
                "its place. Test the model on data that you trust; a new study checks every member"
            )
    for index in training.exempt:
        who = f" {_BY_OWNER}" if index in by_owner else ""
        yield f"{name(index)} is exempted by name{who}, so its updates can count even if its labels are wrong"
    if _can_choose_loss(config) and training.scoring_loss == PLAIN:
        yield PLAIN_LOSS


def _training_of(config: FederationConfig) -> Training:
    """Return the agreed settings of the training, or their defaults."""
    return config.training or Training()


def _can_choose_loss(config: FederationConfig) -> bool:
    """Return whether members can choose the validators' loss: not with a plug-in, nor in distillation."""
    distils = config.network is not None and config.network.public is not None  # on a public data set
    return warns_of_harm(config) and config.plug_in is None and not distils


def _find_major_members(manifests: Sequence[Manifest]) -> dict[int, float]:
    """Return the members with over a third of all examples, each with its share.

    A member has as many as it has last claimed, and no more than any size that is agreed for it.
    """
    examples = {}
    for manifest in manifests:
        for verdict in manifest.verdicts:
            measures = dict(verdict.measures)
            claimed, agreed = measures.get("samples"), measures.get("size")
            if claimed:
                examples[verdict.index] = min(claimed, agreed) if agreed else claimed
    total = sum(examples.values())
    return {index: count / total for index, count in examples.items() if 3 * count > total}
