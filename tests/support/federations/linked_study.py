"""The directories of a service and three hospitals after a study of the task `linked`, without any node.

The proposal, the fit and the files are real. The totals are added in clear and without noise, so that the
model is the same each time, and the certified messages are empty.
"""

import numpy as np

from ledgerfed.data.tables.source import Source
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.task import LINKED, TaskId
from ledgerfed.tasks.linked.folder import HospitalReport, LinkedFolder, ServiceReport
from ledgerfed.tasks.linked.model.directions import Directions
from ledgerfed.tasks.linked.model.fit import fit_model
from ledgerfed.tasks.linked.model.patients import read_patients
from ledgerfed.tasks.linked.model.scores import score_table
from ledgerfed.tasks.linked.model.totals import NoiseLevels, NoisyTotals
from ledgerfed.tasks.linked.model.users import Users
from ledgerfed.tasks.linked.settings import LinkedSettings
from support.federations.served_studies import on_paper
from support.histories.message_walk import MessageWalk
from support.linked import linked_data
from support.statistics import shown_studies

STUDY, SERVICE = "alarm", "watch"
NAMES = (SERVICE, "north", "south", "west")
NOISE = NoiseLevels(with_event=1.8, without_event=4.0, events=4.9, patients=4.0)
"""About that of epsilon 3; the fit is told of it."""


def generated_data():
    return linked_data(users=360, hospitals=3, new=60)


def study_folder(sites, name):
    return sites.home(name) / "studies" / STUDY


def finished_study(root, data=None):
    """Return the sites; their tables are in `root`, as `LinkedData.write` names them."""
    files = (data or generated_data()).write(root)
    sites = on_paper(root, NAMES)
    sites.propose(SERVICE, STUDY, files["users"], task=LINKED, modalities={"vitals": str(files["vitals"])})
    sites.share()
    for name in NAMES[1:]:
        sites.approve(name, STUDY, files[name])
    users = Users.from_bytes(LinkedFolder(study_folder(sites, SERVICE)).users.read_bytes())
    plan = LinkedSettings(name=STUDY, members=4, times=users.times, signals=users.signals).plan()
    walk = MessageWalk(plan, TaskId(LINKED, "1"), sizes=(512, 128, 128, 128)).finish()
    sites.start_on_paper(SERVICE, STUDY, walk.federation.contract)
    for name in NAMES:
        folder = study_folder(sites, name)
        if name in NAMES[:2]:
            shown_studies.index(walk, folder, NAMES)
            (folder / "messages").mkdir()
            (folder / "messages" / "model.bin").write_bytes(encode_model(walk.standing.model))
    fit_again(sites)
    return sites


def fit_again(sites, *, reversed_at=None, left_out=None):
    """Write the service's model and north's scores; a hospital may have reversed outcomes, or be left out.

    Reversed outcomes stay in the model, as under rules before 13.
    """
    service = LinkedFolder(study_folder(sites, SERVICE))
    users = Users.from_bytes(service.users.read_bytes())
    directions = Directions.of(users.columns)
    places = {name: place for place, name in enumerate(users.names)}
    tables, replies = {}, {}
    for index, name in enumerate(NAMES):
        if name not in (SERVICE, left_out):
            tables[name] = read_patients(Source(str(sites.root / f"{name}.csv")), users.times)
            replies[index] = _totals(
                tables[name], directions.rows(users.columns), places, is_reversed=name == reversed_at
            )
    fit = fit_model(users, directions, replies, keeps_opposed=True)
    service.write(service.model, fit.model.to_bytes())
    service.write_report(
        ServiceReport(
            users=len(users),
            used=tuple(replies),
            left_out={NAMES.index(left_out): "it left the study before its reply"} if left_out else {},
            contradicting=fit.contradicting,
            patients=fit.patients,
            events=fit.events,
            patients_noise=NOISE.patients * len(replies) ** 0.5,
            events_noise=NOISE.events * len(replies) ** 0.5,
            notes=(*users.notes, *fit.notes),
        )
    )
    log_odds, patients = fit.model.log_odds(users.columns), tables["north"]
    scores = [log_odds[places[name]] if name in places else None for name in patients.names]
    hospital = LinkedFolder(study_folder(sites, "north"))
    hospital.write(hospital.scores, score_table(patients, scores, fit.own_event_effect))
    linked = len(scores) - scores.count(None)
    hospital.write_report(HospitalReport(patients=len(patients), linked=linked, is_used=True))


def _totals(patients, rows, places, *, is_reversed):
    pairs = [pair for pair in zip(patients.names, patients.outcomes, strict=True) if pair[0] in places]
    own = rows[[places[name] for name, _ in pairs]]
    has_event = np.array([outcome != is_reversed for _, outcome in pairs])
    return NoisyTotals(
        with_event=own[has_event].sum(axis=0),
        without_event=own[~has_event].sum(axis=0),
        events=float(has_event.sum()),
        patients=float(len(own)),
        noise=NOISE,
    )
