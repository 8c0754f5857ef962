"""A site's policy: the limits within which it takes part in studies.

Rules:
- a policy only refuses. Nothing in it approves a study;
- an objection to a study names the study's settings and the site's limit, and no count of the site's, since
  all members read it;
- a file with an unknown key or a wrong value is damaged as a whole: a misspelt limit must not go unnoticed.
"""

from __future__ import annotations

import math
import os
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass
from decimal import Decimal
from difflib import get_close_matches
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import ConfigurationError, ConflictError, InvalidValueError, NotFoundError
from ledgerfed.files import read_toml, write_whole
from ledgerfed.membership.studies.outline import EPSILON, LEVELS, Outline, decimal_text
from ledgerfed.membership.task import task_names
from ledgerfed.protocol.charter import FEWEST_IN_STUDY, MOST_INVITED
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.protocol.statistics.analysis_plan import MAX_MIN_CELL
from ledgerfed.protocol.task import CONSORTIUM, STATISTICS
from ledgerfed.store.study_folders import consortium_home

FILE: Final = "policy.toml"
EXAMPLE: Final = """\
# The limits within which this site takes part in studies. Remove the # before a limit to set it.
# Your node declines a proposal against them, and tells all members which limit it breaks.
# A study that runs gets no more data while it breaks one. A policy never approves a study.
# `ledgerfed policy` checks this file.

# The tasks that may run here: statistics, risk, forecast, network, transformer, linked, or a plug-in's name.
# tasks = ["statistics", "risk"]

# The least privacy: "open" allows all, "secure-sum" hides this site's updates,
# and "epsilon" also asks for differential privacy, which risk models can have.
# A study of the task linked meets all three at a hospital. At its service it meets only "open".
# privacy = "secure-sum"

# The least cohort that a study's rules must put behind what is disclosed: its min_cell, min_cases,
# min_units or min_series. Open statistics, networks and the service of a linked study have none.
# Studies with epsilon need none.
# A min_cell limits only what is released: members of a study see every count, however small.
# min_cohort = 5

# The least rule by which statistics are released, hidden or open: smaller counts are redacted,
# and the others are rounded to a multiple of round_to.
# min_cell = 10
# round_to = 5

# The least number of patients, machines or series that this site brings to a study.
# min_patients = 50

# The least number of other sites in a study.
# min_partners = 3

# The most epsilon that one patient may spend in all studies with noise together.
# A linked study counts at a hospital, and so does each of its reruns. Its service spends nothing.
# Studies without noise have no epsilon, and this limit does not refuse them: privacy = "epsilon" does.
# max_epsilon = 8

# An open update of a forecast names this site's model family, such as ARMA, to members and auditors.
# With false it names none. That refuses no study, and the update still shows which modalities it has.
# state_family = false
"""
_OF_A_RELEASE: Final = ("min_cell", "round_to")
_COUNTS: Final = {"min_cohort": 1 << 30, "min_patients": 1 << 30, "min_partners": MOST_INVITED - 1}
_COUNTS.update(dict.fromkeys(_OF_A_RELEASE, MAX_MIN_CELL))
MOST_DELTA: Final = Decimal("1e-6")


