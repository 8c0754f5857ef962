"""What four clinics train: a plan for each task and privacy mode, with the files that it needs."""

from __future__ import annotations

import re
import shutil
from dataclasses import dataclass

import numpy as np
import pandas as pd
from support.network.flower_apps import write_app

FOUNDER, *PARTNERS = NAMES = ("north", "south", "east", "west")
FORECAST, RISK, CLIENT, STATISTICS, APP = "forecast", "risk", "client", "statistics", "app"
SECURE = ("--privacy", "secure-sum")
REGRESSION = '''\
"""A linear regression on generated rows, with the methods of Flower's NumPyClient."""

import numpy as np


class Regression:
    def __init__(self, seed):
        random = np.random.default_rng(seed)
        self.x = random.normal(size=(80, 12))
        self.y = self.x @ np.linspace(-1, 1, 12) + 0.5 + random.normal(size=80) / 10

    def get_parameters(self, config):
        return [np.zeros(12, np.float32), np.zeros(1, np.float32)]

    def fit(self, parameters, config):
        slopes, level = parameters
        error = self.x @ slopes + level - self.y
        trained = slopes - 0.1 * self.x.T @ error / len(error), level - 0.1 * error.mean()
        return [array.astype(np.float32) for array in trained], len(error), {}

    def evaluate(self, parameters, config):
        slopes, level = parameters
        return float(np.mean((self.x @ slopes + level - self.y) ** 2)), len(self.y), {}
'''
CODEBOOK = """\
[columns]
age = {range = [18, 110]}
arm = {levels = ["control", "treated"]}
days = {range = [0, 730]}
dead = {levels = ["no", "yes"]}
"""
ANALYSES = {
    "table1": 'kind = "describe"\ncolumns = ["age", "dead"]\nby = "arm"',
    "survival": 'kind = "kaplan_meier"\ntime = "days"\nevent = "dead"\nby = "arm"\ntimes = [180, 365]',
    "odds": 'kind = "glm"\nformula = "dead ~ C(arm) + age"\nfamily = "binomial"',
    "hazards": 'kind = "cox"\nformula = "days ~ C(arm) + age"\nevent = "dead"',
}
METHODS_OF_RULES_8 = {
    "centres": 'kind = "glm"\nformula = "dead ~ C(arm)"\nfamily = "binomial"\nsite_effects = "random"',
    "elderly": ANALYSES["odds"] + '\nsubset = ["age >= 55"]\ncov_type = "HC0"',
    "common": ANALYSES["hazards"] + '\nbaseline = "common"',
}
FOLLOW_UP_CODEBOOK = """\
marker = {range = [0, 200]}
moved = {levels = ["no", "yes"]}
fever = {levels = ["no", "yes"]}
"""
METHODS_OF_RULES_9 = {
    "quartiles": 'kind = "describe"\ncolumns = ["age", "marker", "dead"]\nby = "arm"',
    "incidence": 'kind = "cumulative_incidence"\ntime = "days"\nevent = "dead"\ncompeting = "moved"\n'
    'by = "arm"\ntimes = [180, 365]',
    "weighted": ANALYSES["survival"] + '\npropensity = "arm ~ age"',
    "spline": 'kind = "cox"\nformula = "days ~ C(arm) + rcs(age, [48, 65, 82])"\nevent = "dead"',
    "clustered": 'kind = "glm"\nformula = "fever ~ C(arm) + age"\nfamily = "binomial"',
}
METHODS_OF_RULES_10 = {"by_site": ANALYSES["odds"] + "\nheterogeneity = true"}
FLOWER_PYTHON = '#!/bin/sh\nexec "$FLOWER_PYTHON" "$@"\n'
"""Nodes note their client's interpreter, and this one is the same on every machine."""


