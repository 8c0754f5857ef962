"""Lists, a page at a time, by key.

Every list takes `limit` and `cursor`, and answers with `items`, `next_cursor` and `next`. Without `limit`, a
route that takes `PageAsked` gives DEFAULT_LIMIT items, and one that takes `WholeAsked` all.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Annotated
from urllib.parse import parse_qsl, quote, urlencode

from fastapi import Depends, Query, Request

from ledgerfed.store.chain_log import canonical_block
from ledgerfed_api.cursors import CursorKey, Position
from ledgerfed_api.problems import CursorStaleError
from ledgerfed_api.query import query_pairs
from ledgerfed_api.view import View

DEFAULT_LIMIT = 50
MAX_LIMIT = 200
_ALL = sys.maxsize
Key = tuple[int | str, ...]
_Cursor = Annotated[str | None, Query(max_length=512, description="next_cursor of the page before")]


@dataclass(frozen=True, slots=True)
class PageRequest:
    """What a client asks of a list."""

    path: str
    filters: str
    limit: int
    cursor: str | None

    @property
    def scope(self) -> str:
        """The list that a cursor belongs to: its path and filters, in whichever order they came."""
        filters = sorted(parse_qsl(self.filters, keep_blank_values=True))
        return f"{self.path}?{urlencode(filters)}"

    @property
    def plain(self) -> bool:
        """Whether this is the first page of the unfiltered list, at the usual size."""
        return self.limit == DEFAULT_LIMIT and self.cursor is None and not self.filters

    @property
    def is_whole(self) -> bool:
        """Whether all items are asked for."""
        return self.limit == _ALL and self.cursor is None


@dataclass(frozen=True, slots=True)
class Cut[T]:
    """One page of items, with the cursor and the path of the next."""

    items: Sequence[T]
    next_cursor: str | None
    next: str | None


def page_request(
    request: Request,
    limit: Annotated[int, Query(ge=1, le=MAX_LIMIT, description="Items on a page")] = DEFAULT_LIMIT,
    cursor: _Cursor = None,
) -> PageRequest:
    """Read `limit` and `cursor`; every other parameter is a filter."""
    filters = [(name, value) for name, value in query_pairs(request) if name not in ("limit", "cursor")]
    return PageRequest(quote(request.scope["path"]), urlencode(filters), limit, cursor)


def whole_request(
    request: Request,
    limit: Annotated[int | None, Query(ge=1, description="Items on a page; default: all")] = None,
    cursor: _Cursor = None,
) -> PageRequest:
    """Read the same for a list that is whole without `limit`."""
    return page_request(request, limit or _ALL, cursor)


PageAsked = Annotated[PageRequest, Depends(page_request)]
WholeAsked = Annotated[PageRequest, Depends(whole_request)]


def cut[T](
    view: View | None,
    key: CursorKey,
    asked: PageRequest,
    read: Callable[[Key | None, int], Sequence[T]],
    key_of: Callable[[T], Key],
) -> Cut[T]:
    """Return the page that was asked for; `read` gives so many items behind a key.

    A list that is not read from the chain has no `view`.

    Raises:
        CursorError: the cursor is of another list; CursorStaleError: a fork took back what it stood on.
    """
    after = None
    if asked.cursor is not None:
        position = key.read(asked.scope, asked.cursor)
        if view is not None:
            _require_fresh(view, position)
        after = position.key
    items = read(after, asked.limit + 1)
    if len(items) <= asked.limit:
        return Cut(items, None, None)
    items = items[: asked.limit]
    reached = None if view is None else view.reached
    number, block_hash = (-1, "") if reached is None else (reached.number, reached.hash.hex())
    cursor = key.write(asked.scope, Position(key_of(items[-1]), number, block_hash))
    query = "&".join(filter(None, (asked.filters, urlencode({"limit": asked.limit, "cursor": cursor}))))
    return Cut(items, cursor, f"{asked.path}?{query}")


def cut_list[T](
    view: View | None, key: CursorKey, asked: PageRequest, items: Sequence[T], key_of: Callable[[T], Key]
) -> Cut[T]:
    """Return the page that was asked for of a list in memory, whose keys ascend; raises as `cut`."""

    def behind(after: Key | None, limit: int) -> Sequence[T]:
        return [item for item in items if after is None or key_of(item) > after][:limit]

    return cut(view, key, asked, behind, key_of)


def cut_in_order[T](
    view: View | None,
    key: CursorKey,
    asked: PageRequest,
    items: Sequence[T],
    version: str,
    wanted: Callable[[T], bool] = lambda _: True,
) -> Cut[T]:
    """Return the page that was asked for of a list in memory, whose items keep their places in a `version`.

    Raises:
        CursorStaleError: the cursor is of another version; and as `cut`.
    """

    def behind(after: Key | None, limit: int) -> Sequence[tuple[int, T]]:
        if after is not None and after[0] != version:
            raise CursorStaleError("the list has changed since the cursor was made; start again without it")
        done = 0 if after is None else int(after[1])
        return [(place, item) for place, item in enumerate(items[done:], done + 1) if wanted(item)][:limit]

    page = cut(view, key, asked, behind, lambda placed: (version, placed[0]))
    return Cut([item for _, item in page.items], page.next_cursor, page.next)


def _require_fresh(view: View, position: Position) -> None:
    if position.block_number < 0:
        return
    block = canonical_block(view.connection, view.id, position.block_number)
    if block is None or block.hash.hex() != position.block_hash:
        raise CursorStaleError(
            f"block {position.block_number} was taken back since the cursor was made; start again without it"
        )
