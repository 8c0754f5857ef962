"""`ledgerfed audit verify --html`, which is `--report` for a page of any name."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from ledgerfed.cli import audit
from ledgerfed.compat.federation_options import HiddenPath
from ledgerfed.compat.notes import note
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import require_spared


def audit_verify(given: dict[str, Any], *, html: HiddenPath = None) -> None:
    """Verify a bundle; the page is written for one that fails, too."""
    if html is None:
        audit.audit_verify(**given)
        return
    note("--html", "--report FILE.html")
    if given["report"] is not None:
        raise ConfigurationError("--html is another name of --report; give one of them")
    require_spared([given["bundle"]], [html])
    if given["authority"] is not None:
        from ledgerfed.audit.time_stamp import stamp_of

        require_spared([given["authority"], stamp_of(given["bundle"])], [html])
    with TemporaryDirectory() as folder:
        page = Path(folder, "report.html")  # `--report` chooses the format by the ending
        try:
            audit.audit_verify(**given | {"report": page})
        finally:
            if page.exists():
                html.write_bytes(page.read_bytes())
