"""The results of a study in Python, with statsmodels' names; the same from a simulation and from a node."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from math import nan
from numbers import Real
from pathlib import Path
from statistics import NormalDist
from typing import IO, TYPE_CHECKING, Any, Final, Self, cast

import numpy as np
import pandas as pd

from ledgerfed.consensus.totals.statistics.named_sites import SITES
from ledgerfed.errors import FitError, InvalidValueError, NotFoundError
from ledgerfed.node.simulation.verdicts import round_table, verdict_table
from ledgerfed.outputs import write_output
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.statistics.analysis_plan import INTERCEPT, Regression
from ledgerfed.protocol.statistics.fit_methods import Contrasts
from ledgerfed.results.csv_tables import Tabular, csv_of
from ledgerfed.results.release_folder import require_no_release
from ledgerfed.results.statistics import contrasts as study_contrasts
from ledgerfed.results.statistics import methods as study_methods
from ledgerfed.results.statistics.contrast_text import means_charts
from ledgerfed.results.statistics.curves import LogRank
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.estimable import reasons
from ledgerfed.results.statistics.fits import covariance_of
from ledgerfed.results.statistics.group_tests import TESTS
from ledgerfed.results.statistics.kinds.regression import forest_terms
from ledgerfed.results.statistics.parts import FLOW, flow_of
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.sites import SITE_SUMMARY
from ledgerfed.results.statistics.splines import SPLINE_CURVES, SPLINE_TESTS
from ledgerfed.results.statistics.student import student_bound
from ledgerfed.results.statistics.survival import AT_TIMES, MEDIANS
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.results.statistics.validation.cells import CALIBRATION, NET_BENEFIT
from ledgerfed.results.statistics.validation.headline import headline
from ledgerfed.results.statistics.visits import COVARIANCE
from ledgerfed.results.value import RUNNING

if TYPE_CHECKING:
    from matplotlib.figure import Figure

_COUNTS: Final = (
    "count",
    "missing",
    "at_risk",
    "events",
    "censored",
    "competing",
    "removed",
    "remaining",
    "rows",
    "sites",
    "df",
    "patients",
    "non_events",
    "risk_group",
)
"""These columns hold whole numbers, unless one of their cells is empty, or has Welch's degrees of freedom."""
_NAMES: Final = (
    "column",
    "level",
    "group",
    "reference",
    "term",
    "step",
    "component",
    "test",
    "measure",
    "site",
    "visit",
    "other",
)
"""These hold text, and all others hold numbers."""

# What to do if a result lacks a further table.
_ADD_SPLINE: Final = "write one into the formula, as in rcs(age, [35, 49, 61, 77]), and see its notes"
_SEE_NOTES: Final = "see its notes"
_NAME_SITES: Final = "see its notes; sites must consent (`named`), and a regression needs heterogeneity="
_PROPOSE_ANEW: Final = "a study of rules 7 has none; propose it anew"


class Summary(str):
    """Text that a console or a notebook shows as `print` would."""

    def __repr__(self) -> str:
        return str(self)

    def as_text(self) -> str:
        """Return it as a plain string, as statsmodels' summaries do."""
        return str(self)


@dataclass(frozen=True, slots=True)
class Simulated:
    """The `members` of a simulated analysis by index, and the manifests of its certified rounds."""

    members: tuple[str, ...]
    decided: tuple[Manifest, ...]


