"""Reads the messages that a round has certified, and says which of their parts an audit may lack.

In some tasks, such as linked outcomes, members exchange messages instead of updates. Their *plan* lists the
*steps*, and each certified round is one step. A member's entry in that round is its *message*, which names
the bytes that it sends, the *parts*, by their hashes. Nodes keep the parts, and an audit bundle holds them.

A round certifies the hashes of parts, and not that anybody has them. But members send their next messages
only once they have all parts of those who are still present. So a part may be lacking only if its sender has
no message in the next certified step, and either has left or the plan has further steps.

A blob of more than `MAX_PART_BYTES` is no part, and counts as lacking.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence

from ledgerfed.consensus.history import held_openings
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import public_part
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.messages import Message


def read_messages(
    config: FederationConfig, evidence: RoundEvidence, fetch: Callable[[bytes], bytes]
) -> dict[int, Message]:
    """Return the messages of a certified round by their senders; none without a plan of messages.

    `evidence` is the round's signed messages. `fetch` returns an entry's bytes by their hash; its errors pass
    through.
    """
    messages: dict[int, Message] = {}
    if config.message_plan is None:
        return messages
    for opening in held_openings(config, evidence):  # the revealed entries that an honest validator held
        if opening.index in config.summands:  # the members that take part in the plan
            payload = fetch(opening.update_hash)
            try:
                messages[opening.index] = Message.from_bytes(public_part(payload))
            except InvalidValueError:  # such a round is falsely certified, which its replay reports
                continue
    return messages


def may_lack_parts(
    newest: FederationConfig, senders: Sequence[Collection[int]], *, sender: int, step: int
) -> bool:
    """Return whether a federation's history may lack parts of the message of `sender` in `step`.

    Args:
        newest: the federation's last configuration.
        senders: for each certified step, the members that have a message in it.
        sender: a member's index.
        step: a position in `senders`.
    """
    if step + 1 < len(senders):
        return sender not in senders[step + 1]
    plan = newest.message_plan
    is_unfinished = plan is not None and len(senders) < len(plan.steps)
    has_left = not newest.size_of(sender)  # the list of those who take part gives it the size 0
    return is_unfinished or has_left
