"""The version of everything that users store, and which rules a round is decided by.

Rules:
- a version is a whole number that goes up whenever its subject changes; a later program reads every earlier
  one, and answers a later one with `NewerVersionError`;
- whatever is founded or proposed names `RULES.version`; earlier rules serve replays and studies under way;
- a round is decided, and replayed, under the rules that `rules_of` chooses: those that came with its
  contract, or later ones if its configuration needs or names them. A statistics plan has those of
  `plan_rules`;
- code that behaves differently under different rules asks a field of `Rules`. It compares their numbers, or
  asks `AnalysisPlan.has_flags`, only to settle which version a document names, or needs at least for what it
  holds;
- released rules never change what they decide. A new way to decide is a new field and a new value.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from typing import Final, Protocol

from ledgerfed.errors import InvalidValueError, NewerVersionError


@dataclass(frozen=True, slots=True)
class Format:
    """A kind of stored thing; `version` is the one that this program writes."""

    subject: str
    version: int

    @property
    def name(self) -> str:
        """How a file of the present version names its format, such as `ledgerfed-backup-2`."""
        return self.named(self.version)

    def named(self, version: int) -> str:
        """Return how a file of that version names its format."""
        return f"ledgerfed-{self.subject.replace(' ', '-')}-{version}"

    def require(self, version: int, source: object) -> int:
        """Return the version that `source`, a file or its like, has.

        Raises:
            NewerVersionError: a later release made it.
        """
        if version > self.version:
            raise NewerVersionError(
                f"{source} has {self.subject} version {version}, and this program knows versions up to "
                f"{self.version}; upgrade ledgerfed"
            )
        return version

    def read(self, name: object, source: object) -> int:
        """Return the version in the name that `source` gives its format.

        Raises:
            NewerVersionError: a later release made it.
            InvalidValueError: the name is none of this format's.
        """
        prefix = self.name.rpartition("-")[0]
        found = re.fullmatch(f"{prefix}-([1-9][0-9]{{0,8}})", name) if isinstance(name, str) else None
        if found is None:
            raise InvalidValueError(f"{source} names the format {name!r:.80}, not {self.name!r}")
        return self.require(int(found[1]), source)


RULES: Final = Format("rules", 13)
CONTRACT: Final = Format("contract", 3)
BUNDLE: Final = Format("audit bundle", 5)
DIRECTORY: Final = Format("directory", 4)
BACKUP: Final = Format("backup", 3)
FEDERATION_FILE: Final = Format("federation", 1)
FORMATS: Final = {
    "rules": RULES,
    "contract": CONTRACT,
    "bundle": BUNDLE,
    "node_directory": DIRECTORY,
    "backup": BACKUP,
    "federation_file": FEDERATION_FILE,
}
"""As `ledgerfed version` calls them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CohortRules:
    """The part of the `Rules` by which a member reads its cases, and computes their risks.

    A stored model must keep giving the risks that it gave, also under rules that are no longer trained.

    Attributes:
        fits_unlike_sites: a member of a risk federation fits its own model in its own units, and keeps the
            variables of another operating point. No outcome depends on it, only that member's updates and
            risks.
        fits_unlike_members: members of a risk federation may differ in modalities, size and event rate: they
            fill in from observed values only, tiny ones do not lower the others' weights, and the global
            model is calibrated to all; otherwise they fill in from the model's precision, and neither of the
            rest holds.
        keeps_other_populations: in a risk federation, a variable that is off by a large factor counts as
            missing only if it looks like another unit; otherwise whatever its spread.
        fits_between_sites: in a risk federation, a member's own intercept leaves more of its event rate to
            the features.
        steadies_own_model: in a risk federation, a member's own model standardises flags too, and has the
            posterior mean of the ridge penalty; otherwise the penalty with the least cross-validated loss.
        frees_site_intercepts: a risk model's site intercepts have a wide prior and no bias at small sites,
            and results withhold the odds ratios and risks that its fit cannot give; otherwise the prior is
            standard normal, and they give them.
        counts_rare_flags: a descent gives no coefficient, and its cases no risk, where next to no patient has
            a flag; otherwise the coefficient is the noise of the gradients.
        counts_subjects: open updates and descents count the subjects of any risk model, and those with the
            event; otherwise only open updates with survival times do.
        spares_honest_sites: a descent's test of directions needs more evidence, and an open update that fully
            supports the base model does not contradict the others; otherwise chance rejects some honest ones.
        groups_errors_by_patient: rows that are known to be one patient's err alike, also if each has an id of
            its own; otherwise only those with one id.
    """

    fits_unlike_sites: bool = False
    fits_unlike_members: bool = False
    keeps_other_populations: bool = False
    fits_between_sites: bool = False
    steadies_own_model: bool = False
    frees_site_intercepts: bool = False
    counts_rare_flags: bool = False
    counts_subjects: bool = False
    spares_honest_sites: bool = False
    groups_errors_by_patient: bool = False


