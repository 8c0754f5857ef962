"""The plan as a person writes it: in `federation.toml`, or in a file that `init` copies there."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from difflib import get_close_matches
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.founder_file import Lines, declared_lines, setting_lines
from ledgerfed.membership.modality_tables import spelled, toml_key
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.certified_model import CertifiedModel
from ledgerfed.protocol.versions import RULES
from ledgerfed.tasks.statistics.options import Controls
from ledgerfed.tasks.statistics.plans.planning import make_plan

CONTROLS: Final = field_names(Controls)
KEYS: Final = (*CONTROLS, "columns", "analysis", "risk_model")
_CODEBOOK: Final = """
# The codebook: a range or levels for each column that an analysis uses. All members and auditors read it, so
# take them from the study's protocol, not from your data. A value outside them stops its site: be generous.
# The first level is the reference. Examples:
#   age = {range = [18, 110]}
#   arm = {levels = ["control", "treated"]}
#   dead = {levels = ["no", "yes"]}  # an event: the second level; cells may say 0/1, True/False or Y/N
#   band = "cut(age, [0, 65, 110])"  # derived from other columns
[columns]
"""
_TO_FILL: Final = '# FILL IN: these are the columns of your table. Remove the "#" of those that you use.\n'
_ANALYSES: Final = "\n# The analyses. Nobody can change or add one once the plan is approved.\n"
_MODEL: Final = (
    "\n# The certified model. Every site checks it on the chain, so change nothing.\n[risk_model]\n"
)
_EXAMPLES: Final = """\
# FILL IN: remove the "#" of those that you want, and put in your own columns.

# [[analysis]]
# name = "table1"
# kind = "describe"
# columns = ["age", "sex"]
# by = "arm"

# [[analysis]]
# name = "survival"
# kind = "kaplan_meier"
# time = "days"
# event = "dead"
# by = "arm"

# [[analysis]]
# name = "odds"
# kind = "glm"
# formula = "dead ~ age + C(arm)"
# family = "binomial"  # or gaussian, poisson
# site_effects = "fixed"  # adjusts for site; or "random"
# heterogeneity = "arm"

# [[analysis]]
# name = "hazards"
# kind = "cox"
# formula = "days ~ age + C(arm)"  # stratified by site
# event = "dead"
# subset = "age >= 18"
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class WrittenPlan(Controls):
    """The values of the `KEYS`, not yet checked.

    Attributes:
        columns: the codebook's entry for each column.
        analysis: the tables `[[analysis]]`.
        risk_model: the certified model that the plan validates, if it does.
        offered: for a template, the founder's columns, each with the key that its entry is likely to need.
    """

    columns: Mapping[str, Any] = field(default_factory=dict)
    analysis: Sequence[Any] = ()
    risk_model: CertifiedModel | None = None
    offered: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def taken_from(cls, document: dict[str, Any]) -> WrittenPlan:
        """Return the plan in a TOML document, and remove its keys; InvalidValueError: a part is misplaced."""
        if "risk_model" in document:
            document["risk_model"] = _read_model(document["risk_model"])
        written = cls(**{key: document.pop(key) for key in KEYS if key in document})
        if not isinstance(written.columns, Mapping):
            raise InvalidValueError(
                "columns is the codebook, a table that begins with [columns]; the columns of a Table 1 stand "
                "below its [[analysis]]"
            )
        if not isinstance(written.analysis, list | tuple):
            raise InvalidValueError("each analysis begins with the line [[analysis]], in double brackets")
        # TOML puts a key into the table above it, so a control at the end of the file would be lost there.
        for table in (written.columns, *written.analysis):
            for key in CONTROLS:
                if isinstance(table, Mapping) and isinstance(table.get(key), int):
                    raise InvalidValueError(f"{key} holds for the whole plan; move it above the first table")
        return written

    def finished(self, rules: int | None = RULES.version) -> AnalysisPlan:
        """Return the plan that members get; InvalidValueError: it has a mistake."""
        if not self.analysis:
            raise InvalidValueError("the plan has no analysis yet; fill in [columns] and an [[analysis]]")
        controls = {key: getattr(self, key) for key in CONTROLS}
        return make_plan(self.analysis, self.columns, rules=rules, risk_model=self.risk_model, **controls)

    def lines(self) -> Lines:
        """Return the plan's lines of a new `federation.toml`; without analyses, a template."""
        return Lines(model="", least=self._write_controls(), tables="".join(self._write_tables()))

    def text(self) -> str:
        """Return the plan as a file of its own."""
        return self._write_controls() + "".join(self._write_tables())

    def _write_controls(self) -> str:
        return declared_lines(self, *(key for key in CONTROLS if getattr(self, key) != ()))

    def _write_tables(self) -> Iterator[str]:
        yield _CODEBOOK
        yield from (f"{toml_key(name)} = {spelled(entry)}\n" for name, entry in self.columns.items())
        if self.offered:
            yield _TO_FILL
            yield from (f"# {toml_key(name)} = {{{key} = []}}\n" for name, key in self.offered.items())
        yield _ANALYSES
        analyses = [f"[[analysis]]\n{setting_lines(analysis)}" for analysis in self.analysis]
        yield "\n".join(analyses) if analyses else _EXAMPLES
        if self.risk_model is not None:
            yield _MODEL + setting_lines(self.risk_model.document())


def _read_model(document: object) -> CertifiedModel:
    if not isinstance(document, dict):
        raise InvalidValueError(
            f"risk_model is {document!r:.80}; let `ledgerfed study validate STUDY --write FILE` write it"
        )
    return CertifiedModel.from_document(document)


def require_known_keys(keys: Collection[str], known: Sequence[str], what: str) -> None:
    """Raise InvalidValueError for the first key that is not `known`; `what` such a key would be."""
    for key in keys:
        if key not in known:
            close = get_close_matches(key, known, n=1)
            remedy = f"write {close[0]}" if close else f"there are {', '.join(known)}"
            raise InvalidValueError(f"{key!r:.80} is no {what}; {remedy}")
