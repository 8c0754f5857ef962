"""Where a member lets MLflow record its client's metrics."""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import Final

from ledgerfed.errors import InvalidValueError, shown_url

OFF: Final = "off"
"""What `--mlflow` takes to end the tracking that a directory remembers."""
SQLITE: Final = "sqlite:///"
_SERVER: Final = re.compile(r"https?://[^\s/@?#]+(/[^\s?#@]*)?")


def checked_tracking_uri(uri: object) -> str:
    """Return the URL of a tracking server or of a SQLite file; InvalidValueError: it is neither.

    MLflow knows further schemes, but for some it asks hosts that the URI does not name.
    """
    if not isinstance(uri, str):
        raise InvalidValueError(f"mlflow is a text, such as 'sqlite:///mlflow.db'; got {uri!r:.80}")
    is_file = uri.startswith(SQLITE) and uri.removeprefix(SQLITE).strip() not in ("", ":memory:")
    if is_file or _SERVER.fullmatch(uri):
        return uri
    if "@" in uri:
        raise InvalidValueError(
            f"mlflow takes no user or password in the URL {shown_url(uri)}; set MLFLOW_TRACKING_USERNAME and "
            "MLFLOW_TRACKING_PASSWORD"
        )
    raise InvalidValueError(
        f"mlflow names a tracking server or a SQLite file, such as sqlite:///mlflow.db; got {uri!r:.80}"
    )


def resolved_tracking_uri(uri: str, base: Path) -> str:
    """Return the URI with the absolute path of its file, which a relative one has from `base`."""
    if not uri.startswith(SQLITE):
        return uri
    return SQLITE + os.path.abspath(base / os.path.expanduser(uri.removeprefix(SQLITE)))
