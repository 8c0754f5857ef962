"""What each kind of fault does to a site.

A fault is a function of the trial, the site, and the generator of its details. It returns once its cause is
over, and says what it drew. A machine that it has switched off runs again then. Whatever else the fault
leaves, such as a node that has ended or a full disk, is for the operator.
"""

from __future__ import annotations

import re
import shutil
import tempfile
from collections.abc import Callable, Iterable
from pathlib import Path
from random import Random

from ledgerfed.store import block_copy
from ledgerfed.store.chain_place import OWN_CHAIN
from support.faults import machine
from support.faults.sites import LOOPBACK, Site
from support.faults.studies import NETWORK
from support.faults.trial import Trial
from support.harness.ports import reserved_port
from support.harness.waiting import until

STEPS = ("commit", "open", "score", "certify", "certified")
"""What a node reports in a round, in order."""
MOMENT_SECONDS = 30
"""A fault waits no longer for its step: a site may sit a round out."""
CLOCK_SHIFTS = (-86_400, -3_600, -600, 600, 3_600, 86_400)
SHORTEST_SECONDS, LONGEST_SECONDS = 8, 20
"""How long a passing fault lasts: at least for a round."""
LONGEST_PARTITION_SECONDS = 40
"""Longer than the 30 s after which a member counts as silent."""


def await_moment(trial: Trial, site: Site, rng: Random) -> str:
    """Wait until a site has done a drawn step in the newest running study, and say which."""
    step, study, seen = rng.choice(STEPS), trial.studies.running[-1], len(site.events)

    def has_come() -> bool:
        return bool(site.reported(step, study, after=seen)) or trial.studies.has_finished(study)

    trial.watch_for(MOMENT_SECONDS, unless=has_come)
    return f"after {step!r} in {study}" if site.reported(step, study, after=seen) else "between steps"


def _switch_off(trial: Trial, sites: Iterable[Site]) -> None:
    for site in sites:
        site.kill()
    trial.watch()  # what they have certified is on record before a file is touched


def _restart(trial: Trial, sites: list[Site], rng: Random) -> None:
    _switch_off(trial, sites)
    _start(trial, sites, rng)


def _start(trial: Trial, sites: list[Site], rng: Random) -> None:
    """Start the nodes in a drawn order, up to two seconds apart."""
    for site in rng.sample(sites, len(sites)):
        trial.watch_for(rng.uniform(0, 2))
        site.start()


def _last(trial: Trial, rng: Random, longest: int = LONGEST_SECONDS) -> str:
    seconds = rng.randint(SHORTEST_SECONDS, longest)
    trial.watch_for(seconds)
    return f"for {seconds} s"


# Kills


def kill(trial: Trial, site: Site, rng: Random) -> str:
    _restart(trial, [site], rng)
    return ""


def kill_two(trial: Trial, site: Site, rng: Random) -> str:
    second = rng.choice([other for other in trial.sites if other is not site])
    _restart(trial, [site, second], rng)
    return f"with {second.name}"


def kill_all(trial: Trial, site: Site, rng: Random) -> str:
    _restart(trial, trial.sites, rng)
    return ""


# Disks and packets


def full_disk(trial: Trial, site: Site, rng: Random) -> str:
    machine.fill_disk(site.ballast)
    lasted = _last(trial, rng)
    # The operator looks at once. Otherwise the disk could stay full into the next fault.
    trial.operator.attend(site, site.status()["concerns"])
    return lasted


def packet_loss(trial: Trial, site: Site, rng: Random) -> str:
    percent = rng.randint(2, 15)
    chance = f"numgen random mod 100 < {percent}"
    with machine.dropped_packets(f"{_to(trial, site)} {chance}", f"{_from(trial, site)} {chance}"):
        return f"{percent} % {_last(trial, rng)}"


def deaf(trial: Trial, site: Site, rng: Random) -> str:
    with machine.dropped_packets(_to(trial, site)):
        return _last(trial, rng, LONGEST_PARTITION_SECONDS)


def mute(trial: Trial, site: Site, rng: Random) -> str:
    with machine.dropped_packets(_from(trial, site)):
        return _last(trial, rng, LONGEST_PARTITION_SECONDS)


def _to(trial: Trial, site: Site) -> str:
    """Match the packets that a site gets from the others; all of them pass the host's port."""
    host, port = trial.consortium.host, trial.consortium.port
    if site is host:
        return f"tcp dport {port} ip saddr != {host.source}"
    return f"tcp sport {port} ip daddr {site.source}"


def _from(trial: Trial, site: Site) -> str:
    """Match the packets that a site sends to the others."""
    host, port = trial.consortium.host, trial.consortium.port
    if site is host:
        return f"tcp sport {port} ip daddr != {host.source}"
    return f"tcp dport {port} ip saddr {site.source}"


# Clocks


def clock(trial: Trial, site: Site, rng: Random) -> str:
    shift = rng.choice(CLOCK_SHIFTS)
    site.set_clock(shift)
    lasted = _last(trial, rng)
    site.set_clock(0)
    return f"{shift:+} s {lasted}"


def clock_restart(trial: Trial, site: Site, rng: Random) -> str:
    """The machine boots with a wrong clock, which is set right while the node runs."""
    _switch_off(trial, [site])
    shift = rng.choice(CLOCK_SHIFTS)
    site.set_clock(shift)
    site.start()
    lasted = _last(trial, rng)
    site.set_clock(0)
    return f"{shift:+} s {lasted}"


