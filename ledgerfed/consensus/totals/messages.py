"""The rules of a plan of messages (`protocol.messages`): a round records the hash of each member's entry.

Nothing here reads what a message says. Its receivers do, and an audit does if it knows the plan's protocol.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import public_part
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.messages import PROPOSER, Message, MessageLog, MessagePlan
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.totals import Answered, Ask, Progress, progress_of, sizes_of


def next_step(config: FederationConfig, plan: MessagePlan, progress: Progress) -> Progress:
    """Return the progress with the step that is due; with none if the plan is complete or halted.

    Its sizes are those of the first certified step, so that members who leave later keep theirs.
    """
    done, sizes = len(progress.sums), progress.sizes or sizes_of(config.roster)
    if done == len(plan.steps) or not config.size_of(PROPOSER):
        return replace(progress, sizes=sizes, asks=())
    return replace(progress, sizes=sizes, asks=(Ask(0, plan.steps[done], ()),))


def after_step(
    config: FederationConfig, plan: MessagePlan, progress: Progress, payloads: tuple[bytes, ...]
) -> Progress:
    """Return the progress after a step; `payloads` are the hashes of the summands' entries, in order."""
    by_member = dict(zip(config.summands, payloads, strict=True))
    entries = tuple(by_member.get(member) for member in range(len(progress.sizes)))
    return next_step(config, plan, replace(progress, sums=(*progress.sums, Answered((), (), entries))))


def read_log(
    config: FederationConfig,
    federation: Federation,
    model: GlobalModel,
    fetch: Callable[[bytes], bytes],
    first_config: FederationConfig | None = None,
) -> MessageLog:
    """Return the messages that a certified model names; `fetch` gives entries and parts by their hashes.

    Members and sizes are those of the `first_config`, by default of `config`. A model is only a quorum's
    word, and a later configuration can append members, so a message of anybody else is not read.

    Raises:
        InvalidValueError: the configuration has no plan of messages.
        NotFoundError: `fetch` lacks an entry.
    """
    plan = config.message_plan
    if plan is None:
        raise InvalidValueError(f"the members of {config.name!r} exchange no messages")
    progress, sizes = progress_of(model), sizes_of((first_config or config).roster)
    steps = tuple(
        {
            member: Message.from_bytes(public_part(fetch(digest)))
            for member, digest in enumerate(step.entries[: len(sizes)])
            if digest is not None
        }
        for step in progress.sums
    )
    return MessageLog(
        plan=plan,
        context=keccak(b"\x02LF1X" + federation.words() + config.schema),
        steps=steps,
        sizes=sizes,
        present=frozenset(member for member in config.summands if member < len(sizes)),
        read_part=fetch,
    )
