"""The commands `init`, `invite`, `join`, `approve` and `up` as functions; `ledgerfed` exports them.

Rules:
- they take the commands' options (`sdk.keywords`), and call what the commands call;
- they print nothing, and leave signal handlers and the umask alone, so any thread may call them;
- a node's directory is closed to other users before anything is written into it;
- what fails raises a LedgerFedError.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final, Unpack

from ledgerfed.errors import ConfigurationError
from ledgerfed.node.runtime.control import Control, Stopped
from ledgerfed.node.runtime.members.admission import approve_partners
from ledgerfed.node.runtime.members.inviting import invite_partners
from ledgerfed.node.runtime.progress import CallbackReporter, NodeEvent
from ledgerfed.node.runtime.storage.directory import DEFAULT_FILE, DEFAULT_NODE, make_private
from ledgerfed.node.runtime.studies.choosing import require_no_study
from ledgerfed.released import keep_released
from ledgerfed.sdk.init import write_settings_of
from ledgerfed.sdk.keywords import JoinKeywords, OfInit, Place, UpKeywords
from ledgerfed.sdk.node import node_to_join, node_to_start
from ledgerfed.sdk.signature import with_keywords
from ledgerfed.sdk.values import file_errors

POLL_SECONDS: Final = 0.2
OnEvent = Callable[[NodeEvent], None]


@with_keywords
def init(table: Place = "", **given: OfInit) -> tuple[str, ...]:
    """Write the founder's settings from its table, a file or a database URL; return notes on what was chosen.

    `modalities` maps names to further tables. With the `task` "risk", the table has the outcomes, and
    without modalities the attributes too. Each setting of the task is a keyword (docs/reference/settings.md).
    With the `privacy` "secure-sum", nobody sees a member's update, only sums.
    With a `client`, "file.py:name" in place of a table or "transformer" beside it, members train a network.
    Installed plug-ins add names of a `task`, with keywords of their own. A `consortium` has no table and
    no task: its members propose studies later (`ledgerfed.consortium`).
    Raises:
        ConfigurationError: the `file` exists, or cannot be written.
        InvalidValueError: the table holds no series that can be forecast.
        NotFoundError: there is no such table.
    """
    with file_errors():
        written = write_settings_of(table, given)
    return *written.table_notes, *written.choices


def invite(
    name: str,
    *,
    again: bool = False,
    file: Place = DEFAULT_FILE,
    directory: Place = DEFAULT_NODE,
    new_key: bool = False,
    door: str | None = None,
) -> str:
    """Return a partner's invitation, which holds a secret; `again` revokes its earlier one.

    `new_key` invites a member that has lost its key. `door` is where a partner answers, as HOST:PORT.
    Raises:
        ConflictError: the federation is immutable, or `again` names a partner that was approved.
        NotFoundError: there is no such `file`.
    """
    with file_errors():
        made = invite_partners(
            _private(directory), Path(file), [name], again=again, new_key=new_key, door=door
        )
    return made[name].to_text()


def approve(
    name: str,
    key: str,
    *,
    timeout: float | None = None,
    file: Place = DEFAULT_FILE,
    directory: Place = DEFAULT_NODE,
) -> None:
    """Admit an invitee if it asks to join with the `key`, the fingerprint that it has told you.

    It waits until the invitee asks: for `timeout` seconds, or for ever. Called for a committee member that is
    not the owner, it is that member's vote.
    Raises:
        VerificationError: the invitee asks with another key; it is not admitted.
        NotFoundError: nobody of that name was invited.
        ConflictError: the federation is immutable, or the key is another member's.
        WaitTimeoutError: the invitee did not ask in time.
    """
    with file_errors():
        require_no_study(Path(directory))
        approve_partners(Path(directory), Path(file), [name], lambda *_: None, timeout=timeout, key=key)


@with_keywords
def join(
    invitation: str,
    data: Place = "",
    *,
    stop: threading.Event | None = None,
    on_event: OnEvent | None = None,
    **given: Unpack[JoinKeywords],
) -> None:
    """Join a federation with a table, and run the node until the round `rounds` is over or `stop` is set.

    The event `key` has the fingerprint that the founder approves. In a risk federation, `data` has the
    outcomes, and the node also ends before the round `rounds` once the fit has converged. Where members
    train networks of their own, a `client` stands in place of `data`. If the federation's task is a plug-in,
    `task` must name it: a node runs no plug-in that its member has not named. A consortium takes no `data`.
    Raises:
        InvalidValueError: the invitation is damaged, or the table does not fit the federation.
        ConfigurationError: the node runs already, or the directory is another member's.
        VerificationError: the founder does not know the invitation.
    """
    _run(node_to_join(invitation, data, given), given["directory"], stop, on_event)


@with_keywords
def up(
    *, stop: threading.Event | None = None, on_event: OnEvent | None = None, **given: Unpack[UpKeywords]
) -> None:
    """Run a member's node until the round `rounds` is over or `stop` is set; the same call resumes it.

    A founder's node first waits for its partners and deploys the contract. `following` is `--next`, and
    `family` changes a partner's model family from now on, `listen` its address. `private` makes the
    directory of an earlier federation private. `client`, `python`, `time_limit`, `options`, `config` and
    `public` change a partner's.
    Raises:
        NotFoundError: the directory is no partner's, and there is no such `file`.
        ConfigurationError: the node runs already, or a port is taken.
    """
    _run(node_to_start(given), given["directory"], stop, on_event)


def _run(
    node: Callable[[Control], None], directory: Place, stop: threading.Event | None, on_event: OnEvent | None
) -> None:
    with _controlled(stop, on_event) as control:
        _private(directory)
        node(control)


def _private(directory: Place) -> Path:
    """Return a node's directory once no other user can enter it: no umask protects the files in it."""
    home = Path(directory)
    require_no_study(home)
    make_private(home)
    if os.name == "posix" and home.stat().st_mode & 0o077:
        raise ConfigurationError(
            f"other users can enter {home}, and this user cannot change that; choose a directory inside it"
        )
    return home


@contextmanager
def _controlled(stop: threading.Event | None, on_event: OnEvent | None) -> Iterator[Control]:
    """Yield the control of a node; being stopped is no error.

    A node that fails sets its stop event, so it gets one of its own: other nodes may share the caller's.
    """
    control = Control(CallbackReporter(on_event or (lambda _: None)))
    if stop is not None:
        threading.Thread(target=_pass_on, args=(stop, control.stop), daemon=True).start()
    try:
        with file_errors(), suppress(Stopped):
            yield control
    finally:
        control.stop.set()


def _pass_on(stop: threading.Event, node_stop: threading.Event) -> None:
    while not node_stop.is_set():
        if stop.wait(POLL_SECONDS):
            node_stop.set()


keep_released(__name__)