def write_trial(folder):
    """Write `patients-NAME.csv` for each member, with generated patients of a trial."""
    for seed, name in enumerate(NAMES):
        random, size = np.random.default_rng(seed), 90 + 20 * seed
        age, treated = random.integers(40, 90, size), random.random(size) < 0.5
        days = np.ceil(random.exponential(700 * np.exp(0.5 * treated - 0.03 * (age - 65))))
        arm, dead = np.where(treated, "treated", "control"), np.where(days <= 730, "yes", "no")
        rows = zip(range(size), age, arm, days.clip(max=730).astype(int), dead, strict=True)
        lines = (f"{name}-{','.join(map(str, row))}\n" for row in rows)
        (folder / f"patients-{name}.csv").write_text("patient_id,age,arm,days,dead\n" + "".join(lines))


def add_follow_up(folder, visits):
    """Give the trial's patients a competing event, and a row with measurements for each visit."""
    for seed, name in enumerate(NAMES, len(NAMES)):
        random, path = np.random.default_rng(seed), folder / f"patients-{name}.csv"
        patients = pd.read_csv(path)
        has_moved = (patients["dead"] == "yes") & (random.random(len(patients)) < 0.3)
        patients["moved"] = np.where(has_moved, "yes", "no")
        patients.loc[has_moved, "dead"] = "no"
        risk_of_fever = np.tile(random.beta(1, 2, len(patients)), visits)
        rows = pd.concat([patients] * visits)
        rows["marker"] = random.gamma(4, 8, len(rows)).round(2)
        rows["fever"] = np.where(random.random(len(rows)) < risk_of_fever, "yes", "no")
        rows.to_csv(path, index=False)


def write_analyses(path, *names, codebook=CODEBOOK):
    known = ANALYSES | METHODS_OF_RULES_8 | METHODS_OF_RULES_9 | METHODS_OF_RULES_10
    parts = (f'\n[[analysis]]\nname = "{name}"\n{known[name]}\n' for name in names)
    path.write_text(codebook + "".join(parts))
    return path


@dataclass(frozen=True)
class Plan:
    """`inputs` says what members bring: generated tables, the tutorial's liver patients, a client or an app.

    `decided` are the founder's further arguments of `init`, and `own` those of every member.
    With `visits`, the trial has its follow-up, and so many rows for each patient.
    """

    inputs: str = FORECAST
    decided: tuple[str, ...] = ()
    own: tuple[str, ...] = ()
    analyses: tuple[str, ...] = tuple(ANALYSES)
    visits: int = 0

    @property
    def is_secure(self):
        return SECURE[1] in self.decided

    @property
    def is_transformer(self):
        return "transformer" in self.decided

    @property
    def is_network(self):
        return self.inputs in (CLIENT, APP) or self.is_transformer

    def lay_out(self, tutorial, folder):
        """Put every member's files into a folder."""
        if self.inputs == CLIENT:
            (folder / "client.py").write_text(REGRESSION)
        elif self.inputs == APP:
            write_app(folder)
            (folder / "flower-python").write_text(FLOWER_PYTHON)
            (folder / "flower-python").chmod(0o755)
        elif self.inputs == STATISTICS:
            write_trial(folder)
            codebook = CODEBOOK
            if self.visits:
                add_follow_up(folder, self.visits)
                codebook += FOLLOW_UP_CODEBOOK
            write_analyses(folder / "plan.toml", *self.analyses, codebook=codebook)
        elif self.inputs == RISK:
            shutil.copytree(tutorial / "risk", folder / "tables")
        else:
            for name in NAMES:
                shutil.copy(tutorial / f"{name}.csv", folder)

    def arguments(self, name, folder):
        """Return what a member tells `init` or `join`; west has no laboratory values."""
        if self.inputs == CLIENT:
            files = ["--client", f"{folder}/client.py:Regression", "--option", f"seed={NAMES.index(name)}"]
        elif self.inputs == APP:
            files = ["--client", folder / "app", "--python", folder / "flower-python"]
            files += ["--option", f"partition-id={NAMES.index(name)}", "--option", "rounds=4"]
        elif self.inputs == STATISTICS:
            files = [folder / f"patients-{name}.csv"]
            files += ["--option", f"plan={folder}/plan.toml"] if name == FOUNDER else []
        elif self.inputs == RISK:
            tables = folder / "tables" / name
            kinds = [kind for kind in ("labs", "patients") if (tables / f"{kind}.csv").exists()]
            files = [tables / "outcomes.csv", *(f"--modality={kind}={tables / kind}.csv" for kind in kinds)]
        elif name == FOUNDER:
            files = [folder / f"{name}.csv", "--target", "visits"]
        else:
            files = ["--data", folder / f"{name}.csv"]
        return *files, *self.own, *(self.decided if name == FOUNDER else ())

    def edited(self, decisions, port):
        """Return the text of federation.toml with the founder's name and port, and with few features."""
        values = {
            "member": f'"{FOUNDER}"',
            "address": f'"127.0.0.1:{port}"',
            "statistics": '["last"]',
        }
        for key, value in values.items():
            decisions = re.sub(f"(?m)^{key} = .*", f"{key} = {value}", decisions)
        return decisions


