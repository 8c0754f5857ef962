"""What the validation studies of a risk study say of its model; page, REST, `results` and report show this.

A *validation* is a study of statistics of its own, which measures a certified risk model on its sites' data.
Its plan of analyses carries that model as the manifest of the round that fitted it.

Rules:
- a study counts for the model whose manifest its plan holds, and for no other;
- figures are shown only of that model. A study of another round's model is named, with that round;
- every study is named, also one that has no result, with the reason.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from ledgerfed.audit.checkpoint import Checkpoint
from ledgerfed.display.wording import compose, join
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.replay.words import namer
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.certified_model import CertifiedModel
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.results.statistics.validation.headline import headline
from ledgerfed.results.study import Study
from ledgerfed.results.value import Results, Table

_FROM_BUNDLES: Final = (
    "A validation is a study of its own, and no bundle shows whether one is missing here. Ask a member, and "
    "give each one's bundle with --validation."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class BundleEvidence:
    """The verified bundle of a validation.

    Attributes:
        file: its name.
        checkpoint: the two hashes by which another member can confirm its history.
        request: the command with which another member prints its own.
        shared_keys: how many members of the risk study have approved the validation.
    """

    file: str
    checkpoint: Checkpoint
    request: str
    shared_keys: int


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class ValidationStudy:
    """A study that measures a certified risk model.

    Attributes:
        name: None for a reader who may not read the study.
        model: the risk model that it measures, as its plan holds it.
        study: its tables, exact or released as its reader gets them; None if it has no rounds here.
        sites: the names of its members, by its own registry indices.
        absence: why there is no `study`.
        evidence: the bundle that `study` was computed from, if it was.
    """

    name: str | None
    model: CertifiedModel
    study: Study | None = None
    sites: tuple[str, ...] = ()
    absence: str = ""
    evidence: BundleEvidence | None = None

    def is_of(self, fitted: Manifest) -> bool:
        """Return whether it measures the model of this manifest, which also has the standardisation."""
        return self.model.manifest.encode() == fitted.to_bytes()

    @property
    def results(self) -> list[AnalysisResult]:
        """Its validations of the model, also those without figures."""
        if self.study is None or not isinstance(plan := self.study.config.plan, AnalysisPlan):
            return []
        names = {analysis.name for analysis in plan.validations if plan.validates_model(analysis)}
        return [result for result in self.study.tables(namer(self.sites)).values() if result.name in names]

    @property
    def analyses(self) -> list[Validation]:
        """The plan's entries of the results that have figures."""
        planned = (result.analysis for result in self.results if result.rows)
        return [analysis for analysis in planned if isinstance(analysis, Validation)]

    @property
    def label(self) -> str:
        """What a sentence about it begins with."""
        return "A validation" if self.name is None else f"The validation “{self.name}”"

    def tables(self) -> list[Table]:
        """Return its results, under names that no table of the risk study has."""
        return [replace(table_of(result), name=f"{self.name}: {result.name}") for result in self.results]

    def sentences(self) -> list[str]:
        """Return what it has found, or why it has no result."""
        if self.study is None:
            return [compose("{} has no result here: {}.", self.label, self.absence)]
        sentences, results = [], self.results
        for result in results:
            label = self.label if len(results) == 1 else f"{self.label}, analysis “{result.name}”,"
            if result.rows:
                scope = f"{label} has {len(self.sites)} sites"
                if result.analysis is not None and result.analysis.subset:
                    scope += f", and only the cases with {' and '.join(result.analysis.subset)}"
                sentences += [f"{scope}.", *headline(result)]
            elif result.problem:
                sentences.append(compose("{} has no result here: {}.", label, result.problem))
            else:
                sentences += [f"{label} has no result yet.", self.study.state_in_words(namer(self.sites))]
        return sentences