@dataclass(frozen=True, slots=True)
class Rules(CohortRules):
    """How the outcome of a round follows from its evidence, as far as releases differ.

    A field that is false means the behaviour after "otherwise", or else the lack of what it names. In this
    list, those from `opens_all_cells` on concern statistics (`AnalysisPlan.rule_set`).

    Attributes:
        version: the number by which documents name these rules.
        influence_grows: a newcomer gains influence over several good rounds, and medians are weighted by
            influence; otherwise all who have any count alike in them.
        voids_scores: evidence must not hold scores of a validator whose proven fault no outcome has charged
            yet; otherwise they count for nothing.
        counts_large_sites: a member of a risk federation may count with all its cases; otherwise at most as
            much as two usual members.
        marks_columns: a Newton step may carry marks of its columns, and a member without a ridge leaves out
            its few cases with a rare value; otherwise such a step is undecodable.
        knows_small_committees: a committee of two or three has rules of its own
            (`FederationConfig.is_unanimous`); otherwise it has those of any other, with f = 0, and opens no
            sums.
        fits_unlike_columns: a member of a risk federation may declare a wider limit, and a descent whitens
            correlated columns and tests its convergence; otherwise the founder's limit holds, and it does
            neither.
        needs_harm: a network rejects an update only for a broken rule or measured harm, scores only those
            that raise a doubt, and takes a first claim for its member's size; otherwise a direction suffices,
            all updates are scored, and only agreed sizes count.
        spares_major_sites: a member with over a third of a network's examples is not damped for being unlike
            the others; otherwise centered clipping and gate V7 count members, whatever their sizes.
        has_fewer_exceptions: gates V7 and V8 of a network lack two exceptions
            (`consensus.vector.plain.harm`).
        approves_sizes: every size that a member states as it joins is agreed, and bounds its claims;
            otherwise a giant's is not.
        excuses_outages: absence and a single missed deadline leave reputation as it is (`consensus.outages`);
            otherwise it fades in absence, and every missed deadline has the full penalty.
        lets_epochs_change_weighing: an epoch may introduce another way to weigh updates in any task;
            otherwise only in a network.
        decodes_stalled_updates: a network's update may say that its author's loss has stalled; otherwise such
            an update is undecodable.
        has_agreed_sizes: a network's configuration may hold the sizes that its members have agreed on.
        sums_whole_years: with the waves of the year, a hidden forecast's batch has a year of targets, and its
            bounds keep the size of the yearly swing; otherwise some weeks of each year serve only as lags.
        starts_without_echo: a hidden forecast on a short history of days starts with no weight on the value a
            week before; otherwise it repeats half of a holiday in the next week.
        warns_of_harm: an audit warns of a network's member whose updates show a pattern of harm.
        opens_all_cells: totals are opened however few rows stand behind them; otherwise noisy *flags* first
            test whether each cell has `min_cell` rows, and small cells are merged or end the analysis.
        rounds_releases: a release rounds counts to `round_to`, and withholds a model that would show a small
            cell; otherwise it relies on the flags for that.
        salts_totals: the first sum also adds up secret bytes of each member.
        hides_pulls: no bound on a member's pull on a fit is opened; otherwise each is, and a large one is
            named.
        allows_long_fits: a fit may ask for more sums before it gives up (`totals.statistics.newton.STEPS`).
        has_fine_time_bins: curves have the plan's fine time bins beside the times asked for; otherwise the
            times asked for, or default ones, are the edges, and bins with few events are merged.
        counts_grids: Table 1 finds out which numbers are scores, whose values lie on a grid; otherwise it
            estimates all quartiles from histograms.
        shows_differences: Table 1 has standardised mean differences.
        has_model_options: a model may have the options of `Methods`, such as robust errors, with their
            further sums and tables.
        rederives_all_analyses: a site refuses a plan if any analysis differs from what its settings give;
            otherwise it compares only regressions.
        takes_turns: analyses that do not fit into one sum wait, so a plan may have more of them.
        has_extended_methods: a plan may have splines, competing events, weighted curves and a `cluster_col`.
        counts_sites: Table 1 and curves count their sites and patients.
        searches_quartiles: further sums find all quartiles; otherwise only those of scores are exact.
        drops_terms: a model stands without its terms that are not estimable; otherwise it fails.
        counts_cross_cells: a model counts the cells of its two-valued terms, and a release redacts the terms
            of a small cell; otherwise it withholds the model.
        evaluates_like_pandas: in filters and derived columns, `&` and `|` bind as `and` and `or` do, what is
            not finite is missing, and the error of a float moves no row across a limit.
        shows_labels: tables and figures call a column by its label and unit.
        checks_units: each site compares its own means with the pooled ones.
        scales_pivot_floor: a term is aliased only if the rounding of its sum hides it; otherwise also below a
            fixed floor, which a generous range can reach.
        validates_risks: a plan may have the analysis `validate`.
        narrows_ranges: a model with splines, powers or products first narrows its ranges to the rows.
        tests_splines_jointly: a spline has one test of proportional hazards; otherwise one for each piece.
        names_sites: a member may consent that its own estimates are opened under its name.
        guards_shapes: a model counts the rows that fix a spline, a polynomial or one level's slope; otherwise
            a release redacts every spline.
        guards_leverage: a linear or Poisson model finds the terms that give one patient's outcome back.
        counts_patients_by_outcome: with a `cluster_col`, cross counts take a patient's event from any row;
            otherwise from one arbitrary row.
        counts_distinct_values: Table 1 finds out whether a number has at most three values; otherwise a
            release judges that by the histogram and the quartiles.
        pools_censoring: a validation takes its censoring weights from all sites where one's own fail;
            otherwise it leaves out a site that followed nobody to the horizon.
        allows_for_chance: a risk model's scores lower a weight only beyond what alike members show by chance;
            otherwise from about two standard errors on.
        declares_patients: a risk update with survival times counts its patients, and their events within the
            horizon; otherwise only cases, of which a patient has one for each horizon at risk.
        ranks_within_sites: a validation also has each AUROC within sites; otherwise only the pooled one.
        guards_pairs: the pairs within sites need `min_sites` sites with both outcomes; otherwise two.
        screens_cells: a study counts its groups, levels and sets of rows before it sums any value, and sums
            none over one or two patients.
        compares_within_sites: regressions and curves by group compare within sites unless a plan says
            otherwise, with methods that hold at small sites; otherwise they pool the rows.
        has_repeated_measures: a plan may have models for repeated measures, and contrasts.
        needs_convergence: a fit that has not converged when its sums run out has no result; otherwise one
            that is nearly there stands as rough.
        checks_own_rows: a site refuses rows that are not what an analysis takes them for, and reads a column
            as its codebook was proposed; otherwise it only warns.
        knows_dates_next_day: a case with an hour knows a reading that has only a date from the next day on;
            otherwise from midnight.
        drops_opposed_replies: a linked study's model is without a reply that contradicts the others';
            otherwise the service is only warned.
    """

    version: int
    influence_grows: bool
    voids_scores: bool
    counts_large_sites: bool = False
    marks_columns: bool = False
    knows_small_committees: bool = False
    fits_unlike_columns: bool = False
    needs_harm: bool = False
    spares_major_sites: bool = False
    has_fewer_exceptions: bool = False
    approves_sizes: bool = False
    excuses_outages: bool = False
    takes_turns: bool = False
    has_extended_methods: bool = False
    counts_sites: bool = False
    searches_quartiles: bool = False
    drops_terms: bool = False
    counts_cross_cells: bool = False
    evaluates_like_pandas: bool = False
    shows_labels: bool = False
    checks_units: bool = False
    scales_pivot_floor: bool = False
    validates_risks: bool = False
    narrows_ranges: bool = False
    tests_splines_jointly: bool = False
    names_sites: bool = False
    guards_shapes: bool = False
    guards_leverage: bool = False
    counts_patients_by_outcome: bool = False
    counts_distinct_values: bool = False
    lets_epochs_change_weighing: bool = False
    decodes_stalled_updates: bool = False
    has_agreed_sizes: bool = False
    sums_whole_years: bool = False
    starts_without_echo: bool = False
    warns_of_harm: bool = False
    opens_all_cells: bool = False
    rounds_releases: bool = False
    salts_totals: bool = False
    hides_pulls: bool = False
    allows_long_fits: bool = False
    has_fine_time_bins: bool = False
    counts_grids: bool = False
    shows_differences: bool = False
    has_model_options: bool = False
    rederives_all_analyses: bool = False
    pools_censoring: bool = False
    allows_for_chance: bool = False
    declares_patients: bool = False
    ranks_within_sites: bool = False
    guards_pairs: bool = False
    screens_cells: bool = False
    compares_within_sites: bool = False
    has_repeated_measures: bool = False
    needs_convergence: bool = False
    checks_own_rows: bool = False
    knows_dates_next_day: bool = False
    drops_opposed_replies: bool = False