@dataclass(frozen=True, eq=False, repr=False)
class StatisticsResult:
    """One finished analysis, for members only; `release()` gives what may be published.

    A simulation's is exact. A node's is redacted and rounded, unless the node was opened with `exact=True`.

    Of a simulation, `codebook` has the ranges and levels that it used, and `workspace` is where its ledger
    is, if it had one. Only a simulation has `members`, `model_hash`, `verdicts` and `rounds`; the result of a
    node raises NotFoundError for them.
    """

    _shown: AnalysisResult
    codebook: Mapping[str, Mapping[str, Any]] | None = None
    workspace: Path | None = None
    _simulated: Simulated | None = None
    _release: Callable[[], AnalysisResult] | None = None
    _with_contrasts: Callable[[Contrasts], AnalysisResult] | None = None

    def __repr__(self) -> str:
        return self.summary().as_text()

    @property
    def table(self) -> pd.DataFrame:
        """The figures with all digits, in the columns of the CSV file; NaN where there is none."""
        return _make_frame(self._shown)

    @property
    def notes(self) -> tuple[str, ...]:
        """What was left out, binned, redacted or rounded, and whether a pull is large."""
        return self._shown.notes

    @property
    def nobs(self) -> int:
        """The number of rows behind the result."""
        return int(self._shown.table["rows"])

    @property
    def left_out(self) -> int:
        """The number of rows that were left out as incomplete; 0 if that is redacted."""
        return int(self._shown.table["left_out"] or 0)

    @property
    def flow(self) -> pd.DataFrame:
        """The flow of patients: the rows `removed` by each filter and as incomplete, and `remaining`."""
        result = self._shown
        # An analysis without filters shows no flow. It follows from exact counts, so a release gets none.
        if result.part(FLOW) is None and not self.is_released and result.analysis is not None:
            return _make_frame(flow_of(result.analysis, result.table))
        return self._require_part(FLOW, "a release has one only if its analysis has a subset")

    @property
    def is_released(self) -> bool:
        """Whether its small counts are redacted, and the others rounded."""
        return self._shown.is_released

    @property
    def members(self) -> tuple[str, ...]:
        """The members' names."""
        return self._require_simulation().members

    @property
    def model_hash(self) -> str:
        """The hash of the last certified totals."""
        return to_hex(self._require_simulation().decided[-1].model)

    def verdicts(self) -> pd.DataFrame:
        """Return every round's verdict on every member; a round adds up one set of totals.

        Returns
        -------
        pandas.DataFrame
            A row for each `round` and `member`: the `verdict`, the update's `weight` from 0 to 1, whether it
            was `rejected`, and the `reason` as a code and `why` in words.
        """
        return verdict_table(self._require_simulation().decided, self.members)

    def rounds(self) -> pd.DataFrame:
        """Return the certified rounds of this analysis.

        Returns
        -------
        pandas.DataFrame
            `round`, the number of `admitted` answers, the `rejected` members, and in `model` the hash of the
            totals.
        """
        return round_table(self._require_simulation().decided, self.members)

    def release(self) -> Self:
        """Return the result for publication, with small counts redacted and the others rounded.

        Returns
        -------
        Self
            A copy of this result.

        Raises
        ------
        FitError
            It rests on too few rows to be released, or a node holds it until `ledgerfed study release`.
        """
        released = release_analysis(self._shown) if self._release is None else self._release()
        if released.problem is not None:
            raise FitError(released.problem)
        return replace(self, _shown=released)

    def summary(self) -> Summary:
        """Return the table as journals print it, with its notes.

        Returns
        -------
        Summary
            Text for `print`.
        """
        return Summary("\n".join(table_of(self._shown).lines()))

    def to_csv(self, path: str | Path | None = None) -> str | None:
        """Write `table` as CSV, in which no spreadsheet takes a name for a formula.

        Parameters
        ----------
        path : str or path, optional
            The file to write.

        Returns
        -------
        str or None
            The text, if there is no `path`.
        """
        text = csv_of(self._shown)
        if path is None:
            return text
        if self._shown.is_for_members or not self.is_released:
            require_no_release(Path(path).parent)
        write_output(Path(path), text.encode())
        return None

    def _require_part(self, name: str, remedy: str) -> pd.DataFrame:
        part = self._shown.part(name)
        if part is None:
            raise NotFoundError(f"this result has no {name}; {remedy}")
        return _make_frame(part)

    def _require_simulation(self) -> Simulated:
        if self._simulated is None:
            raise NotFoundError("only a simulation's result has its rounds; `ledgerfed serve` shows a node's")
        return self._simulated


def _make_frame(table: Tabular) -> pd.DataFrame:
    frame = pd.DataFrame([*table.rows], columns=[*table.header])
    numbers = [name for name in table.header if name not in _NAMES]
    whole = [name for name in _COUNTS if name in table.header and (frame[name].astype(float) % 1 == 0).all()]
    return frame.astype(dict.fromkeys(numbers, np.float64) | dict.fromkeys(whole, np.int64))


