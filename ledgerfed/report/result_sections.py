"""Renders a task's `Results`, its tables with their figures and notes, as sections of the audit report."""

from __future__ import annotations

from markupsafe import Markup

from ledgerfed.report.figures import phone_svg_of, svg_of
from ledgerfed.report.risk_sections import templates
from ledgerfed.results.study import SIZES
from ledgerfed.results.value import MOST_ROWS, NOT_FINISHED, Results


def result_sections(results: Results) -> Markup:
    """Return the sections as well-formed XML, in which all text is escaped. Long tables are folded away."""
    page = templates().get_template("results.html")
    return Markup(
        page.render(
            tables=results.by_stem(),
            members=results.listed_members,
            sizes=SIZES,
            not_finished=NOT_FINISHED,
            svg_of=svg_of,
            phone_svg_of=phone_svg_of,
            most=MOST_ROWS,
        )
    )
