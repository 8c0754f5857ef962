"""Waits until a consortium has recovered from a fault, and applies the invariants to what its sites have.

A site's certificates are read twice a second from its node's `history.cache`, which has the same events as a
bundle. So a round is on record even if it is lost a moment later. An export costs seconds, so real bundles
are made where a fault has changed files, and at the end at all sites, where they are also verified.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from ledgerfed.audit.bundle import open_archive
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.protocol.replay.events import LedgerEvent
from ledgerfed.store.kept_history import FILE, KeptHistory
from support.faults import invariants
from support.faults.invariants import FINAL, LIVE, BrokenInvariantError, CertifiedRounds
from support.faults.remedies import Operator
from support.faults.sites import Consortium, Site
from support.faults.studies import NETWORK, Studies, at_all_sites

CONSORTIUM = "the consortium"
"""Stands for a study's name where the consortium's own contract is meant."""
WATCH_SECONDS = 0.5
VISIT_SECONDS = 20
"""So often the operator reads `status` at all sites, while something is awaited."""
ENDED_VISIT_SECONDS = 3
"""And so often where the node has ended."""
RETRY_SECONDS = 5
"""Between two tries of a check that runs commands."""


class Trial:
    """A consortium with its studies under faults; whatever is awaited may take `patience` seconds.

    Attributes:
        is_brief: whether only those faults get a regression whose checks need one.
        disturbed: the times, by `time.monotonic()`, from each fault to the recovery.
        misses: what fails the seed only at its end, since the run can go on.
    """

    def __init__(self, consortium: Consortium, patience: float, studies: Studies | None = None) -> None:
        self.consortium, self.sites, self.patience = consortium, consortium.sites, patience
        self.studies = studies or Studies(consortium)
        self.operator = Operator(consortium, self.studies)
        self.is_brief = False
        self.disturbed: list[tuple[float, float]] = []
        self.misses: list[str] = []
        self._certified = CertifiedRounds()
        self._stamps: dict[Path, tuple[int, int]] = {}
        self._trusted_from = dict.fromkeys(self.sites, 0)  # the first of a site's events that counts

    def begin(self) -> None:
        """Found the consortium, and start the lasting study."""
        self.consortium.found()
        self.studies.start_network()

    def summary(self) -> Iterable[str]:
        """Return the lines that a run prints at its end."""
        return ()

    # Watching

    def watch(self) -> None:
        """Check what the nodes have kept and reported so far against invariants 1 and 2."""
        for site, first in self._trusted_from.items():
            invariants.require_no_blame(site.name, site.events[first:])
            for study in (CONSORTIUM, *self.studies.names):
                self._check_events(site, study, self._events_if_changed(site, study))

    def watch_for(self, seconds: float, unless: Callable[[], object] = lambda: False) -> None:
        """Let a fault last so long, `unless` something happens earlier."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline and not unless():
            self.watch()
            time.sleep(WATCH_SECONDS)

    @contextmanager
    def distrusting(self, liar: Site) -> Iterator[None]:
        """Leave a site unwatched meanwhile: its node believes its own chain."""
        del self._trusted_from[liar]
        yield
        self._trusted_from[liar] = len(liar.events)

    def _events_if_changed(self, site: Site, study: str) -> list[LedgerEvent]:
        folder = site.directory if study == CONSORTIUM else site.directory / "studies" / study
        cache = folder / FILE
        if not cache.exists():
            return []
        stamp = cache.stat().st_ino, cache.stat().st_mtime_ns
        if self._stamps.get(cache) == stamp:
            return []
        self._stamps[cache] = stamp
        blocks = KeptHistory(folder, read_federation_file(folder / FOUNDED).federation).load()
        return [event for _, events in blocks for event in events]

    def _check_events(self, site: Site, study: str, events: Sequence[LedgerEvent]) -> None:
        invariants.require_no_dispute(site.name, study, events)
        self._certified.add(site.name, study, events)

    # Waiting, with the operator's help

    def eventually(self, check: Callable[[], None], pause: float = WATCH_SECONDS) -> None:
        """Return once a check passes, while the operator follows `status`; else raise its last failure."""
        began = time.monotonic()
        visited = dict.fromkeys(self.sites, began)
        while True:
            self.watch()
            try:
                return check()
            except BrokenInvariantError:
                if time.monotonic() - began > self.patience:
                    raise
            for site in self.sites:
                if time.monotonic() - visited[site] > (VISIT_SECONDS if site.runs else ENDED_VISIT_SECONDS):
                    self.operator.attend(site, site.status()["concerns"])
                    visited[site] = time.monotonic()
            self.watch_for(pause)

    def await_rounds(self, studies: Iterable[str]) -> None:
        """Wait until each study has finished, or has certified a round to which all sites sent anew."""
        seen = {site: len(site.events) for site in self.sites}

        def require_round(study: str) -> None:
            for site in self.sites:
                sent = {line["round"] for line in site.reported("commit", study, after=seen[site])}
                certified = {line["round"] for line in site.reported("certified", study, after=seen[site])}
                if not (sent & certified or self.studies.has_finished(study)):
                    raise BrokenInvariantError(LIVE, f"{study} certifies no round with {site.name}")

        for study in studies:
            self.eventually(partial(require_round, study))

    def await_regressions(self) -> None:
        """Wait until only the lasting studies run."""
        while self.studies.running != self.studies.lasting:
            self.await_rounds(self.studies.running[len(self.studies.lasting) :])

    def await_certificate(self) -> None:
        """Wait until all sites have a further certified round of the network study."""
        last = max(max(self._certified.rounds(site.name, NETWORK), default=0) for site in self.sites)

        def require_certificate() -> None:
            for site in self.sites:
                if max(self._certified.rounds(site.name, NETWORK), default=0) <= last:
                    raise BrokenInvariantError(LIVE, f"{site.name} has no round of {NETWORK} after {last}")

        self.eventually(require_certificate)

    # The checks after a fault, and at the end

    def check_recovery(self) -> None:
        """Wait until the studies go on, and `status` shows all earlier rounds and nothing that stops."""
        self.await_rounds(self.studies.running)
        self.eventually(lambda: at_all_sites(self._require_sound_status, self.sites), RETRY_SECONDS)

    def check_bundles(self, sites: list[Site], studies: Iterable[str]) -> None:
        """Wait until the sites export whole bundles of the studies, and check these."""
        for study in studies:
            export = partial(self._require_whole_bundle, study=study)
            self.eventually(partial(at_all_sites, export, sites), RETRY_SECONDS)

    def check_results(self, sites: list[Site], regressions: Iterable[str]) -> None:
        """Wait until the sites show the results of those regressions that have finished, and check them."""
        for study in filter(self.studies.has_finished, regressions):
            compare = partial(self._require_pooled, study=study)
            self.eventually(partial(at_all_sites, compare, sites), RETRY_SECONDS)

    def check_host_named(self, site: Site) -> None:
        """Check a site that was handed an invalid block: it names the host, and has all its rounds."""
        self.watch_for(self.patience, unless=lambda: site.page("/v1/node/health").status_code == 503)
        had = {study: self._certified.rounds(site.name, study) for study in self.studies.names}
        status, health = site.status(), site.page("/v1/node/health").json()
        invariants.require_host_named(site.name, self.consortium.host.name, status, health)
        for study, rounds in had.items():
            invariants.require_not_behind(site.name, study, rounds, status)
        for study in self.studies.names[:1] + self.studies.regressions[-1:]:
            self._require_whole_bundle(site, study)
        self._require_rounds_served(site, had[NETWORK])

    def check_end(self) -> None:
        """Let the last regression finish, and check every site's bundles and results."""
        self.await_regressions()
        self.check_bundles(self.sites, self.studies.names)
        self.check_results(self.sites, self.studies.regressions)
        for site in self.sites:
            site.kill()  # an audit needs no node, and is faster without
        self.watch()
        at_all_sites(self._require_verified, self.sites)

    def _require_sound_status(self, site: Site) -> None:
        had = {study: self._certified.rounds(site.name, study) for study in self.studies.names}
        status = site.status()
        if not site.runs:
            raise BrokenInvariantError(LIVE, f"the node of {site.name} has ended")
        for concern in status["concerns"]:
            if concern["stops"]:
                raise BrokenInvariantError(LIVE, f"the concern {concern['kind']} stays at {site.name}")
        for study, rounds in had.items():
            invariants.require_not_behind(site.name, study, rounds, status)

    def _require_rounds_served(self, site: Site, had: frozenset[int]) -> None:
        def served() -> set[int]:
            links = site.page(f"/v1/studies/{NETWORK}").json()["study"]["links"]
            listed = site.page(f"{links['federation']}/rounds?phase=CERTIFIED&limit=200").json()
            return {entry["number"] for entry in listed.get("items", ())}

        self.watch_for(VISIT_SECONDS, unless=lambda: max(had) in served())
        if max(had) not in served():
            raise BrokenInvariantError(FINAL, f"the pages of {site.name} lack round {max(had)} of {NETWORK}")

    def _bundle(self, site: Site, study: str) -> Path:
        return self.consortium.folder / f"{study}-{site.name}.zip"

    def _require_whole_bundle(self, site: Site, study: str) -> None:
        had = self._certified.rounds(site.name, study)
        bundle = self._bundle(site, study)
        bundle.unlink(missing_ok=True)
        exported = site.run("audit", "export", "--study", study, "--output", bundle, check=False)
        if not bundle.exists():
            raise BrokenInvariantError(LIVE, f"{site.name} cannot export {study}: {exported.err.strip()}")
        events = open_archive(bundle).history().events
        self._check_events(site, study, events)
        invariants.require_rounds_kept(site.name, study, had, events)

    def _require_pooled(self, site: Site, study: str) -> None:
        shown = site.run("results", "--study", study, "--json", check=False)
        if shown.code or shown.document["state"] != "finished":
            raise BrokenInvariantError(
                LIVE, f"{site.name} has no results of {study}: {shown.err or shown.out}"
            )
        invariants.require_pooled(site.name, study, shown.document, self.studies.pooled_coefficients(study))

    def _require_verified(self, site: Site) -> None:
        for study in self.studies.names:
            audit = site.run("audit", "verify", self._bundle(site, study), check=False)
            if audit.code:
                detail = (
                    f"the bundle of {study} at {site.name} does not verify: {audit.out[-600:]}{audit.err}"
                )
                raise BrokenInvariantError(FINAL, detail)