_OF_RISK, _TRANSFORMER, _SHORT = ("--task", "risk"), ("--client", "transformer"), ("--option", "steps=5")
PLANS = {
    "forecast": Plan(),
    "forecast-sums": Plan(FORECAST, SECURE),
    "risk": Plan(RISK, (*_OF_RISK, "--publish-units")),
    "risk-sums": Plan(RISK, (*_OF_RISK, *SECURE)),
    "risk-noise": Plan(RISK, (*_OF_RISK, *SECURE, "--epsilon", "8")),
    "network": Plan(CLIENT, ("--name", "regression")),
    "forecast-transformer": Plan(FORECAST, _TRANSFORMER, _SHORT),
    "risk-transformer": Plan(RISK, (*_OF_RISK, "--publish-units", *_TRANSFORMER), _SHORT),
}
PLANS_OF_2E47C226 = {
    "statistics": Plan(STATISTICS, ("--task", "statistics", "--privacy", "open")),
    "statistics-sums": Plan(STATISTICS, ("--task", "statistics", *SECURE)),
    "risk-descent": Plan(RISK, (*_OF_RISK, *SECURE)),
    "flower-app": Plan(APP),
}
PLANS_OF_13704274 = {
    **{name: PLANS[name] for name in ("forecast", "risk", "network")},
    "risk-descent": PLANS_OF_2E47C226["risk-descent"],
    "statistics-methods": Plan(
        STATISTICS, ("--task", "statistics", *SECURE), analyses=(*ANALYSES, *METHODS_OF_RULES_8)
    ),
}
PLANS_OF_D8BC4538 = {
    "network": PLANS["network"],
    "risk-rules": Plan(RISK, (*_OF_RISK, "--publish-units", "--interactions")),
    "statistics-curves": Plan(
        STATISTICS,
        ("--task", "statistics", *SECURE),
        analyses=("quartiles", "incidence", "weighted", "spline"),
        visits=1,
    ),
    "statistics-clusters": Plan(
        STATISTICS,
        ("--task", "statistics", "--privacy", "open", "--cluster-col", "patient_id"),
        analyses=("clustered",),
        visits=2,
    ),
}
PLANS_OF_177D5A9E = {
    "network-sizes": Plan(CLIENT, ("--name", "regression"), ("--size", "80")),
    "risk": PLANS["risk"],
    "risk-descent": PLANS_OF_2E47C226["risk-descent"],
    "statistics-named": Plan(
        STATISTICS,
        ("--task", "statistics", "--privacy", "open"),
        ("--option", "named=true"),
        analyses=("quartiles", "by_site", "spline"),
        visits=1,
    ),
}
PLANS_OF_4D1742FF = {"risk": PLANS["risk"]}
