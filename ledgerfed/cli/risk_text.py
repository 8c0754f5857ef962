"""Risks, odds ratios and a risk federation's basis, as lines for people and as columns for programs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import zip_longest
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.cli.output import aligned
from ledgerfed.display.notes import routine
from ledgerfed.display.numbers import needs_exponent

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.protocol.encoding import Encoding
    from ledgerfed.protocol.privacy import SecureSum
    from ledgerfed.protocol.risk.basis import RiskBasis

SHOWN: Final = 20
"""So many cases or terms are printed, unless --top says otherwise."""
USUAL_LEVEL: Final = 95
"""Of confidence intervals, in per cent."""
_NAMED: Final = 10
NO_DEVICE: Final = "a statistical estimate, not a diagnosis; ledgerfed is no certified medical device"
FOR_INFERENCE: Final = (
    "this model is built to predict; to estimate and test an effect, use `--task statistics`"
)


def ranked(risks: pd.DataFrame) -> pd.DataFrame:
    """Return the cases by descending risk, those without one last; whole times are shown as integers."""
    keys = risks.iloc[:, : list(risks).index("risk")].select_dtypes("float")
    risks = risks.astype({name: int for name in keys if (keys[name] % 1 == 0).all()})
    return risks.sort_values("risk", ascending=False, kind="stable")


def columns_of(frame: pd.DataFrame) -> dict[str, list[Any]]:
    """Return a table's columns with None for what is unknown or infinite, which JSON cannot hold."""
    known = frame.notna() & ~frame.isin([float("inf"), float("-inf")])
    cells = frame.astype(object).where(known, None)
    return {str(name): cells[name].tolist() for name in cells.columns}


def json_columns(frame: pd.DataFrame) -> dict[str, list[Any]]:
    """Return `columns_of` with times as text."""
    from ledgerfed.data.tables.formats.write import plain

    return plain(columns_of(frame))


def table_lines(frame: pd.DataFrame) -> list[str]:
    """Return a table with three decimals, and a dash for what is unknown."""
    return aligned({name: [_cell(value) for value in values] for name, values in json_columns(frame).items()})


def risk_lines(risks: pd.DataFrame, level: float, top: int | None) -> Iterator[str]:
    """Yield the `top` of the ranked cases, each with its interval and reasons, or an ensemble's parts."""
    first = json_columns(risks.head(top or SHOWN))
    names = list(first)
    keys = [name for name in names[: names.index("risk")] if any(v is not None for v in first[name])]
    shown = {name: [str(value) for value in first[name]] for name in keys}
    for name in (name for name in ("risk", "risk-transformer", "risk-linear") if name in first):
        shown[name.removeprefix("risk-")] = ["-" if risk is None else f"{risk:.1%}" for risk in first[name]]
    if "score" in names[names.index("risk") :]:
        shown["score"] = ["-" if score is None else f"{score:.2f}" for score in first["score"]]
    if "reasons" in first:
        band = zip(first[f"risk-lo-{level:g}"], first[f"risk-hi-{level:g}"], strict=True)
        shown[f"{level:g}% interval"] = [
            "-" if low is None else f"{low:.1%} to {high:.1%}" for low, high in band
        ]
    reasons = ["reasons", *first["reasons"]] if "reasons" in first else []
    for line, why, doubts in zip_longest(aligned(shown), reasons, ["", *first.get("doubts", ())]):
        yield f"{line}  {why or ''}".rstrip() + (f"  DOUBTFUL: {doubts}" if doubts else "")
    if len(risks) > len(first["risk"]):
        yield f"the highest {len(first['risk'])} of {len(risks)} risks; --output FILE writes all"


def kind_lines(risks: pd.DataFrame) -> Iterator[str]:
    """Yield which kind of model gave the risks."""
    from ledgerfed.tasks.risk.model.personalisation.model_kinds import CERTIFIED, KIND, PERSONAL

    words = {
        PERSONAL: "the member's personal model, which adapts the certified one to its own outcomes",
        CERTIFIED: "the certified model, which is adapted to no member",
    }
    for kind, count in risks[KIND].value_counts().items():
        which = "the risks" if count == len(risks) else f"{count} of the risks"
        yield routine(f"{which} come from {words[kind]}", "model kind")