RULES_1: Final = Rules(1, influence_grows=False, voids_scores=False, lets_epochs_change_weighing=True)
RULES_2: Final = Rules(2, influence_grows=True, voids_scores=True)
RULES_3: Final = Rules(3, influence_grows=True, voids_scores=True)
"""Rules 2 for configurations that these do not allow (`FederationConfig.least_rules`)."""
RULES_4: Final = Rules(4, influence_grows=True, voids_scores=True)
"""Rules 3 with the risk task."""
RULES_5: Final = Rules(5, influence_grows=True, voids_scores=True)
"""Rules 4 with secure sums."""
RULES_6: Final = Rules(6, influence_grows=True, voids_scores=True)
"""Rules 5 with the network task."""
RULES_7: Final = Rules(
    7,
    influence_grows=True,
    voids_scores=True,
    counts_large_sites=True,
    marks_columns=True,
    knows_small_committees=True,
    decodes_stalled_updates=True,
    has_agreed_sizes=True,
)
"""For a configuration of any task that names them (`FederationConfig.rules`)."""
RULES_8: Final = replace(
    RULES_7,
    version=8,
    fits_unlike_columns=True,
    fits_unlike_sites=True,
    needs_harm=True,
    opens_all_cells=True,
    rounds_releases=True,
    salts_totals=True,
    hides_pulls=True,
    allows_long_fits=True,
    has_fine_time_bins=True,
    counts_grids=True,
    shows_differences=True,
    has_model_options=True,
    rederives_all_analyses=True,
)
"""They also allow statistics plans that have no flags (`AnalysisPlan.round_to`)."""
RULES_9: Final = replace(
    RULES_8,
    version=9,
    fits_unlike_members=True,
    spares_major_sites=True,
    has_fewer_exceptions=True,
    takes_turns=True,
    has_extended_methods=True,
    counts_sites=True,
    searches_quartiles=True,
    drops_terms=True,
    counts_cross_cells=True,
    evaluates_like_pandas=True,
    shows_labels=True,
    checks_units=True,
)
"""They also allow statistics plans that name them (`AnalysisPlan.rules`)."""
RULES_10: Final = replace(
    RULES_9,
    version=10,
    spares_major_sites=False,
    approves_sizes=True,
    excuses_outages=True,
    keeps_other_populations=True,
    fits_between_sites=True,
    scales_pivot_floor=True,
    validates_risks=True,
    narrows_ranges=True,
    tests_splines_jointly=True,
    names_sites=True,
    guards_shapes=True,
    guards_leverage=True,
    counts_patients_by_outcome=True,
    counts_distinct_values=True,
    steadies_own_model=True,
    warns_of_harm=True,
)
RULES_11: Final = replace(
    RULES_10, version=11, pools_censoring=True, allows_for_chance=True, declares_patients=True
)
RULES_12: Final = replace(RULES_11, version=12, ranks_within_sites=True)
RULES_13: Final = replace(
    RULES_12,
    version=13,
    sums_whole_years=True,
    starts_without_echo=True,
    frees_site_intercepts=True,
    counts_rare_flags=True,
    counts_subjects=True,
    spares_honest_sites=True,
    groups_errors_by_patient=True,
    guards_pairs=True,
    screens_cells=True,
    compares_within_sites=True,
    has_repeated_measures=True,
    needs_convergence=True,
    checks_own_rows=True,
    knows_dates_next_day=True,
    drops_opposed_replies=True,
)
_NAMED: Final = RULES_7, RULES_8, RULES_9, RULES_10, RULES_11, RULES_12, RULES_13
_BY_VERSION: Final = {one.version: one for one in (RULES_2, RULES_3, RULES_4, RULES_5, RULES_6, *_NAMED)}
NEWEST_RULES: Final = _BY_VERSION[RULES.version]


