"""The two hashes by which one member confirms another's history: its genesis, and a checkpoint.

Anybody can invent an audit bundle that is consistent in itself, so an auditor compares it with a member's own
view. The genesis transcript identifies the federation. The transcript after a round's certificate is that
round's *checkpoint*.

Rules:
- a certificate that a dispute has overturned gives no checkpoint; that of round 0 is the genesis transcript;
- later blocks, changes of members and aborted rounds leave a checkpoint as it is, so all members of a
  finished study have the same;
- it covers every step up to its certificate, and neither later ones nor any block, time or sender.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.audit.round_checks import standing
from ledgerfed.display.shell import shell_words
from ledgerfed.errors import NotFoundError, VerificationError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.events import Genesis, LedgerEvent
from ledgerfed.protocol.task import CONSORTIUM


@dataclass(frozen=True, slots=True, kw_only=True)
class Checkpoint(Record):
    """The checkpoint of one round, and how far the history goes beyond it.

    Attributes:
        genesis: the first transcript.
        round: the certified round; 0 stands for genesis.
        transcript: the transcript after that round's certificate, the checkpoint hash itself.
        later: how many events have extended the transcript since.
        last: the transcript after all of them.
        newest: the number of the history's last certified round.
    """

    genesis: bytes
    round: int
    transcript: bytes
    later: int
    last: bytes
    newest: int

    @staticmethod
    def of(events: Sequence[LedgerEvent], number: int | None = None) -> Checkpoint:
        """Return the checkpoint of the round `number`, by default of the last certified one.

        Raises:
            NotFoundError: that round is not certified.
        """
        by_round = checkpoints(events)
        newest = max(by_round)
        if number is None:
            return by_round[newest]
        if number not in by_round:
            hint = f"the last certified round is {newest}" if newest else "no round is"
            raise NotFoundError(f"round {number} is not certified in this history; {hint}")
        return by_round[number]

    @property
    def later_events(self) -> str:
        """The number of `later` events, in words."""
        return "1 later event" if self.later == 1 else f"{self.later} later events"

    def labelled(self) -> dict[str, str]:
        """Return both hashes by the labels that commands, pages and reports give them."""
        return {
            "Genesis hash": to_hex(self.genesis),
            f"Checkpoint hash (round {self.round})": to_hex(self.transcript),
        }

    def lines(self) -> list[str]:
        """Return both hashes for a terminal, one below the other."""
        width = max(map(len, self.labelled())) + 1
        return [f"{label + ':':<{width}} {value}" for label, value in self.labelled().items()]

    def check(self, bundle: str | Path, validations: Sequence[str | Path] = ()) -> str:
        """Return the command that verifies a bundle against both hashes.

        `validations` are the bundles of studies that have validated its model; the command verifies them too.
        """
        values = f"--genesis {to_hex(self.genesis)} --checkpoint {to_hex(self.transcript)}"
        further = "".join(f" --validation {shell_words(file)}" for file in validations)
        return f"ledgerfed audit verify {shell_words(bundle)}{further} {values}"

    def request(self, config: FederationConfig) -> str:
        """Return the command with which another member prints its own hashes of this round."""
        # A consortium's node runs several federations, so the command must say which; a study has a charter.
        is_in_consortium = config.charter is not None or config.task_name == CONSORTIUM
        study = f" --study {shell_words(config.name)}" if is_in_consortium else ""
        return f"ledgerfed audit hashes{study} --round {self.round}"


def checkpoints(events: Sequence[LedgerEvent]) -> dict[int, Checkpoint]:
    """Return the checkpoints of a history that has been replayed, by round."""
    genesis = next(event.transcript for event in events if isinstance(event, Genesis))
    # Not every event extends the transcript; a change of owner, for one, does not.
    transcripts = [event.transcript for event in events if hasattr(event, "transcript")]
    events_after = {transcript: count for count, transcript in enumerate(reversed(transcripts))}
    transcript_by_round = {0: genesis}
    for certificate in standing(events):  # those that no dispute has overturned
        transcript_by_round[certificate.round] = certificate.transcript
    newest = max(transcript_by_round)
    return {
        number: Checkpoint(
            genesis=genesis,
            round=number,
            transcript=transcript,
            later=events_after[transcript],
            last=transcripts[-1],
            newest=newest,
        )
        for number, transcript in transcript_by_round.items()
    }


def require_checkpoint(events: Sequence[LedgerEvent], config: FederationConfig, trusted: bytes) -> None:
    """Raise VerificationError unless another member's hash is the checkpoint of the last certified round.

    That of an earlier round will not do: the results would rest on rounds that nobody has confirmed.
    """
    by_round = checkpoints(events)
    last = by_round[max(by_round)]
    if trusted == last.transcript:
        return
    remedy = f"another member prints it with `{last.request(config)}`"
    for earlier in by_round.values():
        if earlier.transcript == trusted:
            raise VerificationError(
                f"your checkpoint is that of round {earlier.round}, and the bundle goes on to round "
                f"{last.round}. Give that round's: {remedy}"
            )
    raise VerificationError(
        f"your checkpoint {to_hex(trusted)} is that of no round in the bundle, which ends with round "
        f"{last.round}. If yours is of a later round, get a newer bundle or the checkpoint of round "
        f"{last.round}: {remedy}. Otherwise this is another history"
    )
