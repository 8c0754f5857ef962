"""The work of an evaluation in pieces: for each table ledgerfed's part and the rivals', and the risk task."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from importlib.metadata import distributions
from typing import Any, Final

from ledgerfed.cli.evaluation import convergence
from ledgerfed.cli.evaluation.baselines import of_rivals, of_table, rival_errors
from ledgerfed.cli.evaluation.federated import forecast_errors, known_at
from ledgerfed.cli.evaluation.four_measures import forecast_measures, risk_measures
from ledgerfed.cli.evaluation.pieces import Piece, fingerprint
from ledgerfed.cli.evaluation.ratios import WITH_OPEN
from ledgerfed.cli.evaluation.tables import RISK, Case, Table, find_cases
from ledgerfed.data.datasets import liver
from ledgerfed.data.series import Panel
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.tasks.forecast.model.plugins import model_files
from ledgerfed.tasks.forecast.model.zero_shot import place
from ledgerfed.tasks.forecast.simulation.backtest import most_tested, places
from ledgerfed.tasks.forecast.simulation.comparison import TOGETHER

FEW: Final = 4
"""How many series a quick trial has."""
_MODES: Final = (SECURE_SUM, OPEN)
"""The default first."""
Trial = tuple[str, str, int, int | None]
"""A trial's name, that of the case, the number of the table, and how many series it has at most."""


@dataclass(frozen=True, slots=True)
class Plan:
    """An evaluation's pieces: ledgerfed's `own`, the `rivals` of each or none, and the `risk` task's."""

    own: tuple[Piece, ...]
    rivals: tuple[Piece, ...]
    risk: tuple[Piece, ...]

    @property
    def pieces(self) -> tuple[Piece, ...]:
        """All pieces, the longest first."""
        return (*self.risk, *self.rivals, *self.own)

    def results(self, found: Mapping[Piece, Mapping[str, Any]]) -> dict[str, Any]:
        """Return results.json: errors by `series`, `convergence` and `measures` by mode, and `notes`."""
        own, risk = ([found[piece] for piece in pieces] for pieces in (self.own, self.risk))
        rivals = [found[piece] for piece in self.rivals] or [{}] * len(own)
        series = [one for pair in zip(own, rivals, strict=True) for one in _series(*pair)]
        rounds: list[Mapping[str, Any]] = []
        measures: list[Mapping[str, Any]] = []
        for mode in _MODES:
            of_forecasts = [one["rounds"][mode] for one in own]
            rounds += [*of_forecasts, *(one["rounds"][mode] for one in risk)]
            measures += map(asdict, forecast_measures(series, of_forecasts, mode))
            measures += [one["measures"][mode] for one in risk]
        notes = [note for one in own for note in one["notes"]]
        return {"series": series, "convergence": rounds, "measures": measures, "notes": notes}


def plan(cases: Sequence[Case], *, quick: bool, baselines: bool, risk: bool) -> Plan:
    """Return the work on these cases; `baselines` need the extra `compare`."""
    rivals = _rival_trials(cases, quick=quick) if baselines else ()
    return Plan(trials(cases, quick=quick), rivals, (_risk_trial(),) if risk else ())


def trials(cases: Sequence[Case], *, quick: bool) -> tuple[Piece, ...]:
    """Return ledgerfed's piece for each table of these cases; a quick one is a few series of the first table.

    Where the machine's pretrained model takes part in the forecasts, the results have names of their own.
    """
    weights, machine = place(), _of_machine()
    suffix = "-pretrained" if weights is not None and weights.is_file() else ""
    return tuple(
        Piece(name + suffix, (name + suffix, *rest), do, fingerprint(rows, machine))
        for (name, *rest), rows in _tables(cases, quick=quick)
    )


def _rival_trials(cases: Sequence[Case], *, quick: bool) -> tuple[Piece, ...]:
    """Return the rivals' piece for each of the `trials`."""
    rivals = of_rivals()
    return tuple(
        Piece(f"{trial[0]}-rivals", trial, do_rivals, fingerprint(rows, rivals), independent=True)
        for trial, rows in _tables(cases, quick=quick)
    )


