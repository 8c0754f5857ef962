"""The faults of a consortium with no host; they are functions as those of `support.faults.faults`."""

from __future__ import annotations

import time
from random import Random

from ledgerfed.membership.besu import P2P_PORT
from support.faults import faults
from support.validators.machines import Machine
from support.validators.schedule import KINDS, LOST, OFF, PAUSED, SPLIT
from support.validators.successor import await_early_regression, follow_status
from support.validators.trial import ValidatorTrial

SHORTEST_SPLIT_SECONDS, LONGEST_SPLIT_SECONDS = 15, 40
LATEST_LOSS_SECONDS = 5
"""After a certificate of the regression."""


def machine_off(trial: ValidatorTrial, site: Machine, rng: Random) -> str:
    """Node and validator die silently. They return when the rounds have gone on, and must catch up."""
    waited = _go_on_without(trial, site)
    site.switch_on()
    trial.needs_no_operator = True
    return waited


def machine_lost(trial: ValidatorTrial, site: Machine, rng: Random) -> str:
    """The machine never returns, and a regression needs it. The others go on in a successor."""
    blocked = await_early_regression(trial)
    trial.watch_for(rng.uniform(0, LATEST_LOSS_SECONDS))
    waited = _go_on_without(trial, site)
    trial.lose(site)
    return f"{waited}, {follow_status(trial, blocked, site)} replaces {blocked}"


def paused_validator(trial: ValidatorTrial, site: Machine, rng: Random) -> str:
    """The validator accepts connections and answers nothing. Its member's node must go on too."""
    with site.validator.paused():
        waited = trial.await_rounds_unaided(trial.sites, fault=time.monotonic())
    trial.needs_no_operator = True
    return waited


def split_validators(trial: ValidatorTrial, site: Machine, rng: Random) -> str:
    """Two validators cannot reach the other two, so the chain stands still. The nodes hear each other."""
    others = [other for other in trial.consortium.with_validator if other is not site]
    partner = others.pop(rng.randrange(len(others)))
    near, far = (f"{{ {one.source}, {other.source} }}" for one, other in ((site, partner), others))
    matches = [
        f"ip saddr {source} ip daddr {target} tcp {end} {P2P_PORT}"
        for source, target in ((near, far), (far, near))
        for end in ("sport", "dport")
    ]
    seconds = rng.randint(SHORTEST_SPLIT_SECONDS, LONGEST_SPLIT_SECONDS)
    with trial.consortium.dropping(*matches):
        trial.watch_for(seconds)
    trial.needs_no_operator = True
    return f"with {partner.name} for {seconds} s"


def _go_on_without(trial: ValidatorTrial, site: Machine) -> str:
    survivors = [other for other in trial.sites if other is not site]
    fault = time.monotonic()
    site.switch_off()
    waited = trial.await_rounds_unaided(survivors, fault)
    trial.check_margin(survivors, away=site)
    return waited


FAULTS = {kind: fault for kind, fault in faults.FAULTS.items() if kind in KINDS} | {
    OFF: machine_off,
    LOST: machine_lost,
    PAUSED: paused_validator,
    SPLIT: split_validators,
}
