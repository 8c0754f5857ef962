"""With the defaults on four real nodes, a planted patient reaches only those whom the table names."""

from collections import defaultdict

import pytest

from ways_out import table
from ways_out.search import Trace
from ways_out.studies import finished_studies
from ways_out.walk import walk

pytestmark = [pytest.mark.slow, pytest.mark.ci]


@pytest.fixture(scope="module")
def findings(tmp_path_factory):
    with finished_studies(tmp_path_factory.mktemp("sites")) as studies:
        return walk(studies)


def allowed_traces():
    """Return what the table lets each reader see by each way."""
    allowed = defaultdict(lambda: Trace.NONE)
    for sight in table.SIGHTS:
        for way in sight.ways:
            for reader in sight.readers:
                allowed[way, reader] |= sight.traces
    return allowed


def test_the_patient_is_seen_only_where_the_table_allows_it(findings):
    """One test with three checks, so that no second worker runs the studies again."""
    allowed, seen = allowed_traces(), defaultdict(lambda: Trace.NONE)
    faults = []

    # 1. Nobody sees more than the table allows.
    for finding in findings:
        place = finding.way, finding.reader
        seen[place] |= finding.traces
        if leak := finding.traces & ~allowed[place]:
            faults.append(f"{finding.reader.value} gets {leak.name} from {finding.source}")

    # 2. The search finds the patient wherever the table allows it: the positive controls.
    for (way, reader), traces in allowed.items():
        if missed := traces & ~seen[way, reader]:
            faults.append(f"the table lets {reader.value} get {missed.name} by {way}, and none was found")

    # 3. No way is clean only because it has failed.
    answered = {finding.way for finding in findings if finding.is_answer}
    refused = {route for routes in table.ONLY_REFUSED.values() for route in routes}
    ways = {*table.ROUTES, *table.IN_THE_STUDIES, table.LOG, table.MAIL, table.DISK} - refused
    faults += (f"nobody got an answer by {way}" for way in sorted(ways - answered))
    for finding in findings:
        if finding.way in table.COMMANDS and not finding.is_answer:
            faults.append(f"{finding.source} failed: {finding.content.decode()}")

    assert not faults, "\n".join(faults)
