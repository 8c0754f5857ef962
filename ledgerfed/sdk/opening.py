"""`ledgerfed.open`: what a node's directory holds for its member."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.node.runtime.studies.choosing import is_bare, named_directory
from ledgerfed.sdk.members import open_study


def open_directory(directory: str | Path, study: str | None = None, *, exact: bool = False) -> Any:
    """Open a node's directory or one of its studies, to read its results, whether the node runs or not.

    Parameters
    ----------
    directory : str or path
        A node's directory, or the workspace of a network's simulation.
    study : str, optional
        The name of a consortium's study; by default the study with which the federation was founded.
    exact : bool, default False
        Whether statistics and validations have exact figures, which can show single patients; the node
        records that. Otherwise they are redacted and rounded.

    Returns
    -------
    Member, RiskMember, NetworkMember, StatisticsMember, LinkedMember or Consortium
        What the study's task gives: forecasts, risks, a network's weights, statistics or linked scores. A
        consortium that was founded without a task gives its `Consortium`.

    Raises
    ------
    NotFoundError
        No node has run there, or the study has not run at this site.
    ConfigurationError
        The directory's record is damaged.

    Examples
    --------
    A founder and a partner, each in a thread, train for one round:

    >>> import ledgerfed as lf, pandas as pd, queue, threading
    >>> from concurrent.futures import ThreadPoolExecutor
    >>> for name, station in zip(("north", "south"), lf.load_transit()):
    ...     riders = pd.DataFrame({"day": station.times, "riders": station.target})
    ...     riders.tail(200).to_csv(f"{name}.csv", index=False)
    >>> notes = lf.init("north.csv", target="riders", members=2, privacy="secure-sum")
    >>> keys, stop, pool = queue.SimpleQueue(), threading.Event(), ThreadPoolExecutor()
    >>> def note_key(event):
    ...     if event.name == "key":
    ...         keys.put(event.fields["key"])
    >>> founder = pool.submit(lf.up, stop=stop)
    >>> options = {"directory": "south", "rounds": 1, "stop": stop, "on_event": note_key}
    >>> partner = pool.submit(lf.join, lf.invite("south"), "south.csv", **options)
    >>> lf.approve("south", keys.get(timeout=60))
    >>> partner.result(timeout=300)
    >>> stop.set()
    >>> founder.result()
    >>> len(lf.open("south").forecast(h=7))
    7
    """
    home = Path(directory) if study is None else named_directory(Path(directory), study)
    if not is_bare(home):
        return open_study(home, exact=exact)
    if exact:
        raise InvalidValueError(
            f"exact figures are of one study, and {home} has a consortium; name the study"
        )
    from ledgerfed.sdk.consortium import Consortium

    return Consortium(home)
