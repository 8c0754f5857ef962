"""What the tasks share whose members bring a table, and no code of their own."""

from __future__ import annotations

from collections.abc import Iterator

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.membership.founder_file import FounderFile
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.secure_settings import PRICE, PRICE_OF_DESCENT, promises
from ledgerfed.membership.settings import Settings
from ledgerfed.node.runtime.storage.directory import BLOCK_SECONDS
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.network.basis import NETWORK


def require_no_client(file: FounderFile) -> None:
    """Raise InvalidValueError if a founder's file has a key of a client."""
    of_client = field_names(OwnClient)
    for keys in (file.written, file.own):
        for name in filter(keys.__contains__, of_client):
            raise InvalidValueError(f'{name} needs task = "{NETWORK}"; remove it')


def require_table(federation: str, source: Source, client: OwnClient) -> None:
    """Raise ConfigurationError unless a member names its table, and no client."""
    if client.is_empty and not source.place:
        raise ConfigurationError(f"{federation!r} reads a table at each member; name your table")
    if not client.is_empty:
        raise ConfigurationError(
            f"{federation!r} trains no network; name your table, and leave out --client and its options"
        )


def about_privacy(settings: Settings) -> Iterator[str]:
    """Yield who reads what of an update, and what secure sums cost."""
    config = settings.configuration(settings.members, BLOCK_SECONDS)
    yield from promises(config)
    if config.privacy is None:
        return
    if config.risk is not None:  # the promises of a forecast have its price
        can_reject = config.has_descent and not config.is_unanimous  # a sum of all can do without nobody
        yield f"the price: {PRICE_OF_DESCENT if can_reject else PRICE}"
    if config.min_updates < (half := settings.members // 2):
        yield f"larger sums hide more: of {settings.members} members, set `min_members` to about {half}"