def doubt_lines(risks: pd.DataFrame) -> Iterator[str]:
    """Yield the cases without a risk, or with a doubtful or clipped value, which the highest may not show."""

    def name_cases(chosen: pd.Series[bool]) -> str:
        ids = risks.loc[chosen].iloc[:, 0]
        named = ", ".join(map(str, ids.unique()[:_NAMED])) + (", ..." if ids.nunique() > _NAMED else "")
        return f"{len(ids)} of {len(risks)} cases ({named})"

    has_risk = risks["risk"].notna()
    if not has_risk.all():
        yield f"no risk for {name_cases(~has_risk)}; they stand last, and may still be at high risk"
    if (is_doubtful := has_risk & (risks["doubts"] != "")).any():
        yield (
            f"doubtful values in {name_cases(is_doubtful)}, such as missing ones, another "
            "unit or too short a history; the column `doubts` of --output names them"
        )
    if "clipped" in risks and (clipped := int((risks["clipped"] != "").sum())):
        yield (
            f"extreme values in {clipped} of {len(risks)} cases were cut to the model's range; the column "
            "`clipped` of --output names them"
        )


def ratio_lines(ratios: pd.DataFrame, basis: RiskBasis, level: float, top: int) -> list[str]:
    """Return the `top` odds ratios, by descending size in standard errors if any is known.

    Intercepts are none.
    """
    from ledgerfed.results.risk.feature_words import change_words
    from ledgerfed.results.risk.heading import odds_in_words
    from ledgerfed.results.risk.odds_ratios import OddsRatio, in_round_steps

    terms = ratios[(ratios["modality"] != "") & ratios["odds_ratio"].notna()]
    if terms.empty:
        return [f"no odds ratios ({', '.join(ratios['withheld'].unique()).strip(', ')})", FOR_INFERENCE]
    if terms["std_error"].isna().all():
        sizes = terms["coefficient"] * terms["per"]
        which = f"without intervals; the largest {min(top, len(terms))} of {len(terms)}"
    else:
        sizes = terms["coefficient"] / terms["std_error"]
        which = f"with {level:g}% confidence intervals; {min(top, len(terms))} of {len(terms)}"
        which += ", the largest against their standard errors first"
    first = terms.loc[sizes.abs().sort_values(ascending=False).index[:top]]

    changes = {(column.modality, column.label): change_words(basis, column) for column in basis.columns}
    ratios_shown = in_round_steps(basis, (OddsRatio(**row) for row in first.to_dict("records")))
    shown = first[["modality", "feature"]].assign(
        change=[str(changes[term.modality, term.feature]) for term in ratios_shown],
        odds_ratio=[term.text for term in ratios_shown],
    )
    if (terms["shrinkage"] > 0).any():
        shown = shown.assign(shrinkage=first["shrinkage"])
    lines = [f"the certified model's odds ratios, {which}:", *table_lines(shown)]
    if basis.parts > 1:
        lines.append(f"these are odds ratios of {odds_in_words(basis)}")
    return [*lines, FOR_INFERENCE]


def counted_lines(cases: pd.DataFrame) -> list[str]:
    """Return the members whose cases count for less than they are, those that lose most first."""
    lighter = cases[cases["why"] != ""]
    if lighter.empty:
        return []
    order = (lighter["counted"] - lighter["cases"]).sort_values(kind="stable").index[:_NAMED]
    shown = lighter.loc[order].round({"counted": 0}).astype({"counted": "Int64"})
    more = f"; the first {len(shown)} of {len(lighter)}, --json has all" if len(lighter) > len(shown) else ""
    return [f"members whose cases do not count fully{more}:", *table_lines(shown), ""]


def round_lines(rounds: pd.DataFrame) -> list[str]:
    """Return a member's rounds; of a descent, without the steps in which nothing else has happened."""
    if "steps" not in rounds:
        return table_lines(rounds.drop(columns="model").rename(columns={"refused": "rejected"}))
    is_plain = rounds["sum"].eq("step") & rounds["without"].eq(rounds["without"].shift())
    is_shown = ~is_plain | rounds["converged"] | (rounds.index == len(rounds) - 1)
    shown = rounds.loc[is_shown, ["round", "fit", "sum", "steps", "members", "cases", "rejected", "without"]]
    return [f"{len(shown)} of {len(rounds)} rounds; --json has all:", *table_lines(shown)]