@dataclass(frozen=True, slots=True, kw_only=True)
class ModelValidations:
    """The validations of a risk study, as they bear on one of its models.

    Attributes:
        fitted: the manifest of the round that fitted that model.
        studies: all its validations, oldest first.
        next_step: what the reader can do while the model is not validated; None if only bundles are known.
        gaps: sentences on studies of which it is not known what they are.
    """

    fitted: Manifest
    studies: tuple[ValidationStudy, ...] = ()
    next_step: str | None = None
    gaps: tuple[str, ...] = ()

    @property
    def round(self) -> int:
        """The round that fitted the model."""
        return self.fitted.round

    @property
    def measured(self) -> list[ValidationStudy]:
        """The studies that have figures of this model."""
        return [study for study in self.studies if study.is_of(self.fitted) and study.analyses]

    @property
    def verdict(self) -> str:
        """Whether the model has been validated; that does not say that it is good."""
        model = f"The certified model of round {self.round}"
        if count := len(self.measured):
            return f"{model} has {count} {'validation' if count == 1 else 'validations'}."
        if self.gaps or self.next_step is None or any(study.is_of(self.fitted) for study in self.studies):
            return f"{model} is not validated, as far as can be seen here."
        return f"{model} is not validated."

    def findings(self) -> list[tuple[ValidationStudy, list[str]]]:
        """Return every study with its sentences; those with figures of this model come first."""
        measured = self.measured
        others = [study for study in self.studies if study not in measured]
        return [(study, self._sentences_on(study)) for study in (*measured, *others)]

    @property
    def closing(self) -> list[str]:
        """What follows the findings."""
        if self.next_step is None:
            return [_FROM_BUNDLES]
        return [*self.gaps] if self.measured else [*self.gaps, self.next_step]

    def sentences(self) -> list[str]:
        """Return the verdict, a paragraph for each study, and what to do."""
        return [self.verdict, *(" ".join(sentences) for _, sentences in self.findings()), *self.closing]

    def screened(self, screen: Callable[[Study], Study]) -> ModelValidations:
        """Return the same with each study's tables as `screen` gives them."""
        studies = [
            validation if validation.study is None else replace(validation, study=screen(validation.study))
            for validation in self.studies
        ]
        return replace(self, studies=tuple(studies))

    def released(self) -> ModelValidations:
        """Return the same for outside readers, with tables redacted and rounded as their plans say."""
        return self.screened(lambda study: replace(study, is_released=True, is_for_members=False))

    def tables(self) -> list[Table]:
        """Return the results that are of this model."""
        return [table for study in self.measured for table in study.tables()]

    def put_first(self, results: Results) -> Results:
        """Return a risk study's results, with these before its tables and after its state."""
        measured = self.measured
        without_table = (
            join(" ", sentences) for study, sentences in self.findings() if study not in measured
        )
        notes = (*results.notes[:1], self.verdict, *without_table, *self.closing, *results.notes[1:])
        details = {**results.details, "validation": self.document()}
        return replace(results, notes=notes, details=details).with_tables(*self.tables())

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        measured = self.measured
        studies = [
            {
                "study": study.name,
                "model": to_hex(study.model.hash),
                "round": study.model.round,
                "current": study.is_of(self.fitted),
                "summary": sentences,
                "results": [table.name for table in study.tables()] if study in measured else [],
            }
            for study, sentences in self.findings()
        ]
        return {
            "model": to_hex(self.fitted.model),
            "round": self.round,
            "validated": bool(measured),
            "notes": [self.verdict, *self.closing],
            "studies": studies,
        }

    def _sentences_on(self, study: ValidationStudy) -> list[str]:
        if study.is_of(self.fitted):
            return study.sentences()
        which = "an earlier" if study.model.round < self.round else "another"
        return [f"{study.label} is of {which} model, of round {study.model.round}, and not of this one."]


def last_fit(manifests: Sequence[Manifest]) -> Manifest | None:
    """Return the manifest of the round that fitted the risk model in force; None if there is none."""
    return next((manifest for manifest in reversed(manifests) if manifest.fit is not None), None)


def validated_model(config: FederationConfig) -> CertifiedModel | None:
    """Return the certified model that a study measures; None for any other study."""
    plan = config.plan
    if not isinstance(plan, AnalysisPlan) or not any(map(plan.validates_model, plan.validations)):
        return None
    return plan.risk_model