class Description(StatisticsResult):
    """Table 1. `table` has a row for each column, level and group; the last group is that of all rows."""

    @property
    def tests(self) -> pd.DataFrame:
        """For each column, the chi-square, t or ANOVA `test` between the groups, with its `p`."""
        return self._require_part(TESTS, "it needs two groups (`by`), and one row for each patient")

    def crosstab(self, column: str) -> pd.DataFrame:
        """Return the counts of a categorical column.

        Parameters
        ----------
        column : str
            One of the described columns.

        Returns
        -------
        pandas.DataFrame
            A row for each level and a column for each group. A redacted count is NaN.

        Raises
        ------
        InvalidValueError
            The table shows no levels of that column.
        """
        levels = self.table.dropna(subset="level")
        cells = levels[levels["column"] == column]
        if cells.empty:
            choices = ", ".join(levels["column"].unique()) or "none"
            raise InvalidValueError(
                f"this table shows no levels of {column!r}; choose a categorical column of it: {choices}"
            )
        level_names = cells["level"].unique()
        dtype = np.float64 if cells["count"].isna().any() else np.int64  # only a float can be NaN
        counts = cells["count"].to_numpy(dtype).reshape(len(level_names), -1)
        groups = cells["group"][: counts.shape[1]]  # every level has the same
        return pd.DataFrame(counts, pd.Index(level_names, name=column), [*groups])


class _TimeToEvent(StatisticsResult):
    """Curves over time. `table` has a row for each group and bin, whose end is the `time`."""

    @property
    def at_times(self) -> pd.DataFrame:
        """Those `at_risk` and the estimate with its 95 % interval, at the asked or a few round times."""
        return self._require_part(AT_TIMES, _PROPOSE_ANEW)

    def plot(self, path: str | Path | IO[bytes] | None = None) -> Figure:
        """Draw the curves with 95 % confidence intervals and the numbers at risk.

        Parameters
        ----------
        path : str or path or binary file, optional
            A file to write the figure to.

        Returns
        -------
        matplotlib.figure.Figure
            The figure.
        """
        from ledgerfed.tasks.statistics.plots import curves_figure, save_figure

        return save_figure(curves_figure(self._shown), path)


class CumulativeIncidence(_TimeToEvent):
    """Curves of the `incidence` of an event beside a competing one, with a row for each group and bin."""


class SurvivalCurves(_TimeToEvent):
    """Kaplan-Meier curves. `table` has a row for each group and bin, whose end is the `time`."""

    @property
    def logrank(self) -> LogRank | None:
        """The pooled log-rank test, with `statistic`, `df` and `pvalue`; None for one group."""
        return self._shown.logrank

    @property
    def stratified_logrank(self) -> LogRank | None:
        """The test stratified by member, on exact times; None unless a member has two groups."""
        return self._shown.stratified_logrank

    @property
    def medians(self) -> pd.DataFrame:
        """Each group's `median` survival with its 95 % interval; NaN where that is not reached."""
        return self._require_part(MEDIANS, _PROPOSE_ANEW)

    @property
    def survival_function(self) -> pd.DataFrame:
        """The share that survives each bin's end, by group; NaN where a group has no estimate."""
        table = self.table
        return table.pivot(index="time", columns="group", values="survival")[table["group"].unique()]


class _ComparesSites(StatisticsResult):
    """A result in which sites that consent appear by name."""

    @property
    def sites(self) -> pd.DataFrame:
        """Each named site's own `estimate` of each compared `term`, with its 95 % interval."""
        return self._require_part(SITES, _NAME_SITES)

    @property
    def site_summary(self) -> pd.DataFrame:
        """For each term with named sites: the random-effects mean, and the prediction interval."""
        return self._require_part(SITE_SUMMARY, f"it needs three sites; {_NAME_SITES}")

    def plot_sites(self, path: str | Path | IO[bytes] | None = None) -> Figure:
        """Draw forest plots of `sites` above their `site_summary`.

        Parameters
        ----------
        path : str or path or binary file, optional
            A file to write the figure to.

        Returns
        -------
        matplotlib.figure.Figure
            The figure.
        """
        from ledgerfed.tasks.statistics.plots import save_figure, sites_figure

        self._require_part(SITES, _NAME_SITES)
        return save_figure(sites_figure(self._shown), path)