@dataclass(frozen=True, slots=True, kw_only=True)
class Policy:
    """The limits that EXAMPLE explains; the defaults limit nothing."""

    tasks: tuple[str, ...] | None = None
    privacy: str = OPEN
    min_cohort: int = 0
    min_patients: int = 0
    min_partners: int = 0
    max_epsilon: Decimal | None = None
    min_cell: int = 0
    round_to: int = 0
    state_family: bool = True

    @property
    def least_members(self) -> int:
        """The smallest study that has the site's partners."""
        return max(FEWEST_IN_STUDY, self.min_partners + 1)

    def objections(self, study: Outline, members: int) -> Iterator[str]:
        """Yield the limits that a study of so many members breaks, as all members may read them.

        What its outline leaves open breaks none.
        """
        if self.tasks is not None and study.task not in self.tasks:
            yield f"it runs the task {study.task!r}, which this site does not allow (tasks)"
        if study.privacy is not None and [*LEVELS].index(study.privacy) < [*LEVELS].index(self.privacy):
            asked = _asked(self.privacy) if study.role is None else f'privacy = "{self.privacy}"'
            yield f"it has {study.mode}, and this site asks for {asked} (privacy)"
        if study.privacy != EPSILON and study.cohort is not None and study.cohort < self.min_cohort:
            yield (
                f"its least cohort is {study.cohort}, and this site asks for {self.min_cohort} (min_cohort)"
            )
        for key in _OF_A_RELEASE if study.task == STATISTICS and study.cohort is not None else ():
            if (found := getattr(study, key) or 1) < (least := getattr(self, key)):
                has = f"releases with {key} = {found}" if study.round_to else "has no rule for a release"
                yield f"it {has}, and this site asks for {least} ({key})"
        if members <= self.min_partners:
            yield (
                f"it has {members - 1} other {'site' if members == 2 else 'sites'}, and this site asks for "
                f"{self.min_partners} (min_partners)"
            )
        if study.epsilon is not None and (most := self._below(Decimal(study.epsilon))):
            yield f"its epsilon is {study.epsilon}, and this site allows {most} in all (max_epsilon)"

    def own_objections(self, patients: int | None, epsilon: Decimal | None) -> Iterator[str]:
        """Yield the limits that the site's data break; these stay at the site.

        It brings so many `patients`, None if they cannot be counted. With the study, one of them may reach
        this total `epsilon`; None for a study that adds none.
        """
        if self.min_patients and (patients is None or patients < self.min_patients):
            found = "the patients cannot be counted" if patients is None else "the table has too few patients"
            yield f"{found}, and this site brings {self.min_patients} or more (min_patients)"
        if epsilon is not None and (most := self._below(epsilon)):
            yield (
                f"with it a patient may reach a total epsilon of {decimal_text(epsilon)}, and this site "
                f"allows {most} (max_epsilon)"
            )

    def delta_objections(self, study: Outline) -> Iterator[str]:
        """Yield a limit that only a new approval is held to: a larger delta would weaken `max_epsilon`."""
        if self.max_epsilon is not None and study.delta is not None and Decimal(study.delta) > MOST_DELTA:
            yield f"its delta is {study.delta}, and this site's limit is for 1e-6 or less (max_epsilon)"

    def document(self) -> dict[str, Any]:
        """Return the JSON object; the epsilon is a decimal text."""
        most = None if self.max_epsilon is None else decimal_text(self.max_epsilon)
        return asdict(self) | {"tasks": None if self.tasks is None else [*self.tasks], "max_epsilon": most}

    def lines(self) -> list[str]:
        """Return each limit in words."""
        return [*self._limits()] or ["no limit is set"]

    def _limits(self) -> Iterator[str]:
        if self.tasks is not None:
            yield f"tasks: {', '.join(self.tasks) or 'none, so every proposal is declined'}"
            for name in sorted({*self.tasks} - {*_study_tasks()}):
                yield f"  {name!r} is not installed here{_meant(name, _study_tasks())}"
        if self.privacy != OPEN:
            yield f"privacy: {_asked(self.privacy)}, or messages with this site's own noise"
        if self.min_cohort:
            yield f"min_cohort: a study without noise has a least cohort of {self.min_cohort} or more"
        if self.min_cell:
            yield f"min_cell: released statistics have no count below {self.min_cell}"
        if self.round_to:
            yield f"round_to: released statistics round their counts to {self.round_to} or more"
        if self.min_patients:
            yield f"min_patients: this site brings {self.min_patients} or more patients, machines or series"
        if self.min_partners:
            yield f"min_partners: a study has {self.min_partners} or more other sites"
        if self.max_epsilon is not None:
            yield f"max_epsilon: a patient spends {decimal_text(self.max_epsilon)} at most, in all studies"
            if self.privacy != EPSILON:
                yield f'  studies without noise give no bound, and pass; privacy = "{EPSILON}" refuses them'
        if not self.state_family:
            yield "state_family: this site's updates do not name its model family"

    def _below(self, epsilon: Decimal) -> str | None:
        """Return the site's most epsilon if it is below this one."""
        most = self.max_epsilon
        return decimal_text(most) if most is not None and most < epsilon else None


