"""How an answer leaves: what is final as stored bytes that never change, everything else to be asked again.

- final: strong ETag of the round's transcript, `immutable`; the bytes of the first answer are kept;
- not final: weak ETag of the bytes, `no-cache`: a client may keep it, but must ask whether it still stands;
- a name that moves (head, latest, finalized, a federation's name) is never immutable, whatever it points to.

What is immutable is answered from memory from then on, and what a client holds already with 304 (`memory`).
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from contextlib import suppress
from urllib.parse import quote

from fastapi.responses import Response
from pydantic import BaseModel

from ledgerfed.files import DiskFullError
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.records import RoundRecord
from ledgerfed.store.responses import find_response, keep_response
from ledgerfed_api.memory import IMMUTABLE
from ledgerfed_api.view import View

JSON = "application/json"
REVISION = "11"
"""Goes up when a round is spelled differently, so that neither clients nor the store repeat old bytes."""
_MOVING = ("head", "latest", "finalized")


def reply(
    view: View, found: RoundRecord, name: str, resource: str, build: Callable[[], BaseModel]
) -> Response:
    """Answer about one round; `name` is what the client called it, `resource` what it asked of it.

    `build` makes the document; it is not called when stored bytes will do.
    """
    if not view.is_final(found):
        return reply_live(build())
    headers = {
        "ETag": f'"{found.transcript.hex()}.{REVISION}"',
        "Cache-Control": "no-cache" if _moves(view, name) else IMMUTABLE,
    }
    key = f"{resource}.{REVISION}"
    stored = find_response(view.connection, view.id, found.transcript, key)
    if stored is None:
        stored = _bytes(build())
        with suppress(DiskFullError), view.store.database.write() as connection:  # it can be made again
            stored = keep_response(connection, view.id, found.transcript, key, stored)
    return Response(stored, 200, headers, JSON)


def reply_document(view: View, found: RoundRecord, name: str, digest: bytes) -> Response:
    """Answer with a document exactly as it was hashed; raises NotFoundError when it is not here."""
    final = view.is_final(found) and not _moves(view, name)
    headers = {"ETag": f'"{to_hex(digest)}"', "Cache-Control": IMMUTABLE if final else "no-cache"}
    return Response(view.store.blobs.get(digest), 200, headers, JSON)


def reply_live(document: BaseModel) -> Response:
    """Answer with what may change."""
    body = _bytes(document)
    etag = f'W/"{hashlib.sha256(body).hexdigest()[:32]}"'
    headers = {"ETag": etag, "Cache-Control": "no-cache"}
    return Response(body, 200, headers, JSON)


def _moves(view: View, name: str) -> bool:
    return view.is_by_name or name in _MOVING


def _bytes(document: BaseModel) -> bytes:
    return document.model_dump_json().encode()


def saved_as(name: str) -> dict[str, str]:
    """Return the header that has a browser save an answer under a name (RFC 6266)."""
    escaped = quote(name, safe="")
    # curl reads only the first form.
    parameter = f'filename="{name}"' if escaped == name else f"filename*=UTF-8''{escaped}"
    return {"Content-Disposition": f"attachment; {parameter}"}
