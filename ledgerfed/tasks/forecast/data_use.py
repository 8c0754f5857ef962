"""What a forecasting model reads at a site, and which series stand behind it."""

from __future__ import annotations

from itertools import compress

from ledgerfed.data.regression import Basis
from ledgerfed.data.tables.member import read_member, table_channels
from ledgerfed.membership.data_use import DataUse, KnownBy, Patients, Read, modality_reads
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.withdrawal_record import read_record
from ledgerfed.protocol.configuration import FederationConfig


def data_use(config: FederationConfig) -> DataUse:
    """Return the use of a member's series by the linear model."""
    basis = Basis.from_bytes(config.basis)
    if config.privacy is None:
        often = "an update in every round; rounds follow as the members' tables get new rows"
    else:
        often = (
            "one sum for each span of time, once enough members have its rows; a value enters one sum, ever"
        )
    return DataUse(
        reads=reads(basis),
        results=(f"a model that forecasts {basis.target!r}, in rows of {basis.frequency}",),
        how_often=(often, "there is no end date: later rows and series are used until the study is closed"),
    )


def reads(basis: Basis) -> tuple[Read, ...]:
    """Return the columns of the member's table, and the modalities, that a basis names."""
    columns = (name for _, name in table_channels(basis))
    table = Read("a table of series, with its times", tuple(dict.fromkeys([basis.target, *columns])))
    return table, *modality_reads(basis.encodings)


def patients(site: Site, basis: Basis) -> Patients:
    """Return the series that are not withdrawn, of which each may be a patient; raises as `read_member`."""
    from ledgerfed.tasks.table_patients import named_patients

    rows = read_member(site.source, basis)
    if rows.series is None and len(rows.table) == 1:
        return Patients(known_by=KnownBy.NOTHING, how="the table is one series, and names nobody")
    kept = compress(rows.table, ~read_record(site.home).withdrawn.among(rows.table))
    return named_patients(KnownBy.SERIES, "the names of the series", [*kept])
