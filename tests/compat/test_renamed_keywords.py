"""Parameters that were renamed still take their released names."""

from __future__ import annotations

from importlib import import_module
from inspect import signature
from operator import attrgetter

import pytest
from node.rounds.conftest import configuration

from ledgerfed.compat.python.keywords import RENAMED
from ledgerfed.runtime.chain.replica import still_missing

CASES = [(module, path, names) for module, paths in RENAMED.items() for path, names in paths.items()]


def test_a_released_keyword_gives_todays_result_and_warns() -> None:
    config = configuration()
    with pytest.warns(FutureWarning, match=r"still_missing\(own=...\) is deprecated"):
        missing = still_missing([1], config, own=0, quiet=0.0)
    assert missing == still_missing([1], config, index=0, quiet=0.0) == len(config.committee) - 2


@pytest.mark.parametrize(("module", "path", "names"), CASES)
def test_each_released_keyword_reaches_todays_parameter(module, path, names) -> None:
    function = attrgetter(path)(import_module(f"ledgerfed.{module}"))
    old, new = names.split("=")
    assert new in signature(function).parameters
    with pytest.warns(FutureWarning), pytest.raises(TypeError, match="missing") as lacking:
        function(**{old: None})
    assert repr(new) not in str(lacking.value)