class RegressionResult(_ComparesSites):
    """A generalised linear model or a Cox model. Tests and intervals are Wald's, and normal."""

    @property
    def params(self) -> pd.Series:
        """The coefficients, by term."""
        return self._index_by_term("coef")

    @property
    def bse(self) -> pd.Series:
        """The standard errors."""
        return self._index_by_term("se")

    @property
    def tvalues(self) -> pd.Series:
        """The coefficients in standard errors."""
        return self._index_by_term("z")

    @property
    def pvalues(self) -> pd.Series:
        """The two-sided p-values."""
        return self._index_by_term("p")

    @property
    def heterogeneity(self) -> pd.DataFrame:
        """For each asked term: Cochran's `Q`, `I2`, `tau2`, and the random-effects estimate `coef`."""
        return self._require_part(study_methods.HETEROGENEITY, "name terms with heterogeneity=")

    @property
    def ph_test(self) -> pd.DataFrame:
        """The tests of proportional hazards, for each term or spline, and for all."""
        return self._require_part(study_methods.PH_TEST, "fit a Cox model with ph_test=True")

    @property
    def spline_tests(self) -> pd.DataFrame:
        """For each spline, the Wald tests of any effect and of one that is not linear."""
        return self._require_part(SPLINE_TESTS, _ADD_SPLINE)

    @property
    def spline_curves(self) -> pd.DataFrame:
        """For each spline, the contrast of each `value` with the median of its knots."""
        return self._require_part(SPLINE_CURVES, _ADD_SPLINE)

    @property
    def not_estimable(self) -> pd.Series:
        """Why terms have no estimate: `empty`, `aliased`, `separated` or `reference`; empty if released."""
        terms = self.params.index
        reason_by_position = reasons(self._shown.table)
        return pd.Series([*reason_by_position.values()], terms[[*reason_by_position]], dtype=object)

    @property
    def balance(self) -> pd.DataFrame:
        """Each term's standardised difference of the treated, before and after weighting."""
        return self._require_part(study_methods.BALANCE, "weight the rows with propensity=")

    @property
    def site_sd(self) -> float:
        """The SD of the members' random intercepts."""
        return float(self._require_part(study_methods.VARIANCES, 'use site_effects="random"')["sd"].iloc[-1])

    @property
    def dispersion(self) -> float:
        """Pearson's chi-square over its degrees of freedom; NaN unless it is a Poisson model."""
        return float(self._shown.table.get("dispersion", nan))

    @property
    def pulls(self) -> pd.Series:
        """How far members pull any coefficient, in standard errors and rounded up.

        A node has only its own member's. A simulation has all, and so has a study under rules 7.
        """
        return pd.Series(dict(self._shown.pulls), dtype=np.int64, name="pull")

    @property
    def unexplained(self) -> float:
        """The largest total of all members' pulls on a coefficient, about 0; NaN unless all are known."""
        return nan if self._shown.unexplained is None else self._shown.unexplained

    @property
    def converged(self) -> bool:
        """Whether the fit met its tolerance; if not, the estimates are rough and a note says so."""
        return self._shown.status == "done"

    @property
    def sums(self) -> int:
        """How many sums the fit took."""
        return int(self._shown.table["sums"])

    @property
    def matrices(self) -> int:
        """How many of the sums opened a matrix."""
        return int(self._shown.table["matrices"])

    def conf_int(self, alpha: float = 0.05) -> pd.DataFrame:
        """Return the confidence intervals of the coefficients.

        Parameters
        ----------
        alpha : float, default 0.05
            The significance level; 0.05 gives 95 % intervals.

        Returns
        -------
        pandas.DataFrame
            A row for each term, with the lower end in the column 0 and the upper in 1.
        """
        if not isinstance(alpha, Real) or not 0 < alpha < 1:
            raise InvalidValueError(f"alpha is between 0 and 1, such as 0.05 for 95 %; got {alpha!r}")
        half = self._critical_values(alpha) * self.bse
        return pd.DataFrame({0: self.params - half, 1: self.params + half})

    def cov_params(self) -> pd.DataFrame:
        """Return the covariance matrix of the coefficients, which can show single patients.

        Returns
        -------
        pandas.DataFrame
            A row and a column for each term.

        Raises
        ------
        NotFoundError
            The result is released.
        """
        if self.is_released:
            raise NotFoundError("a released model has no covariance matrix; open the node with exact=True")
        terms = self.params.index
        return pd.DataFrame(covariance_of(self._shown.table), terms, terms)

    def contrasts(self, column: str, by: str | None = None) -> pd.DataFrame:
        """Return the differences between each two groups, as R's emmeans does; no p-value is adjusted.

        Parameters
        ----------
        column : str
            A category of the formula, or a number of 0 and 1.
        by : str, optional
            Another one, such as the visit. The groups are compared at each of its levels.

        Returns
        -------
        pandas.DataFrame
            The `estimate` of each `group` less its `reference`, with `se`, `df`, `p`, and the 95 % interval
            from `lower` to `upper`; any `ratio`; and the adjusted means, `mean` and `reference_mean`.

        Raises
        ------
        InvalidValueError
            The formula has no such groups.
        NotFoundError
            A node has released the result, and its plan names other contrasts.
        """
        return self._compare(Contrasts(column, by), study_contrasts.CONTRASTS)

    def adjusted_means(self, column: str, by: str | None = None) -> pd.DataFrame:
        """Return each group's mean by the model, at the numbers' means and with other categories balanced.

        Parameters
        ----------
        column : str
            A category of the formula, or a number of 0 and 1.
        by : str, optional
            Another one, such as the visit. Each of its levels has its own means.

        Returns
        -------
        pandas.DataFrame
            The `mean` of each `group` on the outcome's scale, with `se`, `df`, `lower` and `upper`.

        Raises
        ------
        InvalidValueError
            The formula has no such groups.
        NotFoundError
            The model has no means, as a Cox model, or a node's plan did not ask for them.
        """
        return self._compare(Contrasts(column, by), study_contrasts.ADJUSTED_MEANS)

    def plot_splines(self, path: str | Path | IO[bytes] | None = None) -> Figure:
        """Draw the `spline_curves` with 95 % confidence intervals.

        Parameters
        ----------
        path : str or path or binary file, optional
            A file to write the figure to.

        Returns
        -------
        matplotlib.figure.Figure
            The figure.
        """
        from ledgerfed.tasks.statistics.plots import save_figure, splines_figure

        self._require_part(SPLINE_CURVES, _ADD_SPLINE)
        return save_figure(splines_figure(self._shown), path)

    def plot(self, path: str | Path | IO[bytes] | None = None) -> Figure:
        """Draw a forest plot of the effects with 95 % confidence intervals.

        It leaves out the pieces of splines. A model of splines alone gives `plot_splines`.

        Parameters
        ----------
        path : str or path or binary file, optional
            A file to write the figure to.

        Returns
        -------
        matplotlib.figure.Figure
            The figure.
        """
        from ledgerfed.tasks.statistics.plots import forest_figure, save_figure

        if [*self.params.index] == [INTERCEPT]:
            raise NotFoundError("this model has only an intercept, and so no effect to plot; add a term")
        if not forest_terms(cast("Regression", self._shown.analysis)):
            return self.plot_splines(path)
        return save_figure(forest_figure(self._shown), path)

    def _index_by_term(self, column: str) -> pd.Series:
        table = self.table
        return pd.Series(table[column].to_numpy(), [*table["term"]])

    def _critical_values(self, alpha: float) -> float | pd.Series:
        return -NormalDist().inv_cdf(alpha / 2)

    def _compare(self, wanted: Contrasts, name: str) -> pd.DataFrame:
        result, fit = self._shown, cast("Regression", self._shown.analysis)
        study_contrasts.require_comparable(fit, wanted)
        if wanted == fit.contrasts:
            parts = result.parts
        elif self._with_contrasts is not None and (self.is_released or not fit.has_grid):
            result = self._with_contrasts(wanted)  # a simulation can ask its members again
            parts = (release_analysis(result) if self.is_released else result).parts
        elif not self.is_released:
            parts = tuple(study_contrasts.parts(fit, result.table, wanted))
        else:
            raise NotFoundError(
                f'a release has only the contrasts that its plan names; write contrasts = "{wanted.column}" '
                "and any by into the plan, or open the node with exact=True"
            )
        part = next((part for part in parts if part.name == name), None)
        if part is None:
            why = None if result.is_released else study_contrasts.why_no_means(fit, result.table)
            raise NotFoundError(f"this result has no adjusted means; {why or _SEE_NOTES}")
        frame = _make_frame(part)
        if wanted.by is None:
            return frame.drop(columns="level")
        return frame if wanted.by in frame else frame.rename(columns={"level": wanted.by})


