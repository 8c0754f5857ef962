"""A path of a release gives today's own objects, and says where they are now."""

import pickle
import subprocess
import sys
from importlib import import_module

import pytest

from ledgerfed.compat.modules import today

pytestmark = pytest.mark.filterwarnings("ignore::FutureWarning")


@pytest.mark.parametrize("old", ["risk.options", "runtime.node", "node.agent", "node.looks", "pins"])
def test_a_module_is_the_same_under_both_paths(old):
    assert import_module(f"ledgerfed.{old}") is import_module(today(f"ledgerfed.{old}"))


def test_importing_a_module_hides_no_function_of_its_name():
    import_module("ledgerfed.series.split")
    assert import_module("ledgerfed.series").split is import_module("ledgerfed").split


def test_a_pickle_of_a_release_finds_its_class():
    assert pickle.loads(b"cledgerfed.models.ar\nAR\n.") is import_module(today("ledgerfed.models.ar")).AR


@pytest.mark.parametrize("name", ["risk.nothing", "node.nothing", "node.runtime.nothing", "nothing"])
def test_what_no_release_had_is_not_found(name):
    with pytest.raises(ModuleNotFoundError, match=f"ledgerfed.{name}"):
        import_module(f"ledgerfed.{name}")


@pytest.mark.integration
def test_an_old_import_warns_once_at_the_callers_line():
    program = "import ledgerfed.protocol\nfrom ledgerfed.replay.words import namer"
    said = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stderr
    (line,) = said.splitlines()
    assert line.startswith("<string>:2: FutureWarning: ledgerfed.replay.words is deprecated")
    assert line.endswith("use ledgerfed.protocol.replay.words")
