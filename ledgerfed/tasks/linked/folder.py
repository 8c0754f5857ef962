"""The files of the task `linked` in a study's folder. Only the directory's owner reads them."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import AbstractContextManager
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Final

from ledgerfed.display.notes import Note, Weight, kind_of, weight_of
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole
from ledgerfed.store.lock import locked

FOLDER: Final = "linked"


@dataclass(frozen=True, slots=True)
class LinkedFolder:
    """Where a member keeps this task's files; `home` is its study's folder."""

    home: Path

    @property
    def service(self) -> Path:
        """The folder that only the service has, from its proposal on."""
        return self.home / FOLDER / "service"

    @property
    def keys(self) -> Path:
        """The service's keys, until its scores are certified."""
        return self.service / "keys.bin"

    @property
    def users(self) -> Path:
        """The service's encoded users, as long as it has its keys."""
        return self.service / "users.bin"

    @property
    def table_users(self) -> Path:
        """Those of the `users` who are in the table. Once it exists, nobody can be taken out of the table."""
        return self.service / "table-users.bin"

    @property
    def model(self) -> Path:
        """The service's model."""
        return self.service / "model.json"

    @property
    def service_report(self) -> Path:
        """The `ServiceReport`."""
        return self.service / "report.json"

    @property
    def reply_mark(self) -> Path:
        """An empty file. Once it exists, nobody can be taken out of the hospital's reply."""
        return self.home / FOLDER / "hospital" / "reply-begun"

    @property
    def scores(self) -> Path:
        """The scores of a hospital's linked patients, as the table of a modality."""
        return self.home / FOLDER / "hospital" / "scores.csv"

    @property
    def hospital_report(self) -> Path:
        """The `HospitalReport`."""
        return self.home / FOLDER / "hospital" / "report.json"

    @property
    def withdrawal_timings(self) -> Path:
        """How early each withdrawal came, by the keyed hash of its id."""
        return self.home / FOLDER / "withdrawals.json"

    def locked(self) -> AbstractContextManager[None]:
        """Return the lock under which users and scores are written, and a withdrawal erases from them."""
        return locked(self.home / f"{FOLDER}.lock")

    def write(self, path: Path, data: bytes) -> None:
        """Write one of these files, so that it survives a power failure."""
        (self.home / FOLDER).mkdir(mode=0o700, exist_ok=True)
        path.parent.mkdir(mode=0o700, exist_ok=True)
        write_whole(path, data, private=True)

    def read_service_report(self) -> ServiceReport | None:
        """Return how the study has ended for the service; None before that. ConfigurationError: damaged."""
        try:
            fields = json.loads(self.service_report.read_bytes())
            left_out = {int(member): why for member, why in fields.pop("left_out").items()}
            fields |= {name: tuple(fields[name]) for name in ("used", "contradicting")}
            notes = tuple(Note(text, kind, Weight(weight)) for text, kind, weight in fields.pop("notes"))
            return ServiceReport(left_out=left_out, notes=notes, **fields)
        except FileNotFoundError:
            return None
        except (AttributeError, KeyError, OSError, TypeError, ValueError) as error:
            raise _damaged(self.service_report, error) from error

    def read_hospital_report(self) -> HospitalReport | None:
        """Return how the study has ended for a hospital; None before that. ConfigurationError: damaged."""
        try:
            return HospitalReport(**json.loads(self.hospital_report.read_bytes()))
        except FileNotFoundError:
            return None
        except (OSError, TypeError, ValueError) as error:
            raise _damaged(self.hospital_report, error) from error

    def write_report(self, report: ServiceReport | HospitalReport) -> None:
        """Write how the study has ended for this member."""
        path, fields = self.hospital_report, asdict(report)
        if isinstance(report, ServiceReport):
            path = self.service_report
            fields["notes"] = [(note, kind_of(note), weight_of(note)) for note in report.notes]
        self.write(path, json.dumps(fields, indent=1).encode())


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceReport:
    """How a study has ended for its service. Hospitals are registry indices.

    Attributes:
        failure: why there is no model, with the remedy; empty if there is one.
        users: how many users are in the table.
        used: the hospitals whose replies are behind the model.
        left_out: why each other hospital's is not.
        contradicting: those whose replies contradict the others'; before rules 13 they were `used`.
        patients: the number of linked patients at the hospitals that are used, with its noise.
        events: the number of those with the event, likewise.
        patients_noise: the standard deviation of the noise on `patients`.
        events_noise: the same for `events`.
        notes: what else the service should know, such as columns that were left out.
    """

    failure: str = ""
    users: int = 0
    used: tuple[int, ...] = ()
    left_out: Mapping[int, str] = field(default_factory=dict)
    contradicting: tuple[int, ...] = ()
    patients: float = 0.0
    events: float = 0.0
    patients_noise: float = 0.0
    events_noise: float = 0.0
    notes: tuple[str, ...] = ()

    @property
    def uses_contradicting(self) -> bool:
        """Whether a reply that contradicts the others' is behind the model."""
        return any(hospital in self.used for hospital in self.contradicting)


@dataclass(frozen=True, slots=True, kw_only=True)
class HospitalReport:
    """How a study has ended for a hospital. The counts are exact, and stay at the hospital.

    Attributes:
        failure: why it has no scores; empty if it has them.
        patients: how many patients its table has.
        linked: how many of them have a score.
        is_used: whether the service says that this hospital's reply is behind the model.
    """

    failure: str = ""
    patients: int = 0
    linked: int = 0
    is_used: bool = False


def _damaged(path: Path, error: Exception) -> ConfigurationError:
    return ConfigurationError(f"{path} cannot be read ({error}); take it from a backup")
