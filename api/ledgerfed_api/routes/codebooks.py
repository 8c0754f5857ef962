"""A custodian reads and confirms a data set's codebook.

The *custodian* is the person who answers for a site's data. `ledgerfed.sdk.codebook` says what a codebook
holds.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated

from fastapi import Query, Request

from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed_api.access import person_of
from ledgerfed_api.below_path import top_of
from ledgerfed_api.readers import Role
from ledgerfed_api.routes.site import Name, Site, router_for
from ledgerfed_api.site.codebook_schemas import NewCodebook, OwnCodebook, OwnEntry

if TYPE_CHECKING:
    from ledgerfed.sdk.codebook.entries import Codebook, Entry

router = router_for(Role.CUSTODIAN, most_bytes=1 << 22)
Then = Annotated[
    str,
    Query(
        pattern=r"^(/(studies|drafts)/[\w%~-][\w.%~-]*)?$",
        max_length=300,
        description="The study's or draft's page to which the answer leads",
        examples=["/studies/aspirin"],
    ),
]


@router.get("/datasets/{name}/codebook", summary="A data set's codebook, to be confirmed")
def get_codebook(request: Request, site: Site, name: Name) -> OwnCodebook:
    """For custodians. It reads the rows, and suggests an entry for each column that has no confirmed one."""
    data = site.data(name)
    try:
        suggestion = data.suggest_codebook()
    except LedgerFedError as error:
        raise InvalidValueError(f"the data set {name!r} cannot be read: {error}") from error
    page = f"{top_of(request.scope)}/data/{name}/codebook"
    return _present(suggestion.entries, suggestion.id_column, data.codebook(), suggestion.notes, page)


@router.post("/datasets/{name}/codebook", summary="Confirm a data set's codebook")
def confirm_codebook(
    request: Request, site: Site, name: Name, given: NewCodebook, then: Then = ""
) -> OwnCodebook:
    """For custodians. It holds for later signatures, and changes no study that the site has approved."""
    from ledgerfed.sdk.codebook.confirmation import EntryError
    from ledgerfed.sdk.drafts import FieldError, about_field

    data = site.data(name)
    with about_field("entries"):
        try:
            entries = map(_read_entry, given.entries)
            codebook = data.confirm(entries, person_of(request).in_record, id_column=given.id_column)
        except EntryError as error:
            raise FieldError(str(error), "entries", str(error.position), error.field) from error
    page = f"{then}?data={name}#review" if then else f"/data?data={name}"
    ids = codebook.id_entry()
    return _present(
        codebook.entries, ids.column if ids else "", codebook, codebook.notes, top_of(request.scope) + page
    )


def _read_entry(entry: OwnEntry) -> Entry:
    from ledgerfed.sdk.codebook.entries import ColumnKind, Entry

    return Entry(
        table=entry.table,
        column=entry.column,
        name=entry.name.strip(),
        kind=ColumnKind(entry.kind),
        label=entry.label.strip(),
        unit=entry.unit.strip(),
        agg=entry.agg,
        codes={code: level.strip() for code, level in entry.codes.items()},
        missing=tuple(dict.fromkeys(entry.missing)),
        is_listed=entry.listed,
    )


def _present(
    entries: Sequence[Entry], id_column: str | None, stored: Codebook | None, notes: Sequence[str], page: str
) -> OwnCodebook:
    shown = [
        OwnEntry.model_construct(  # a suggestion may have longer codes than a request
            table=entry.table,
            column=entry.column,
            name=entry.name,
            kind=entry.kind.value,
            label=entry.label,
            unit=entry.unit,
            agg=entry.agg,
            codes=dict(entry.codes),
            missing=[*entry.missing],
            listed=entry.is_listed,
        )
        for entry in entries
    ]
    return OwnCodebook(
        entries=shown,
        id_column=id_column,
        confirmed_by=stored.confirmed_by if stored else None,
        time=stored.time if stored else None,
        notes=[*notes],
        page=page,
    )