def clock_restore(trial: Trial, site: Site, rng: Random) -> str:
    """The lost machine's clock was ahead, or the new one's is behind: the newest blocks lie in its future."""
    shift = rng.choice(CLOCK_SHIFTS)
    site.back_up()
    site.set_clock(max(shift, 0))
    trial.await_certificate()
    _switch_off(trial, [site])
    site.set_clock(min(shift, 0))
    site.restore()
    site.start()
    lasted = _last(trial, rng)
    site.set_clock(0)
    return f"{shift:+} s before the restore" if shift > 0 else f"{shift:+} s {lasted}"


# Going back in time


def snapshot(trial: Trial, site: Site, rng: Random) -> str:
    reverted = _revert_to_snapshot(trial, site, rng, stopped=[site])
    _start(trial, [site], rng)
    return reverted


def snapshot_restart_all(trial: Trial, site: Site, rng: Random) -> str:
    reverted = _revert_to_snapshot(trial, site, rng, stopped=trial.sites)
    _start(trial, trial.sites, rng)
    return reverted


def snapshot_alone(trial: Trial, site: Site, rng: Random) -> str:
    """The others are away when the site comes back. A host then makes blocks on its old chain."""
    reverted = _revert_to_snapshot(trial, site, rng, stopped=trial.sites)
    site.start()
    lasted = _last(trial, rng)
    _start(trial, [other for other in trial.sites if other is not site], rng)
    return f"{reverted}, alone {lasted}"


def _revert_to_snapshot(trial: Trial, site: Site, rng: Random, stopped: list[Site]) -> str:
    with tempfile.TemporaryDirectory(dir=trial.consortium.folder) as copy:
        site.copy_directory(Path(copy))
        trial.await_certificate()
        moment = await_moment(trial, site, rng)
        _switch_off(trial, stopped)
        shutil.rmtree(site.directory)
        machine.copy_folder(Path(copy), site.directory)
    return f"reverted {moment}"


def restore(trial: Trial, site: Site, rng: Random) -> str:
    site.back_up()
    trial.await_certificate()
    moment = await_moment(trial, site, rng)
    _switch_off(trial, [site])
    site.restore()
    site.start()
    return f"lost {moment}"


# Damaged files


def damaged_chain(trial: Trial, site: Site, rng: Random) -> str:
    """The host's chain is damaged, or a partner's copy of it."""
    folder = OWN_CHAIN if site is trial.consortium.host else block_copy.FOLDER
    _switch_off(trial, [site])
    return _zero_and_start(site, sorted(site.directory.glob(f"{folder}/*.sqlite*")))


def damaged_database(trial: Trial, site: Site, rng: Random) -> str:
    folder = rng.choice([".", f"studies/{NETWORK}", f"studies/{trial.studies.names[-1]}"])
    _switch_off(trial, [site])
    return _zero_and_start(site, sorted(site.directory.glob(f"{folder}/ledgerfed.sqlite*")))


def damaged_blob(trial: Trial, site: Site, rng: Random) -> str:
    study = rng.choice([NETWORK, trial.studies.names[-1]])
    _switch_off(trial, [site])
    blobs = sorted(site.directory.glob(f"studies/{study}/blobs/??/??/*"))
    # Many blobs are never read again, so one alone would seldom be noticed.
    return _zero_and_start(site, rng.sample(blobs, len(blobs) // 4 + 1))


def _zero_and_start(site: Site, files: list[Path]) -> str:
    for file in files:
        file.write_bytes(bytes(file.stat().st_size))
    site.start()
    return f"{len(files)} files, such as {files[0].relative_to(site.directory)}"


# Two nodes with one key, and the port's certificate


def twin(trial: Trial, site: Site, rng: Random) -> str:
    """A copy of the directory runs on a second machine, until it ends by itself or is switched off."""
    second = site.second_machine(trial.consortium.folder / f"{site.name}-twin-{len(site.events)}")
    site.copy_directory(second.directory)
    if site is trial.consortium.host:  # the address still leads to the first machine
        settings = (site.folder / "federation.toml").read_text()
        own_port = rf'\g<0>\nbind = "{LOOPBACK}:{reserved_port()}"'
        (second.folder / "federation.toml").write_text(re.sub("(?m)^member = .*", own_port, settings))
    second.start()
    try:
        until(lambda: second.events or not second.runs, f"the first line in {second.log}")
        trial.watch_for(rng.randint(SHORTEST_SECONDS, LONGEST_SECONDS), unless=lambda: not second.runs)
        return "the copy is switched off" if second.runs else "the copy ends by itself"
    finally:
        second.kill()


def expired_certificate(trial: Trial, site: Site, rng: Random) -> str:
    """The certificate of the host's port expires. Open links stay, so the site restarts, and must dial."""
    trial.consortium.issue_certificate(days=-1)
    _restart(trial, [site], rng)
    lasted = _last(trial, rng)
    host = trial.consortium.host
    trial.operator.attend(host, host.status()["concerns"])
    return lasted


FAULTS: dict[str, Callable[[Trial, Site, Random], str]] = {
    fault.__name__.replace("_", "-"): fault
    for fault in (
        *(kill, kill_two, kill_all, full_disk, packet_loss, deaf, mute, clock, clock_restart, clock_restore),
        *(snapshot, snapshot_restart_all, snapshot_alone, restore),
        *(damaged_chain, damaged_database, damaged_blob, twin, expired_certificate),
    )
}
