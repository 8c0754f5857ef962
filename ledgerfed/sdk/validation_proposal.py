"""Turns a finished risk study into the arguments of `study propose` that validate its model."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.modality_tables import as_places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.studies.choosing import named_directory
from ledgerfed.node.runtime.studies.proposals.model_origin import pack_model
from ledgerfed.node.runtime.studies.review.table_check import with_units_of_training
from ledgerfed.protocol.statistics.certified_model import CertifiedModel
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.data_keywords import Mapped, find_data_set, further_tables, keywords_for_study
from ledgerfed.sdk.keywords import Place
from ledgerfed.sdk.listed_columns import through_codebooks
from ledgerfed.sdk.own_files import OwnFiles, own_files, validation_files
from ledgerfed.sdk.validation_keywords import chosen_measures
from ledgerfed.sdk.values import source_of
from ledgerfed.tasks.statistics.codebook import uses_in
from ledgerfed.tasks.statistics.data_use import wanted_with_model
from ledgerfed.tasks.statistics.init import PLAN
from ledgerfed.tasks.statistics.plans.model_plan import CLUSTER, INPUTS, model_columns, model_validation
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.planning import filters_of

_LONGEST_STEM: Final = 24
"""Of the risk study's name, so that the suffix fits into a study's."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ValidationProposal:
    """The arguments of `Consortium.propose`, `review` and `draft`."""

    name: str
    table: str
    purpose: str
    keywords: Mapping[str, Any]


@contextmanager
def validation_proposal(
    home: Path, study: str, table: Place, mapped: Mapped, given: Mapping[str, Any]
) -> Iterator[ValidationProposal]:
    """Yield the proposal for these `ValidationKeywords`; its plan's file lasts until the block ends."""
    folder = named_directory(home, study)
    model = pack_model(folder, given["model"])
    written = _written_plan(model, given)
    plan = written.finished()
    training = own_files(folder)
    if (data := find_data_set(home, table, mapped, given)) is not None:
        wanted, training = with_units_of_training(home, model, wanted_with_model(plan, model)), OwnFiles()
        modalities = further_tables(data, table, given, model.basis.modalities)
        table, given = keywords_for_study(data, given, mapped, wanted=wanted, modalities=modalities)
    files = validation_files(training, source_of(table, given), as_places(given["modalities"]), OwnClient())
    files = replace(files, source=through_codebooks(home, files.source, files.modalities))
    keywords = {key: given[key] for key in ("privacy", "invite", "least", "days")}
    keywords |= {
        key: getattr(files.source, key)
        for key in ("target", "time", "series", "mapping", "query", "sheet", "time_format", "where")
    }
    with TemporaryDirectory() as scratch:
        path = Path(scratch, "plan.toml")
        path.write_text(written.text(), encoding="utf-8")
        options = {**(given["options"] or {}), PLAN: str(path)}
        yield ValidationProposal(
            name=given["name"] or free_name(home, study),
            table=files.source.place,
            purpose=given["purpose"] or f"Validate the risk model of {model.study}, round {model.round}",
            keywords={**keywords, "task": STATISTICS, "modalities": files.modalities, "options": options},
        )


def _written_plan(model: CertifiedModel, given: Mapping[str, Any]) -> WrittenPlan:
    keys, columns = chosen_measures(given)
    subset = filters_of(keys.pop("subset") or (), {})
    analysis = model_validation(model.basis, keys)
    columns = {**model_columns(model.basis), **columns}
    for name in uses_in(analysis, subset):
        if name not in columns:
            remedies = {
                keys["by"]: f"list its groups, such as {name}=A,B",
                keys["against"]: f"give its least and its largest score, such as {name}=0..100",
            }
            remedy = remedies.get(name, f"give its levels or its range, such as --column {name}=0..100")
            raise InvalidValueError(f"all sites must read {name!r} alike, so {remedy}")
    return WrittenPlan(
        risk_model=model, columns=columns, analysis=[INPUTS, analysis], subset=subset, cluster_col=CLUSTER
    )


def free_name(home: Path, study: str) -> str:
    """Return the default name of a study's next validation."""
    book = StudyBook(home)
    stem = "".join(letter if letter.isascii() and letter.isalnum() else "-" for letter in study.lower())
    first = f"{stem[:_LONGEST_STEM]}-validation".lstrip("-")
    names = (first if number == 1 else f"{first}-{number}" for number in count(1))
    return next(name for name in names if not book.is_taken(name))