class RepeatedMeasures(RegressionResult):
    """A mixed model for repeated measures. Tests and intervals are Student's, with Satterthwaite's `df`."""

    @property
    def tvalues(self) -> pd.Series:
        """The coefficients in standard errors."""
        return self._index_by_term("t")

    @property
    def df(self) -> pd.Series:
        """The degrees of freedom of each coefficient."""
        return self._index_by_term("df")

    @property
    def covariance(self) -> pd.DataFrame:
        """The `covariance` and `correlation` of a patient's residuals at each `visit` and `other` visit."""
        return self._require_part(COVARIANCE, _SEE_NOTES)

    def plot(self, path: str | Path | IO[bytes] | None = None) -> Figure:
        """Draw each group's adjusted means over the visits; without `contrasts` by visit, a forest plot.

        Parameters
        ----------
        path : str or path or binary file, optional
            A file to write the figure to.

        Returns
        -------
        matplotlib.figure.Figure
            The figure.
        """
        from ledgerfed.tasks.statistics.plots import means_figure, save_figure

        for chart in means_charts(self._shown, cast("Regression", self._shown.analysis)):
            return save_figure(means_figure(self._shown, chart), path)
        return super().plot(path)

    def _critical_values(self, alpha: float) -> pd.Series:
        return self.df.map(lambda df: student_bound(df, alpha), na_action="ignore")