def policy_path(directory: Path) -> Path:
    """Return where the site of a node's directory, or of a study's folder, has its policy."""
    return consortium_home(directory) / FILE


def read_policy(directory: Path) -> Policy:
    """Return a site's policy; without a file, one without limits. ConfigurationError: it is damaged."""
    path = policy_path(directory)
    if not os.path.lexists(path):
        return Policy()
    try:
        document = read_toml(path, "it is a link to nowhere")
        if not document and not path.stat().st_size:  # also while an editor saves it
            raise InvalidValueError("it is empty; write your limits into it, or delete it")
        return _policy_of(document)
    except (InvalidValueError, NotFoundError, OSError, RecursionError) as error:
        raise ConfigurationError(f"{path} cannot be used: {error}") from error


def states_family(directory: Path) -> bool:
    """Return whether a site's updates may name its model family; not while its policy is damaged."""
    try:
        return read_policy(directory).state_family
    except ConfigurationError:  # the node reports that where it checks the limits
        return False


def write_example(directory: Path) -> Path:
    """Write a policy whose limits are all comments; ConflictError: the site has a policy."""
    path = policy_path(directory)
    if os.path.lexists(path):
        raise ConflictError(f"{path} exists, and is left as it is; edit it, or move it away first")
    write_whole(path, EXAMPLE.encode())
    return path


def _policy_of(document: Mapping[str, Any]) -> Policy:
    keys = field_names(Policy)
    for key in (key for key in document if key not in keys):
        raise InvalidValueError(f"{key!r:.80} is no limit{_meant(key, keys)}; there are {', '.join(keys)}")
    tasks, privacy, most = document.get("tasks"), document.get("privacy", OPEN), document.get("max_epsilon")
    if tasks is not None and not (isinstance(tasks, list) and all(isinstance(one, str) for one in tasks)):
        raise InvalidValueError(f'tasks is a list of names, such as ["risk"]; got {tasks!r:.80}')
    if not isinstance(privacy, str) or privacy not in LEVELS:
        levels = ", ".join(f'"{level}"' for level in LEVELS)
        raise InvalidValueError(f"privacy is one of {levels}; got {privacy!r:.80}")
    if most is not None and (type(most) not in (int, float) or not 0 <= most < math.inf):
        raise InvalidValueError(f"max_epsilon is a number from 0 on, without quotes; got {most!r:.80}")
    if not isinstance(state_family := document.get("state_family", True), bool):
        raise InvalidValueError(f"state_family is true or false, without quotes; got {state_family!r:.80}")
    counts = {key: document.get(key, 0) for key in _COUNTS}
    for key, count in counts.items():
        if type(count) is not int or not 0 <= count <= _COUNTS[key]:
            raise InvalidValueError(
                f"{key} is a whole number from 0 to {_COUNTS[key]}, without quotes; got {count!r:.80}"
            )
    return Policy(
        tasks=None if tasks is None else tuple(dict.fromkeys(tasks)),
        privacy=privacy,
        max_epsilon=None if most is None else Decimal(str(most)),
        state_family=state_family,
        **counts,
    )


def _asked(privacy: str) -> str:
    return LEVELS[EPSILON] if privacy == EPSILON else "secure aggregation"


def _study_tasks() -> tuple[str, ...]:
    return tuple(name for name in task_names() if name != CONSORTIUM)


def _meant(name: str, known: tuple[str, ...]) -> str:
    return "".join(f" (is it {one}?)" for one in get_close_matches(name.lower(), known, 1))
