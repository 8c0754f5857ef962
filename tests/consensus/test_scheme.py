"""The table of schemes is complete, and agrees with what configurations and payloads allow."""

from dataclasses import replace

import pytest
from support.histories.network_walk import NetworkWalk
from support.histories.plan_walk import plan_config
from support.histories.risk_walk import RiskWalk
from support.histories.sum_walk import of_forecasts

from ledgerfed.consensus.scheme import SCHEMES, scheme_of, shard_limit, sum_rules
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.task import IMPLIED, implied_task
from ledgerfed.protocol.update import Exchange, read_payload

CONFIGS = {
    Exchange.INFORMATION: lambda: replace(of_forecasts(), privacy=None),
    Exchange.NEWTON: lambda: RiskWalk().config,
    Exchange.VECTOR: lambda: NetworkWalk().config,
    Exchange.SUM: lambda: plan_config(hidden=False),
}


@pytest.mark.parametrize("exchange", Exchange)
def test_every_exchange_has_a_scheme_a_decoder_and_a_task(exchange):
    assert SCHEMES[exchange].is_retired == (exchange not in CONFIGS)
    if exchange is Exchange.SUM:
        with pytest.raises(InvalidValueError, match="names its task"):
            replace(CONFIGS[exchange](), task=None)
    else:
        assert implied_task(exchange, has_builtin_model=False) in IMPLIED
    opening = Opening(
        round=1,
        index=0,
        base_model=bytes(32),
        update_hash=bytes(32),
        n_samples=1,
        schema=bytes(32),
        salt=bytes(32),
    )
    with pytest.raises(InvalidValueError):
        read_payload(b"", opening, exchange)


@pytest.mark.parametrize("exchange", CONFIGS)
def test_a_scheme_has_shards_if_its_models_have(exchange):
    config = CONFIGS[exchange]()
    assert scheme_of(config).has_shards == bool(config.genesis_model().shards) == (shard_limit(config) > 0)


@pytest.mark.parametrize("exchange", CONFIGS)
def test_a_configuration_takes_secure_sums_if_its_scheme_has_them(exchange):
    config = CONFIGS[exchange]()
    config = replace(config, min_updates=len(config.summands) or 3)
    if SCHEMES[exchange].summed is None:
        with pytest.raises(InvalidValueError, match="secure aggregation is for"):
            replace(config, privacy=SecureSum())
        with pytest.raises(InvalidValueError, match=f"the scheme {exchange} has no secure aggregation"):
            sum_rules(BatchStart.of(config, config.genesis_model(), None))
    else:
        start = BatchStart.of(replace(config, privacy=SecureSum()), config.genesis_model(), None)
        assert sum_rules(start).blocks(start)