def _risk_trial() -> Piece:
    """Return the piece of the risk task."""
    return Piece(RISK, None, do_risk, fingerprint(liver.FILE.read_bytes(), _of_machine()))


def do(trial: Trial) -> dict[str, Any]:
    """Return ledgerfed's errors for each series of a table, with its line, and the rounds by mode."""
    from ledgerfed.sdk.simulate import simulate

    table, h = _table(trial)
    lines = {panel.name: line for line, own in table.items() for panel in own}
    panels, cutoffs = _tested(table, h)
    notes: list[str] = []
    hidden, shown = (forecast_errors(panels, cutoffs, h, notes.append, mode) for mode in _MODES)
    known = known_at(panels, cutoffs[0])
    played = {
        SECURE_SUM: simulate(known, h, privacy=SECURE_SUM).played,
        OPEN: simulate(known, h, privacy=OPEN, rounds=convergence.ROUNDS).played,
    }
    errors = {name: own | {WITH_OPEN: shown[name][TOGETHER]} for name, own in hidden.items() if name in shown}
    return {
        "series": [
            {"line": lines[name], "trial": trial[0], "series": name, **e} for name, e in errors.items()
        ],
        "rounds": {
            mode: {"trial": trial[0], "privacy": mode, **convergence.of_forecasts(played[mode])}
            for mode in _MODES
        },
        "notes": [f"{trial[0]}: {note}" for note in dict.fromkeys(notes)],
    }


def do_rivals(trial: Trial) -> dict[str, Any]:
    """Return the `rival_errors` of a table."""
    table, h = _table(trial)
    return rival_errors(*_tested(table, h), h)


def do_risk(_: None) -> dict[str, Any]:
    """Return the four measures of the liver trial's clinics by mode, cross-validated by patient."""
    from ledgerfed.tasks.risk.simulation.simulate import simulate_risk

    measures, rounds = {}, {}
    for mode in _MODES:
        federation = simulate_risk(*liver.load_liver(), "clinic", privacy=mode)
        rounds[mode] = {"trial": RISK, "privacy": mode, **convergence.of_risks(federation.trained)}
        measures[mode] = asdict(risk_measures(federation.held_out(), rounds[mode], mode))
    return {"measures": measures, "rounds": rounds}


def _series(own: Mapping[str, Any], rivals: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return a trial's errors by series, to six digits: those of `do`, and of `do_rivals` if it has any."""
    joined = (one | rivals.get(one["series"], {}) for one in own["series"])
    return [{k: float(f"{v:.6g}") if isinstance(v, float) else v for k, v in one.items()} for one in joined]


def _tables(cases: Sequence[Case], *, quick: bool) -> Iterator[tuple[Trial, str]]:
    """Yield each trial with the fingerprint of its table."""
    most = FEW if quick else None
    for case in cases:
        for number, table in enumerate(case.tables()):
            name = f"{case.name}-{number}" + (f"-of-{most}" if most else "")
            yield (name, case.name, number, most), of_table(*_tested(_first(table, most), case.h), case.h)
            if quick:
                return


def _table(trial: Trial) -> tuple[Table, int]:
    _, known, number, most = trial
    (case,) = find_cases(known)
    return _first(list(case.tables())[number], most), case.h


def _first(table: Table, most: int | None) -> Table:
    return {line: panels[:most] for line, panels in table.items()}


def _tested(table: Table, h: int) -> tuple[list[Panel], list[int]]:
    """Return a table's series, and the cutoffs at which `ledgerfed compare` tests them."""
    panels = [panel for own in table.values() for panel in own]
    return panels, places(most_tested(panels, h), h)


def _of_machine() -> str:
    """Return a fingerprint of the installed packages, plug-ins among them, and of the added models."""
    installed = sorted(f"{package.name} {package.version}" for package in distributions())
    return fingerprint(*installed, *(file.read_bytes() for file in model_files() if file.is_file()))
