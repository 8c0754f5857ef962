"""With the defaults on four real nodes, a planted patient reaches only those whom the table names."""

from collections import defaultdict
from itertools import product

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

    # 2. The positive controls: the search finds the patient by every part of each row.
    for sight in table.SIGHTS:
        found = set()
        for way, reader in product(sight.ways, sight.readers):
            for trace in seen[way, reader] & sight.traces:
                found |= {way, reader, trace}
        missed = {*sight.ways, *sight.readers, *sight.traces} - found
        faults += (f"nothing was found for {part}, although {sight.why}" for part in missed)

    # 3. No way is clean only because it has failed.
    answered = {finding.way for finding in findings if finding.is_answer}
    refused = {route for routes in table.ONLY_REFUSED.values() for route in routes}
    ways = {*table.ROUTES, *table.IN_THE_STUDIES, table.LOG, table.MAIL, table.DISK} - refused
    faults += (f"nobody got an answer by {way}" for way in sorted(ways - answered))
    for finding in findings:
        if finding.way in table.COMMANDS and not finding.is_answer:
            faults.append(f"{finding.source} failed: {finding.content.decode()}")

    assert not faults, "\n".join(faults)
