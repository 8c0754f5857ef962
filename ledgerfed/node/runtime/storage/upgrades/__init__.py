"""Readers of the layouts that earlier releases left in a directory; all other code knows only today's.

| file | reads | writes | when |
|---|---|---|---|
| `first_directory.py` | the first release's record | the federation file | `directory.founded` finds none |
| `raw_copy.py` | raw blocks, up to 0.4.0 | the executed copy | a node starts, or a reader opens the chain |

Rules:
1. An upgrade removes the old file only after the new one is on disk. So an interrupted one loses nothing, and
   goes on at the next opening.
2. A read-only directory stays as it is. It is upgraded in a temporary copy (`read_only.py`), so each upgrade
   returns the directory in which its result lies.

The database has its own migrations (`store.migrations`).
"""

from typing import Final

FIRST_RECORD: Final = "federation.json"
"""Where the first release named the federation of a directory, instead of `FOUNDED`."""
