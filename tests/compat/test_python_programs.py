"""Programs written against release 80fc69b find today what they found with that release."""

import json
import shutil
import subprocess
import sys
import warnings
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path

import numpy as np
import pytest
from compat.programs.common import BASIS, plain

import ledgerfed
from ledgerfed.compat.python import NAMES
from ledgerfed.exchange import Design

PROGRAMS = Path(__file__).parent / "programs"
pytestmark = pytest.mark.filterwarnings("ignore:.*deprecated and keeps working:FutureWarning")


def flat(value):
    return [leaf for inner in value for leaf in flat(inner)] if isinstance(value, list) else [value]


def require_as_released(name, folder, tolerance=1e-7, **options):
    found = plain(import_module(f"compat.programs.{name}").run(folder, **options))
    released = json.loads((PROGRAMS / f"{name}.json").read_text())
    released = {key: v for key, v in released.items() if key.split()[0] not in options.get("without", ())}
    assert found.keys() == released.keys()
    for key, value in released.items():
        near = [
            pytest.approx(leaf, abs=tolerance) if isinstance(leaf, float) else leaf for leaf in flat(value)
        ]
        assert [leaf for leaf in flat(found[key]) if leaf not in ADDED] == near, key


def test_panels_become_the_same_rows_and_information(tmp_path):
    require_as_released("panels", tmp_path)


ADDED = ("intermittent", "mstl", "seasonal_profile", "smoothing", "theta")
LONG_FITS = ("arima", "dynamic_regression", "linear_state_space", "markov_switching", "structural")


@pytest.mark.parametrize(
    "without", [LONG_FITS, pytest.param((), marks=pytest.mark.slow)], ids=["quick", "all"]
)
def test_built_in_families_have_the_same_parameters_and_predictions_ahead(tmp_path, without):
    # Likelihoods are maximised by another search.
    require_as_released("families", tmp_path, tolerance=2e-3, without=(*without, *ADDED))


def test_a_network_with_faults_delivers_the_same_messages(tmp_path):
    require_as_released("network", tmp_path)


@pytest.mark.ci
@pytest.mark.integration
def test_a_gateway_moves_the_contract_with_calls_that_name_only_the_round(tmp_path):
    require_as_released("gateway", tmp_path)


@pytest.mark.ci
@pytest.mark.integration
def test_a_bundle_is_verified_read_and_written_with_separate_certificates(tmp_path, demonstration):
    shutil.copy(demonstration[1]["bundle"], tmp_path / "bundle.zip")
    require_as_released("audit", tmp_path)


@dataclass(frozen=True)
class OnlyOneStep:
    """A family as f92c6ee asks for it: the fitted model has neither `family` nor `parameters`."""

    name: str = "lean"
    exchange_weight: float = 1.0

    def fit(self, design):
        return LeastSquares(np.linalg.lstsq(*design.sample())[0])


@dataclass(frozen=True)
class LeastSquares(ledgerfed.Fitted):
    theta: np.ndarray

    def one_step(self, design):
        return design.X @ self.theta


@pytest.mark.ci
@pytest.mark.integration
def test_agents_with_benches_certify_rounds_with_families_of_both_releases(tmp_path):
    require_as_released("rounds", tmp_path, last_family=OnlyOneStep())


def test_a_subclass_of_fitted_may_define_the_optional_members_in_any_way():
    @dataclass
    class Own(ledgerfed.Fitted):
        parameters: tuple
        mean: float

    assert Own((1.0,), 2.0).parameters == (1.0,)
    assert not hasattr(Own((), 0.0), "family")


NAMESAKES = {
    "cli.init": {"decide"},
    "cli.options": {"Family"},
    "node.simulation.federation": {"Member", "NetworkMember"},
}
"""Other things than `ledgerfed` exports under the same name: this `decide` chose a founder's settings, this
`Family` is a flag, and these members are nodes to simulate."""


@pytest.mark.parametrize("module", NAMES)
def test_every_released_name_is_found_where_it_was(module):
    found = import_module(f"ledgerfed.{module}")
    names = [name.partition("=")[0] for listed in NAMES[module].values() for name in listed.split()]
    assert all(getattr(found, name) is not None for name in names)
    exported = set(names) & set(dir(ledgerfed)) - NAMESAKES.get(module, set())
    assert all(getattr(found, name) is getattr(ledgerfed, name) for name in exported)
    assert not hasattr(found, "Device")


def test_only_an_old_spelling_warns_and_names_the_caller():
    times, values = np.array(["2020-01-01"], "datetime64[s]"), np.ones((1, 1))
    rows = (BASIS, times, values, values[0], np.array([True]))
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert ledgerfed.Modality("m", ("c",), times, values, True, 5).valid_for == 5
        assert ledgerfed.Modality("m", ("c",), times, values=values).units == ()
        assert Design(*rows, values[0]).standing is None
    with pytest.warns(FutureWarning, match="use units=") as told:
        assert ledgerfed.Modality("m", ("c",), ("u",), times, values).units == ("u",)
    assert [warning.filename for warning in told] == [__file__]
    with pytest.warns(FutureWarning, match="use standing="):
        assert Design(*rows, values > 0).weights is None


@pytest.mark.integration
def test_released_names_load_nothing_until_they_are_used():
    program = (
        "import sys, ledgerfed.audit, ledgerfed.data.datasets, ledgerfed.ledger;"
        "print(*sorted(name for name in sys.modules if name.startswith(('ledgerfed.', 'numpy'))))"
    )
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    assert loaded == [
        f"ledgerfed.{name}"
        for name in (
            "audit",
            "compat",
            "compat.moved_names",
            "compat.python",
            "data",
            "data.datasets",
            "ledger",
            "released",
        )
    ]
