"""Waiting studies among directories without nodes.

A `World` stands in for the nodes and the chain. It passes the signed documents on, deploys a contract for
each node that has its turn, asks the sites' limits, writes the notes on who is away, and carries out the
removals that a quorum has voted for.
"""

import json
import re
import shlex
import shutil
import time
from contextlib import suppress
from dataclasses import asdict
from itertools import combinations

from ledgerfed.errors import ConflictError
from ledgerfed.membership.epochs import without_place
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.studies.book import SIGNED, StudyBook
from ledgerfed.membership.studies.genesis import configuration_of
from ledgerfed.membership.studies.waiting import (
    TURN_SECONDS,
    Awaits,
    has_turn,
    may_deploy,
)
from ledgerfed.node.runtime.health.standing import LedgerSummary, RosterSummary
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import founded, own_signer, remembered
from ledgerfed.node.runtime.studies.ending import closing
from ledgerfed.node.runtime.studies.overview import Part, summary_named
from ledgerfed.node.runtime.studies.proposals.answering import hurry_study, invite_to_study
from ledgerfed.node.runtime.studies.running.limits import SiteLimits
from ledgerfed.node.runtime.studies.running.rosters import Rosters, read_rosters, write_rosters
from ledgerfed.node.runtime.studies.running.shrinking import Shrinking
from ledgerfed.protocol.charter import SignedStart, Start, study_digest
from ledgerfed.protocol.quorum import quorum
from ledgerfed.transport import Peer
from support.federations import consortium
from support.statistics import generated_studies

NAMES = (*consortium.NAMES, "coast")
INVITED, STUDY = consortium.NAMES, "line"
SEVERAL = (STUDY, "again", "third")
DEPLOYING_SECONDS = 5
"""From a node's decision to deploy until the others have its start."""


def with_proposal(root):
    """North has proposed a plan of sums to all but Coast, with the defaults."""
    sites = consortium.on_paper(root, NAMES)
    (plan := sites.root / "plan.toml").write_text(generated_studies.PLAN)
    table, *_ = (generated_studies.write_table(sites, STUDY, "statistics", name) for name in NAMES)
    offer = {"invited": INVITED}
    sites.propose("north", STUDY, table, offer, task="statistics", options={"plan": str(plan)})
    sites.share()
    return sites


