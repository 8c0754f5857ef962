"""Makes a codebook of the mappings that release 0.2.0 has remembered, in `mappings/NAME.json`.

Such a mapping names neither unit nor levels. It was made for the studies that the site's record has with this
data set, so it becomes an alias for each of their columns. The file is left as it is.
"""

from __future__ import annotations

import json
from pathlib import Path

from ledgerfed.errors import StoreError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.node.runtime.studies.review.table_check import wanted_by
from ledgerfed.protocol.task import BUILT_IN
from ledgerfed.sdk.codebook.aliases import Alias
from ledgerfed.sdk.codebook.entries import Codebook
from ledgerfed.sdk.codebook.signatures import add_alias
from ledgerfed.sdk.mappings import MAPPINGS, MappedColumn
from ledgerfed.store import site_record


def migrate_mappings(home: Path, name: str) -> Codebook:
    """Return the unconfirmed codebook of a data set's remembered mappings; StoreError: they are damaged."""
    path, codebook = home / MAPPINGS / f"{name}.json", Codebook()
    if not path.exists():
        return codebook
    try:
        mapping = [MappedColumn(**document) for document in json.loads(path.read_bytes())]
    except (OSError, ValueError, TypeError) as error:
        raise StoreError(
            f"the earlier mappings of {name!r} cannot be read; IT can delete {MAPPINGS}/{path.name}"
        ) from error
    signed = signed_columns(home, name)
    for mapped in mapping:
        uses = (column for column in signed if (column.table, column.name) == (mapped.table, mapped.name))
        codebook = add_alias(codebook, Alias(mapped, tuple(dict.fromkeys(uses))))
    return codebook


def signed_columns(home: Path, name: str) -> list[WantedColumn]:
    """Return the columns of all studies that the site's record has with a data set."""
    signed = {entry["study"] for entry in site_record.entries(home) if entry.get("data") == name}
    records = StudyBook(home).read().values()
    studies = [record for record in records if record.name in signed and record.proposal.task in BUILT_IN]
    return [column for record in studies for column in wanted_by(record)]