def sum_lines(privacy: SecureSum | None) -> Iterator[str]:
    """Yield how to read the rounds of a federation with secure sums; nothing for an open one."""
    if privacy is None:
        return
    if privacy.steps is not None:
        yield f"a fit has {privacy.steps} steps on the same subjects; the last gives the model"
        yield "updates are proved to be bounded, and each member's direction is tested once a fit"
        yield "`cases` are what the members declare, unchecked"
        return
    yield "each sum is of other subjects; updates are proved to be bounded, and are not scored"
    if privacy.noise is None:
        yield "`cases` are what the members declare, unchecked"
    else:
        yield f"the sums have noise (epsilon {privacy.noise.epsilon})"


def comparison_heading(privacy: SecureSum | None) -> str:
    """Return on which cases a member's local model is compared with the federated one."""
    from ledgerfed.tasks.risk.results import compared_on

    return f"{compared_on(privacy)}:"


def written_risks(risks: pd.DataFrame, output: Path) -> str:
    """Write the cases to a file, and return the line that says so."""
    from ledgerfed.data.tables.formats.write import write_table

    write_table(output, columns_of(risks))
    return f"wrote the risks of {len(risks)} cases to {output}"


def outcome_in_words(basis: RiskBasis) -> str:
    """Return what the risk is that of."""
    return f"an event within {basis.horizon}" if basis.horizon else f"the outcome {basis.outcome!r}"


def modality_lines(encodings: Sequence[Encoding]) -> Iterator[str]:
    """Yield each modality with its encoder, the settings and the hash of the weights."""
    from ledgerfed.membership.modality_tables import spelled

    for one in encodings:
        weights = f", weights {one.weights}" if one.weights else ""
        yield f"modality     {one.name}: encoder {one.encoder} {spelled(one.settings)}{weights}"


def history_lines(basis: RiskBasis) -> Iterator[str]:
    """Yield how much of a unit's log a prediction needs, by modality."""
    from ledgerfed.tasks.risk.model.predictions.needed_history import history_in_words

    for name, words in history_in_words(basis).items():
        yield f"history      {name}: a prediction needs {words}"


def basis_lines(basis: RiskBasis, *, hidden: bool = False) -> Iterator[str]:
    """Yield all that a basis publishes of the founder's files: encoders' settings, centres and scales.

    Updates that are `hidden` need no least number of events.
    """
    from ledgerfed.protocol.risk.basis import regime_in_words

    intercepts = "one for each member" if basis.site_intercepts else "shared"
    yield f"task         the risk of {outcome_in_words(basis)}; ridge {basis.ridge}; intercept {intercepts}"
    if not hidden:
        yield (
            f"events       {basis.min_events} or more, of {basis.min_units} or more subjects, "
            "stand behind what a member sends"
        )
    yield from modality_lines(basis.encodings)
    yield from history_lines(basis)
    if basis.points:
        yield f"regime       effects may depend on {regime_in_words(basis.points)}"
    yield f"units        of {len(basis.columns)} columns:"
    units = {
        "column": [f"{column.modality}: {column.label}" for column in basis.columns],
        "centre": [column.centre for column in basis.columns],
        "scale": [column.scale for column in basis.columns],
        "log shift": [column.log_shift or "-" for column in basis.columns],
    }
    if basis.has_ranges:
        ranges = {(column.modality, column.feature) for column in basis.columns if column.coarse}
        units["range only"] = ["yes" if (c.modality, c.feature) in ranges else "no" for c in basis.columns]
    yield from (f"  {line}" for line in aligned(units))
    if basis.has_ranges:
        yield "  these are the founding ranges; `ledgerfed model --json` has the `units` that are in force"


def _cell(value: object) -> str:
    if isinstance(value, float):
        return format(value, ".3e" if needs_exponent(value) else ".3f")
    return "-" if value is None else str(value)