class World:
    """A copy of the directories, with a clock and with nodes that may be away.

    The `chain` has each study's federation file in force, and `summed` the one of its first sum. Members have
    `accepted` exposures, as (study, member, site).
    """

    def __init__(self, proposed, root, patch):
        self.sites, self.tables = consortium.copied(proposed, root), proposed.root / "tables" / STUDY
        self.now, self.away, self.votes, self.said = time.time(), set(), {}, []
        self.chain, self.summed, self.accepted, self.limits = {}, {}, set(), {}
        self.addresses = dict(zip(NAMES, founded(self.sites.home("north")).addresses, strict=True))
        self.members, self.books = [*NAMES], {name: StudyBook(self.sites.home(name)) for name in NAMES}
        self.studies, self.shrinking = [], {}
        for study in SEVERAL:
            if self.folder("north", study).exists():
                self.follow_too(study)
        patch.setattr(time, "time", lambda: self.now)

    def follow_too(self, study):
        """Let the nodes start and run a study that is proposed."""
        self.studies.append(study)
        tell = CallbackReporter(self.said.append)
        for name in NAMES:
            self.shrinking[name, study] = Shrinking(self.folder(name, study), self.addresses[name], tell)

    @property
    def here(self):
        return [name for name in self.members if name not in self.away]

    def folder(self, name, study=STUDY):
        return self.sites.home(name) / "studies" / study

    def record(self, name, study):
        return self.books[name].record_in(self.folder(name, study))

    def summary(self, name, study=STUDY):
        return summary_named(self.sites.home(name), study)

    def approve(self, name, study=STUDY, **fields):
        self.sites.approve(name, study, self.tables / f"{name}.csv", **fields)

    def objection(self, name, study):
        """Return what the site's limits say; as in a node, they last as long as the study."""
        folder, file = self.folder(name, study), self.chain[study]
        if (name, study) not in self.limits:
            site = remembered(folder).site(folder, consortium.QUIET)
            self.limits[name, study] = SiteLimits(site, file.config, self.addresses[name])
        return self.limits[name, study](file.config, file.addresses, study in self.summed) or ""

    def step(self, seconds=1):
        """Let time pass, in which the running nodes do what they do by themselves."""
        self.now += seconds
        for study in self.studies:
            self._share(study)
            if study not in self.chain:
                self._start(study)
                self._share(study)
        self._note()
        before = {**self.chain}
        for study, file in before.items():
            for name in self._running(study):
                record = self.record(name, study)
                overdue = self.shrinking[name, study].overdue(record)
                gone = [one for one, at in file.places.items() if file.addresses[at] in record.leavers]
                gone += [one for one in file.places if one not in self.members]
                for other in (*gone, *(file.names[one.index] for one in overdue)):
                    self.vote(name, other, study)
        if before != self.chain:
            self._note()

    def vote(self, name, other, study=STUDY):
        file, votes = self.chain[study], self.votes.setdefault((study, other), set())
        votes.add(name)
        voters = [file.places[one] for one in votes if one in file.places and one in self.here]
        if other in file.places and quorum(file.config.committee).is_met(voters):
            with suppress(ConflictError):
                self._put_in_force(study, without_place(file, file.places[other]))

    def remove(self, name):
        file = founded(self.sites.home(name))
        after = without_place(file, file.places[name])
        self.members.remove(name)
        for one in self.members:
            write_federation_file(self.sites.home(one) / FOUNDED, after)

    def follow(self, name, study=STUDY):
        """Run the command that a site is told; one that is asked for a first answer approves."""
        summary = self.summary(name, study)
        match shlex.split(summary.wait.command)[1:] if summary.wait else ():
            case ["study", "show", _] if summary.part is Part.ASKED:
                self.approve(name, study)
            case ["study", "start", _]:
                hurry_study(self.sites.home(name), study)
            case ["study", "approve", _, "--least", least]:
                self.approve(name, study, least=int(least), keeps_rows=True)
            case ["study", "invite", _, guest]:
                invite_to_study(self.sites.home(name), study, [guest])
            case ["study", "close", _]:
                closing._vote(self.books[name], self.record(name, study), "")
            case ["remove", other, "--study", _]:
                self.vote(name, other, study)
            case ["status", "--study", _] if re.search(rf"each of [\w, ]*{name}[\w, ]* must", summary.detail):
                exposed = re.findall(rf"`ledgerfed study approve {study} --expose (\w+)`", summary.detail)
                self.approve(name, study, expose=exposed)
                names = {f"0x{address.hex()}": one for one, address in self.addresses.items()}
                self.accepted |= {(study, name, names.get(one, one)) for one in exposed}
            case ["study", "show", _] | ["status", "--study", _] if study in self.chain:
                assert summary.wait.awaits is not Awaits.SITE or "--expose" in summary.detail
                assert summary.wait.at_deadline == "each site can close it alone"
                if summary.wait.until <= self.now:  # it needs the consent of a member that stays away
                    closing._vote(self.books[name], self.record(name, study), "")
            case words:
                assert words[:2] in ((), ["study", "show"]), words

    def _running(self, study):
        members = (name for name in self.here if name in self.chain[study].places)
        return [name for name in members if self.record(name, study).stage == "started"]

    def _share(self, study):
        folders = [self.folder(name, study) / SIGNED for name in self.here]
        found = {path.name: path for folder in folders for path in folder.glob("*.json")}
        for folder in folders:
            for path in found.values():
                if not (folder / path.name).exists():
                    shutil.copy(path, folder)

    def _start(self, study):
        """Let every node deploy whose turn comes before it has heard of another's start."""
        present, now, turns = [self.addresses[name] for name in self.members], int(self.now), []
        for name in self.here:
            record, own = self.record(name, study), self.addresses[name]
            charter = record.due_charter(present, now)
            if charter and may_deploy(record, charter, present, own, now):
                turns.append((deploys_at(record, own, now), name, charter))
        if not turns:
            return
        first, name, charter = min(turns)
        assert [one for at, one, _ in turns if at <= first + DEPLOYING_SECONDS] == [name], "two contracts"
        record, block = self.record(name, study), 9 + len(self.chain)
        said = {"approvals": charter.approvals, "contract": bytes([block]) * 20, "time": now}
        start = Start(proposal=record.proposal.hash(), block=block, **said)
        digest = study_digest(record.proposal.federation, start)
        signed = SignedStart(start, own_signer(self.sites.home(name)).sign_digest(digest))
        for one in NAMES:  # a node that was away catches up before it does anything else
            self.books[one].add_start(self.record(one, study), signed)
        names = {address: one for one, address in self.addresses.items()}
        peers = tuple(Peer(address, name=names[address]) for address in charter.members)
        federation = self.record(name, study).federation
        self._put_in_force(
            study, FederationFile(federation, block, bytes(32), configuration_of(charter), peers)
        )

    def _put_in_force(self, study, file):
        """Only those who are still members get an epoch's file."""
        self.chain[study] = file
        for name in file.places:
            write_federation_file(self.folder(name, study) / FOUNDED, file)

    def _note(self):
        rosters = {}
        for study, file in self.chain.items():
            contract, sealed = (
                file.federation.contract,
                (self.summed[study].addresses,) if study in self.summed else (),
            )
            epoch = len(file.members) - len(file.places)
            rosters[contract] = Rosters(contract=contract, epoch=epoch, members=file.addresses, sealed=sealed)
        for name in self.here:
            home, note = self.sites.home(name), {"at": int(self.now)}
            (home / "peers.json").write_text(json.dumps(note | {"index": NAMES.index(name)}))
            if rosters != read_rosters(home):
                write_rosters(home, rosters)
            for study in self.chain:
                if (self.folder(name, study) / FOUNDED).exists():
                    (self.folder(name, study) / "peers.json").write_text(
                        json.dumps(note | self._sight(name, study))
                    )

    def _sight(self, name, study):
        file = self.chain[study]
        if name not in file.places:
            return {"is_out": True}
        config, summed = file.config, self.summed[study].config.summands if study in self.summed else ()
        standing = LedgerSummary(
            *(3, True, 0, 1, "open", 1 if summed else None, tuple(file.places.values())),
            *(config.committee, quorum(config.committee).needed, config.min_updates, None, False),
            roster=RosterSummary(config.summands, halted_by=tuple({*summed} - {*config.summands})),
        )
        away = [at for one, at in file.places.items() if one not in self.here]
        objection = (
            self.objection(name, study) if self.record(name, study).runs_at(self.addresses[name]) else ""
        )
        return {"standing": asdict(standing), "away": away, "under_way": {}, "objection": objection}

    def seal(self):
        """Let the first sum of each study be made in which all can send."""
        for study, file in self.chain.items():
            summaries = (self.summary(name, study) for name in file.places)
            is_due = study not in self.summed and {*file.places} <= {*self.here}
            if is_due and all(one.state == "running" and not one.wait for one in summaries):
                self.summed[study] = file
                self._note()

    def exposed(self):
        """Return the sites that two sums show without consent, from the sums alone."""
        found = set()
        for pair in combinations(self.summed, 2):
            first, second = ({*self.summed[study].places} for study in pair)
            if len(first ^ second) <= 2:
                found |= {site for site in first ^ second if not any(self._allows(one, site) for one in pair)}
        return found

    def _allows(self, study, site):
        accepting = {name for name in NAMES if (study, name, site) in self.accepted}
        return site in accepting or accepting >= {*self.summed[study].places} - {site}


def deploys_at(record, own, asked):
    """Return when a node deploys, within the time that its member is told."""
    waits = range(len(record.invited) * TURN_SECONDS)
    return asked + next(waited for waited in waits if has_turn(record, own, asked + waited, waited))