class ValidationResult(_ComparesSites):
    """How well predicted risks fit the outcomes. `table` has a row for each group of patients.

    Its measures are `auroc`, `against`, `gain`, `observed`, `oe_ratio`, `intercept`, `slope` and `brier`,
    each with columns such as `auroc_se`, `auroc_lower` and `auroc_upper`. `auroc_within`, `against_within`
    and `gain_within` compare only patients of the same site. Headline, calibration and net benefit are of the
    patients outside the training, if those have figures, and else of all.
    """

    @property
    def headline(self) -> tuple[str, ...]:
        """What the validation found, in plain sentences."""
        return tuple(headline(self._shown))

    @property
    def calibration(self) -> pd.DataFrame:
        """For up to ten risk groups: the `expected` and the `observed` share, with its interval."""
        return self._require_part(CALIBRATION, _SEE_NOTES)

    @property
    def net_benefit(self) -> pd.DataFrame:
        """At each `threshold`: that of the `model`, of the score `against`, and of `treat_all`."""
        return self._require_part(NET_BENEFIT, _SEE_NOTES)

    @property
    def heterogeneity(self) -> pd.DataFrame:
        """For AUROC, intercept and slope: Cochran's `Q`, the mean, and the interval of a new site."""
        return self._require_part(study_methods.HETEROGENEITY, _SEE_NOTES)

    def plot(self, path: str | Path | IO[bytes] | None = None) -> Figure:
        """Draw the calibration plot and the decision curve.

        Parameters
        ----------
        path : str or path or binary file, optional
            A file to write the figure to.

        Returns
        -------
        matplotlib.figure.Figure
            The figure.
        """
        from ledgerfed.tasks.statistics.plots import save_figure, validation_figure

        return save_figure(validation_figure(self._shown), path)


_CLASSES: Final = {
    "describe": Description,
    "kaplan_meier": SurvivalCurves,
    "cumulative_incidence": CumulativeIncidence,
    "glm": RegressionResult,
    "cox": RegressionResult,
    "mmrm": RepeatedMeasures,
    "validate": ValidationResult,
}


def result_of(
    result: AnalysisResult,
    *,
    codebook: Mapping[str, Mapping[str, Any]] | None = None,
    workspace: Path | None = None,
    simulated: Simulated | None = None,
    with_contrasts: Callable[[Contrasts], AnalysisResult] | None = None,
) -> StatisticsResult:
    """Return the result of an analysis, in the class of its kind.

    Raises:
        NotFoundError: its sums are not all in.
        FitError: it has failed; the line has the reason and the remedy.
    """
    if result.status == RUNNING:
        raise NotFoundError(f"{result.name!r} has no result yet; keep the node running until its sums are in")
    if result.problem is not None:
        raise FitError(result.problem)
    return _CLASSES[result.kind](result, codebook, workspace, simulated, _with_contrasts=with_contrasts)
