"""A trial on validators, which also times the rounds, and reads how many machines may fail."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator, Sequence
from functools import partial
from statistics import median

from support.faults.invariants import LIVE, BrokenInvariantError
from support.faults.sites import Site
from support.faults.studies import NETWORK, at_all_sites
from support.faults.trial import RETRY_SECONDS, Trial
from support.validators import pace
from support.validators.machines import Machine, ValidatorConsortium
from support.validators.schedule import VALIDATORS
from support.validators.studies import FORECAST, StudiesWithForecast

USUAL_ROUNDS = 3
"""So many rounds of each study are timed before the first fault."""
LAG_BLOCKS = 3
"""A validator has caught up if it is no further behind."""
STATUS_SECONDS = 90
"""So long `status` may take to notice a machine; a member counts as silent after 30 s."""


class ValidatorTrial(Trial):
    """The trial of a consortium with no host.

    Unless it `is_timed`, it is brief, has no forecast study, and sets a round no limit but its patience.

    Attributes:
        usual: each lasting study's rounds before the first fault.
        needs_no_operator: whether the next recovery must come with no command from anybody.
    """

    def __init__(self, consortium: ValidatorConsortium, patience: float, *, is_timed: bool) -> None:
        super().__init__(consortium, patience, StudiesWithForecast(consortium))
        self.usual: dict[str, list[pace.Round]] = {}
        self.needs_no_operator = False
        self._is_timed, self.is_brief = is_timed, not is_timed
        self._lost: Machine | None = None

    def begin(self) -> None:
        """Found the consortium, start the lasting studies, and time their rounds."""
        self.consortium.found()
        self.studies.start_network()
        if self._is_timed:
            self.studies.start_forecast()
        self.check_margin(self.sites, away=None)
        for study in self.studies.lasting:
            self._time_usual_rounds(study, USUAL_ROUNDS if self._is_timed else 1)

    def _time_usual_rounds(self, study: str, count: int) -> None:
        timed = partial(self._rounds, study, self.sites)
        self.watch_for(self.patience, unless=lambda: len(timed()) >= count)
        if len(timed()) < count:
            raise BrokenInvariantError(LIVE, f"{study} has only {len(timed())} rounds, without any fault")
        self.usual[study] = timed()

    def await_rounds_unaided(self, survivors: Sequence[Site], fault: float) -> str:
        """Wait, with no operator, until each lasting study has a whole round after a fault; say how long."""

        def waits(study: str) -> list[float]:
            return pace.waits_after(fault, self._rounds(study, survivors))

        self.watch_for(self.patience, unless=lambda: all(map(waits, self.studies.lasting)))
        said = []
        for study in self.studies.lasting:
            if not waits(study):
                detail = f"not all survivors have a whole new round of {study} after {self.patience:g} s"
                raise BrokenInvariantError(LIVE, detail)
            longest = max(waits(study))
            ratio = longest / median(each.seconds for each in self.usual[study])
            said.append(f"{study} waits {longest:.0f} s = {ratio:.1f} usual rounds")
            if self._is_timed and ratio > pace.MOST_USUAL_LENGTHS:
                self.misses.append(said[-1])
        return ", ".join(said)

    def check_margin(self, sites: list[Machine], away: Machine | None) -> None:
        """Wait until `status` says at these sites how many machines may fail, and names what is missing."""
        running = VALIDATORS if away is None or away.validator is None else VALIDATORS - 1
        # The committee needs four of the five, so it can spare no machine beside the hospital's either.
        expected = {"count": VALIDATORS, "running": running, "may_fail": 0 if away else 1}

        def complaint(site: Machine) -> str | None:
            shown = site.status().get("validators") or {}
            if not expected.items() <= shown.items():
                return f"`status` at {site.name} has the validators {shown}, and not {expected}"
            if away and away.name not in json.dumps(shown):
                return f"`status` at {site.name} does not name {away.name}: {shown}"
            return None

        deadline = time.monotonic() + STATUS_SECONDS
        while True:
            complaints = dict(zip(sites, at_all_sites(complaint, sites), strict=True))
            sites = [site for site in sites if complaints[site]]
            if not sites:
                return
            if time.monotonic() > deadline:
                self.misses.append(complaints[sites[0]])
                return
            self.watch_for(RETRY_SECONDS)

    def check_recovery(self) -> None:
        """Besides: all validators are level, `status` counts them, and the hospital opens no port."""
        super().check_recovery()
        self.eventually(self._require_validators_level)
        self.check_margin(self.sites, away=self._lost)
        self.consortium.require_no_open_port()
        if self.needs_no_operator and self.operator.done:
            self.misses.append(f"the operator had to act: {'; '.join(self.operator.done)}")
        self.needs_no_operator = False

    def lose(self, site: Machine) -> None:
        """Expect nothing more of a site."""
        self.sites.remove(site)
        self._lost = site

    def _require_validators_level(self) -> None:
        heights = {site.name: site.validator.height() for site in self.consortium.with_validator}
        if min(heights.values()) < max(0, max(heights.values()) - LAG_BLOCKS):
            raise BrokenInvariantError(LIVE, f"a validator does not catch up: the heights are {heights}")

    def close(self) -> None:
        self.studies.close()

    def summary(self) -> Iterator[str]:
        """Say for each kind of study how many seconds and blocks a round usually takes."""
        kinds = {"network": [NETWORK], "forecast": [FORECAST], "statistics": self.studies.regressions}
        for kind, studies in kinds.items():
            timed = [(study, each) for study in studies for each in self._undisturbed(study)]
            if timed:
                seconds = median(each.seconds for _, each in timed)
                blocks = median(self._blocks(study, each) for study, each in timed)
                yield f"a {kind} round takes {seconds:.1f} s and {blocks:g} blocks (median of {len(timed)})"

    def _undisturbed(self, study: str) -> list[pace.Round]:
        if study not in self.studies.regressions:
            return self.usual.get(study, [])
        return [
            each
            for each in self._rounds(study, self.sites)
            if not any(each.began < end and begin < each.ended for begin, end in self.disturbed)
        ]

    def _blocks(self, study: str, timed: pace.Round) -> int:
        first = self._certified.block(study, timed.previous)
        if study == FORECAST and timed.previous in self.studies.new_rows:
            first = self.studies.new_rows[timed.previous].block
        return self._certified.block(study, timed.number) - first

    def _rounds(self, study: str, sites: Sequence[Site]) -> list[pace.Round]:
        new_rows = self.studies.new_rows.copy() if study == FORECAST else {}
        certified = [site.reported("certified", study) for site in sites]
        return pace.rounds_of(certified, {number: moment.seconds for number, moment in new_rows.items()})