@dataclass(frozen=True, slots=True)
class Contract:
    """A released RoundLedger, as far as releases differ; `rules` came with it.

    `fair_turns`: turns to relay follow the round's number, and who spoils a round loses them; otherwise they
    follow the transcript, which a relayer can influence. `calls_name_history`: a seal, scores and a forced
    leaf name the history that they were decided under; otherwise the round, on any branch of the chain.
    `quorum_governs`: a quorum of the committee can announce a change and replace the owner, if there is one.
    `rounds_idle`: a round that is still open after its commit window is idle, and can be sealed or give way
    to an epoch at any time; otherwise it can only be aborted.
    """

    version: int
    rules: Rules
    fair_turns: bool
    calls_name_history: bool
    quorum_governs: bool = False
    rounds_idle: bool = False


CONTRACT_1: Final = Contract(1, RULES_1, fair_turns=False, calls_name_history=False)
CONTRACT_2: Final = Contract(2, RULES_2, fair_turns=True, calls_name_history=True)
CONTRACT_3: Final = Contract(
    3, RULES_2, fair_turns=True, calls_name_history=True, quorum_governs=True, rounds_idle=True
)
CONTRACTS: Final = {contract.version: contract for contract in (CONTRACT_1, CONTRACT_2, CONTRACT_3)}
NEWEST_CONTRACT: Final = CONTRACTS[CONTRACT.version]


class Configured(Protocol):
    """A configuration, as far as the choice of rules looks at it."""

    @property
    def least_rules(self) -> int:
        """The first version of the rules, after the first release's, that allows it."""


def rules_of(config: Configured, contract: Contract = NEWEST_CONTRACT) -> Rules:
    """Return the rules that decide a round under this configuration on this contract."""
    if contract.rules == RULES_1:  # they allow every aggregation rule and both kinds of update
        return RULES_1
    return numbered_rules(config.least_rules)


def numbered_rules(version: int) -> Rules:
    """Return the rules of a version from 2 on."""
    return _BY_VERSION[version]


def plan_rules(version: int | None, *, has_flags: bool = False) -> Rules:
    """Return the rules of a statistics plan that names this version.

    Before rules 9 a plan named none. It then has the rules 7 if it has flags, and otherwise the rules 8.
    """
    if version is not None:
        return numbered_rules(version)
    return RULES_7 if has_flags else RULES_8
