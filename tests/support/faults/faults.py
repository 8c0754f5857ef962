"""What each kind of fault does to a site.

A fault is a function of the trial, the site, and the generator of its details. It returns once its cause is
over, and says what it drew. A machine that it has switched off runs again then. Whatever else the fault
leaves, such as a node that has ended or a full disk, is for the operator.
"""

from __future__ import annotations

import re
import shutil
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from random import Random

from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.store.chain_place import CHAIN_COPY, OWN_CHAIN
from support.faults import dishonest_host, machine
from support.faults.sites import LOOPBACK, POLL_SECONDS, Site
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
REJOIN_SECONDS = 60
"""So long a former host waits for the others to certify again what only its own branch has."""
SWITCHED_OFF_SHARE = 0.5
"""How often a lying host is gone before the others vote."""


def await_moment(trial: Trial, site: Site, rng: Random) -> str:
    """Wait until a site has done a drawn step in the newest running study, and say which."""
    step, study, seen = rng.choice(STEPS), trial.studies.running[-1], len(site.events)
    if study in trial.studies.lasting[1:]:  # there are several, and no regression
        study = rng.choice(trial.studies.lasting)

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
    matches = *trial.consortium.packets_to(site), *trial.consortium.packets_from(site)
    with trial.consortium.dropping(*(f"{match} {chance}" for match in matches)):
        return f"{percent} % {_last(trial, rng)}"


def deaf(trial: Trial, site: Site, rng: Random) -> str:
    with trial.consortium.dropping(*trial.consortium.packets_to(site)):
        return _last(trial, rng, LONGEST_PARTITION_SECONDS)


def mute(trial: Trial, site: Site, rng: Random) -> str:
    with trial.consortium.dropping(*trial.consortium.packets_from(site)):
        return _last(trial, rng, LONGEST_PARTITION_SECONDS)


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
    folder = OWN_CHAIN if site is trial.consortium.host else CHAIN_COPY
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
    command = ["up"]
    if site is trial.consortium.founder:  # the address still leads to the first machine
        settings = (site.folder / "federation.toml").read_text()
        own_port = rf'\g<0>\nbind = "{LOOPBACK}:{reserved_port()}"'
        (second.folder / "federation.toml").write_text(re.sub("(?m)^member = .*", own_port, settings))
    elif site.reported("started")[-1]["listening"]:
        command += ["--bind", f"{LOOPBACK}:{reserved_port()}"]
    second.start(*command)
    try:
        until(lambda: second.events or not second.runs, f"the first line in {second.log}")
        trial.watch_for(rng.randint(SHORTEST_SECONDS, LONGEST_SECONDS), unless=lambda: not second.runs)
        return "the copy is switched off" if second.runs else "the copy ends by itself"
    finally:
        second.kill()


def expired_certificate(trial: Trial, site: Site, rng: Random) -> str:
    """The certificate of the founder's port expires. Open links stay, so the site restarts, and dials."""
    trial.consortium.issue_certificate(days=-1)
    _restart(trial, [site], rng)
    lasted = _last(trial, rng)
    founder = trial.consortium.founder
    trial.operator.attend(founder, founder.status()["concerns"])
    return lasted


# A host that lies: to the site and drawn others, or to all partners if the site is the host


def false_answers(trial: Trial, site: Site, rng: Random) -> str:
    """The host's blocks are true, and all that it says about them is false. Nobody may notice."""
    deceived = _draw_deceived(trial, site, rng)
    seen = {partner: len(partner.events) for partner in deceived}
    with lying_host(trial, dishonest_host.ANSWERS, deceived, rng) as told:
        trial.await_rounds(trial.studies.running)
        trial.check_bundles(deceived[:1], [NETWORK])
    for partner, first in seen.items():
        for event in ("invalid block", "rounds lacking"):
            assert not partner.reported(event, after=first), f"{partner.name} reports {event!r}"
    _restart(trial, [trial.consortium.host], rng)
    return told


def false_block(trial: Trial, site: Site, rng: Random) -> str:
    deceived = _draw_deceived(trial, site, rng)
    return _replace_liar(trial, dishonest_host.BLOCKS, deceived, rng)


def false_challenge(trial: Trial, site: Site, rng: Random) -> str:
    return _replace_liar(trial, dishonest_host.CHALLENGE, _all_partners(trial, site, rng), rng)


