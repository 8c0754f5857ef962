"""The sections about `Results`, the same in the report and on the dashboard.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable

from markupsafe import Markup

from ledgerfed.audit.figures import svg_of
from ledgerfed.audit.results.value import MOST_ROWS, NOT_FINISHED, Results
from ledgerfed.audit.risk_sections import templates
from ledgerfed.audit.study import SIZES


def result_sections(results: Results, csv_link: Callable[[str], str] | None = None) -> Markup:
    """Return the sections as well-formed XML, in which all text is escaped.

    Only the dashboard has a `csv_link`, from a table's stem to its address. Long tables are folded away.
    """
    page = templates().get_template("results.html")
    return Markup(
        page.render(
            tables=results.by_stem(),
            members=results.details.get("members", ()),
            csv_link=csv_link,
            sizes=SIZES,
            not_finished=NOT_FINISHED,
            svg_of=svg_of,
            most=MOST_ROWS,
        )
    )
