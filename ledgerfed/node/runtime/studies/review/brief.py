"""The five lines on which a site decides about a study, the same in a terminal and on its page."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ledgerfed.display.wording import compose, error_wording
from ledgerfed.errors import StoreError
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded
from ledgerfed.node.runtime.studies.review.disclosing import disclosure_of
from ledgerfed.node.runtime.studies.review.exposure import Exposure, Exposures
from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.study_folders import consortium_home


def brief_of(record: StudyRecord, *, at_home: bool) -> dict[str, str]:
    """Return the five answers by question, without reading data. Only `at_home` they name other studies."""
    if not at_home:
        return disclosure_of(record).brief()
    me = own_signer(consortium_home(record.folder)).address
    least = record.fewest(me) if record.stance_of(me) is Stance.APPROVE else None
    return disclosure_of(record, least=least).brief(exposures_in_words(record))


def exposures_in_words(record: StudyRecord) -> tuple[str, ...]:
    """Return whose figures the differences from earlier studies show, this site's first."""
    if record.stage is Stage.WITHDRAWN:
        return ()
    home = consortium_home(record.folder)
    file, me, exposures = require_founded(home), own_signer(home).address, Exposures(home)
    own = next((name for name, at in file.places.items() if file.addresses[at] == me), to_hex(me))
    may_decline = record.waits_for(me) and me != record.proposal.author
    try:
        now = exposures.of(record, with_accepted=True)
        absent = exposures.of(record, without=me, with_accepted=True) if may_decline else []
    except StoreError as error:
        why = error_wording(error, "a file of this site's cannot be read; tell your IT")
        return (compose("what the differences from earlier studies show is not known: {}", why),)
    sentences = [*_words(own, now, absent)]
    named = [*now, *(exposure for exposure in absent if exposure.site == own)]
    for earlier in dict.fromkeys(exposure.earlier for exposure in named):
        columns = exposures.partial_overlap(record, earlier)
        if columns:
            sentences.append(
                f"for {earlier!r} that holds only if both studies have patients in common, which no node can "
                f"tell: of their columns they share only {', '.join(columns)}"
            )
    return tuple(sentences)


def _words(own: str, now: Sequence[Exposure], if_declined: Sequence[Exposure]) -> Iterator[str]:
    if mine := [one for one in now if one.site == own]:
        yield f"whoever reads this study and {_earlier(mine)}: their difference shows this site's figures"
        if any(one.awaited for one in mine):
            yield "the other members can accept that without this site"
        else:
            yield "that is accepted, and needs no further consent"
    if mine := [one for one in if_declined if one.site == own]:
        yield f"if this site declines and the others go on, the difference from {_earlier(mine)} shows them"
    for site in dict.fromkeys(one.site for one in now if one.site != own):
        theirs = [one for one in now if one.site == site]
        yield f"the difference from {_earlier(theirs)} shows the figures of {site}"


def _earlier(exposures: Sequence[Exposure]) -> str:
    return " or ".join(dict.fromkeys(repr(one.earlier) for one in exposures))
