"""The sections about a study's results, the same in the report and on the dashboard.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from markupsafe import Markup

from ledgerfed.audit import study_plots
from ledgerfed.audit.risk_sections import templates
from ledgerfed.audit.study import SIZES, Study
from ledgerfed.measures import study_text
from ledgerfed.replay.words import Names

_MOST_ROWS: Final = 1000
"""More than an analysis can have; only a plug-in's totals are cut."""


def study_sections(study: Study, name: Names, csv_link: Callable[[str], str] | None = None) -> Markup:
    """Return the sections as well-formed XML, in which all text is escaped.

    Only the dashboard has a `csv_link`, from a table's stem to its address. It folds the life tables away.
    """
    page = templates().get_template("study.html")
    return Markup(
        page.render(
            study=study,
            name=name,
            csv_link=csv_link,
            sizes=SIZES,
            text=study_text,
            plots=study_plots,
            most=_MOST_ROWS,
        )
    )