def false_sender(trial: Trial, site: Site, rng: Random) -> str:
    return _replace_liar(trial, dishonest_host.SENDER, _all_partners(trial, site, rng), rng)


def _all_partners(trial: Trial, first: Site, rng: Random) -> list[Site]:
    partners = trial.consortium.partners
    return sorted(rng.sample(partners, len(partners)), key=lambda partner: partner is not first)


def _draw_deceived(trial: Trial, site: Site, rng: Random) -> list[Site]:
    partners = _all_partners(trial, site, rng)
    return partners if site is trial.consortium.host else partners[: rng.randint(1, len(partners) - 1)]


@contextmanager
def lying_host(trial: Trial, kind: str, deceived: list[Site], rng: Random) -> Iterator[str]:
    """Restart the host with a program that lies from a drawn moment on; yield what it has done.

    Later starts are of the honest program.
    """
    host = trial.consortium.host
    honest, host.patch = host.patch, (dishonest_host.__file__, dishonest_host.lie_on_order.__name__)
    _restart(trial, [host], rng)
    host.patch = honest
    trial.await_rounds([NETWORK])
    moment, seen = await_moment(trial, deceived[0], rng), len(host.events)
    lie = dishonest_host.Lie(
        kind=kind,
        seed=rng.getrandbits(32),
        members=[partner.reported("started")[-1]["address"][2:].lower() for partner in deceived],
        study=str(host.directory / "studies" / NETWORK / FOUNDED),
        round=host.reported("certified", NETWORK)[-1]["round"],
    )
    lie.order(host.folder)
    (told,) = until(lambda: host.reported("lie", after=seen), f"a lie in {host.log}", pause=POLL_SECONDS)
    yield f"{moment} {host.name} {told['detail']} for {', '.join(partner.name for partner in deceived)}"
    (host.folder / dishonest_host.FILE).unlink()


def await_invalid_block(trial: Trial, deceived: list[Site], seen: Mapping[Site, int]) -> None:
    """Wait until each site has reported an invalid block after the events that were `seen`, and check it."""
    for site in deceived:
        reported = partial(site.reported, "invalid block", after=seen[site])
        trial.watch_for(trial.patience, unless=reported)
        assert reported(), f"{site.name} reports no invalid block"
    for site in deceived:
        assert site.runs, f"the node of {site.name} has ended after an invalid block"
        trial.check_host_named(site)


def _replace_liar(trial: Trial, kind: str, deceived: list[Site], rng: Random) -> str:
    """The partners move the chain, while the host goes on lying or is switched off. It rejoins as it is."""
    liar, heir = trial.consortium.host, rng.choice(trial.consortium.partners)
    is_switched_off = rng.random() < SWITCHED_OFF_SHARE
    seen = {site: len(site.events) for site in trial.sites}
    with trial.distrusting(liar):
        with lying_host(trial, kind, deceived, rng) as told:
            await_invalid_block(trial, deceived, seen)
            if is_switched_off:
                liar.kill()
            trial.operator.move_chain(heir)
            trial.watch_for(trial.patience, unless=lambda: heir.reported("moved", after=seen[heir]))
            assert heir.reported("moved", after=seen[heir]), f"{heir.name} does not run the chain"
        _restart(trial, [liar], rng)
        trial.watch_for(REJOIN_SECONDS, unless=lambda: liar.reported("moved", after=seen[liar]))
        if not liar.reported("moved", after=seen[liar]) and liar.reported("rounds lacking", after=seen[liar]):
            trial.operator.give_up_forged_rounds(liar)
        trial.await_rounds([NETWORK])
    for site in trial.sites:  # as it would at night; the earlier backup knows of no move
        site.back_up()
    return f"{told}, and {'is switched off' if is_switched_off else 'runs'} during the move"


FAULTS: dict[str, Callable[[Trial, Site, Random], str]] = {
    fault.__name__.replace("_", "-"): fault
    for fault in (
        *(kill, kill_two, kill_all, full_disk, packet_loss, deaf, mute, clock, clock_restart, clock_restore),
        *(snapshot, snapshot_restart_all, snapshot_alone, restore),
        *(damaged_chain, damaged_database, damaged_blob, twin, expired_certificate),
        *(false_answers, false_block, false_challenge, false_sender),
    )
}
