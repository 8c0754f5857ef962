"""For whom the dashboard words results; a report has no such reader, and keeps the names of the CSV files."""

from __future__ import annotations

from dataclasses import dataclass, field

from ledgerfed.display.labels import Labels
from ledgerfed.display.wording import plain_of
from ledgerfed.report.prose import prose


@dataclass(frozen=True, slots=True, kw_only=True)
class PageReader:
    """Somebody who reads a study's results on a page.

    Attributes:
        labels: what the plan and the site's codebook call its columns.
        has_terminal: whether the reader runs commands; False for the people of a site with a `site.toml`.
        can_ask_it: whether it is such a site's custodian, who gets the details of a fault to pass on to
            the site's IT staff.
    """

    labels: Labels = field(default_factory=dict)
    has_terminal: bool = True
    can_ask_it: bool = False

    def name(self, text: str) -> str:
        """Return a title, a cell or a label in words, whoever reads it."""
        return plain_of(text, self.labels)

    def say(self, text: str) -> str:
        """Return a note: for an operator as markup with its commands, and else in plain words."""
        return prose(text) if self.has_terminal else self.name(text)
