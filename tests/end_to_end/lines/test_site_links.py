"""Real nodes behind the relay: where shards travel, and what a firewall that forgets connections costs."""

import pytest
from support.lines.sites import Sites
from support.lines.studies import start_network_study, start_statistics_study

pytestmark = [pytest.mark.integration, pytest.mark.slow]
MEMBERS = 4
UPDATE_BYTES = 1_000_000


def test_shards_of_members_that_listen_do_not_pass_the_founder(tmp_path):
    with Sites(tmp_path, MEMBERS) as sites:
        sites.relay.throttle(mbit=20, round_trip_ms=80)
        sites.found(listening=range(MEMBERS))
        start_network_study(sites, "net", values=UPDATE_BYTES, rounds=2)
        sites.wait("certified", study="net")
        before = {site: site.line.uplink.carried for site in sites}
        sites.wait("finished", study="net")
        for site in sites:
            assert site.line.uplink.carried - before[site] < 1.5 * (MEMBERS - 1) * UPDATE_BYTES


@pytest.mark.parametrize("number", [0, 3], ids=["founder", "member"])
def test_forgotten_connections_abort_no_round(tmp_path, number):
    with Sites(tmp_path, MEMBERS) as sites:
        sites.relay.throttle(mbit=20, round_trip_ms=80)
        sites.found()
        start_statistics_study(sites, "cox")
        sites[number].wait("open", study="cox", count=2)
        sites[number].line.forget_connections()
        sites.wait("converged", study="cox")
        assert not any(site.events("abort") for site in sites)
