"""The drafts of a site's researchers. A custodian checks and signs one in `routes.site`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any

from fastapi import Depends, Request

from ledgerfed_api.paging import WholeAsked, cut_list
from ledgerfed_api.readers import Role
from ledgerfed_api.routes.parameters import DeskOf
from ledgerfed_api.routes.site import Name, router_for
from ledgerfed_api.site import draft_schemas as schemas

if TYPE_CHECKING:
    from ledgerfed_api.site.draft_desk import DraftDesk
else:
    DraftDesk = Any  # the SDK is loaded by the first such request


def draft_desk(request: Request) -> DraftDesk:
    """Return the site's drafts as the request's person reaches them."""
    from ledgerfed_api.site import draft_desk

    return draft_desk.DraftDesk(request)


DraftsOf = Annotated[DraftDesk, Depends(draft_desk)]
of_researchers, of_custodians = router_for(Role.RESEARCHER), router_for(Role.CUSTODIAN)


@of_researchers.get("/drafts", summary="The drafts that wait for a custodian")
def list_drafts(drafts: DraftsOf, desk: DeskOf, asked: WholeAsked) -> schemas.DraftList:
    """For researchers. Other sites know nothing of a draft."""
    page = cut_list(None, desk.cursors, asked, drafts.store.all(), lambda draft: (draft.time, draft.name))
    items = [*map(drafts.describe, page.items)]
    return schemas.DraftList(items=items, next_cursor=page.next_cursor, next=page.next)


@of_researchers.post("/drafts", summary="Draft a study")
def save_draft(drafts: DraftsOf, draft: schemas.NewDraft) -> schemas.DraftItem:
    """For researchers. It replaces their own draft of that name; nothing is signed, and no row is read."""
    return drafts.describe(drafts.save(drafts.draft_of(draft)))


@of_researchers.put("/drafts/{name}", summary="Edit a draft")
def edit_draft(drafts: DraftsOf, name: Name, draft: schemas.EditedDraft) -> schemas.DraftItem:
    """For its author, or a custodian. It keeps its author, and a returned one waits for a custodian again."""
    return drafts.describe(drafts.edit(name, draft.digest, drafts.draft_of(draft)))


@of_custodians.post("/drafts/{name}/return", summary="Return a draft with a comment")
def return_draft(drafts: DraftsOf, name: Name, why: schemas.DraftReturn) -> schemas.DraftItem:
    """For custodians. It cannot be signed until it is sent again."""
    return drafts.describe(drafts.give_back(name, why))


@of_researchers.get("/drafts/{name}", summary="One draft")
def get_draft(drafts: DraftsOf, name: Name) -> schemas.DraftItem:
    """For researchers. A custodian signs it by its `digest`."""
    return drafts.describe(drafts.store.named(name))


@of_researchers.get("/drafts/{name}/preview", summary="A draft's results on generated rows")
def preview_draft(drafts: DraftsOf, name: Name) -> schemas.DraftPreview:
    """For researchers. The rows follow from the plan alone; risks and forecasts get an outline."""
    return schemas.DraftPreview(generated=True, **drafts.preview(drafts.store.named(name)).document())


@of_researchers.delete("/drafts/{name}", summary="Discard a draft")
def discard_draft(drafts: DraftsOf, name: Name) -> schemas.DraftList:
    """For its author, or a custodian. The answer has the drafts that are left."""
    drafts.discard(name)
    return schemas.DraftList(items=[*map(drafts.describe, drafts.store.all())], next_cursor=None, next=None)
