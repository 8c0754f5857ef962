"""A running node declines the proposals that are against its site's policy.

Rules:
- it declines a proposal that the member has not answered, and takes back an approval until the study starts;
- it judges by the proposal alone. So the reason, which all members read, owes nothing to the site's data;
- with a damaged policy it declines nothing, and says so.
"""

from __future__ import annotations

from pathlib import Path

from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.studies.outline import Outline
from ledgerfed.membership.studies.policy import Policy, read_policy
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.studies.proposals.answering import answer_study
from ledgerfed.protocol.charter import Stance


class Declining:
    """Answers for the member with this `address`, whose node's directory is `home`."""

    def __init__(self, home: Path, address: bytes, tell: Reporter) -> None:
        self._home, self._address, self._tell = home, address, tell
        self._policy: Policy | None = None
        self._outlines: dict[Path, Outline] = {}

    def look(self) -> None:
        """Read the policy again, for the `answered` that follow."""
        try:
            self._policy = read_policy(self._home)
        except ConfigurationError as error:
            self._policy = None
            until = "Until it is mended, no study is approved or declined, and none gets data"
            self._tell.once("trouble", f"{error}. {until}")

    def answered(self, record: StudyRecord) -> StudyRecord:
        """Decline a proposal if the policy is against it; return the study as it is then."""
        policy, proposal, me = self._policy, record.proposal, self._address
        is_open = record.stage is Stage.PROPOSED and me in record.invited
        may_decline = is_open and record.stance_of(me) in (None, Stance.APPROVE)
        if not may_decline or policy is None or policy == Policy():
            return record
        if record.folder not in self._outlines:
            self._outlines[record.folder] = Outline.proposed(proposal, is_proposer=me == proposal.author)
        objections = [*policy.objections(self._outlines[record.folder], len(record.invited))]
        if not objections:
            return record
        reason = f"against the site's policy: {'; '.join(objections)}"
        return answer_study(self._home, record.name, Stance.DECLINE, reason)
