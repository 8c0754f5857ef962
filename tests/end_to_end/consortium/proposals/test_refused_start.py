"""A proposer whose account the chain refuses learns that from `status`."""

import pytest
from support.forecast.daily_series import daily

from ledgerfed.errors import ConfigurationError
from ledgerfed.node.runtime.studies.running.start_failure import noting_start_failure


def test_status_has_the_refusal_and_its_remedy_until_an_attempt_succeeds(sites):
    table = sites.root / "visits.csv"
    daily(names=("north",))[["ds", "y"]].to_csv(table, index=False)
    folder = sites.propose("north", "visits", table).folder
    sites.share()
    for name in sites.names[1:]:
        sites.approve(name, "visits", table)
    sites.share()

    with pytest.raises(ConfigurationError), noting_start_failure(folder):
        raise ConfigurationError("the account cannot pay; fund the account")
    told = sites.done("north", "status")
    assert "cannot start the study 'visits': the account cannot pay.\n  Fund the account." in told

    with noting_start_failure(folder):
        pass
    assert "cannot pay" not in sites.done("north", "status")
