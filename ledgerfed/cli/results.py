"""`ledgerfed results`: the certified tables of a plan, from a node's directory or from an audit bundle.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.files import require_spared, write_whole
from ledgerfed.protocol.task import STATISTICS

if TYPE_CHECKING:
    from ledgerfed.audit.report import AuditReport
    from ledgerfed.audit.study import Study
    from ledgerfed.measures.study import Shown
    from ledgerfed.protocol.configuration import FederationConfig
    from ledgerfed.protocol.model import GlobalModel


def results(
    name: Annotated[str | None, typer.Argument(help="One analysis of the plan; default: all.")] = None,
    directory: Annotated[
        Path | None,
        typer.Option(
            "--dir",
            "--workspace",
            help=f"A node's directory, or a simulation's workspace; default: {options.DEFAULT_NODE}.",
            file_okay=False,
        ),
    ] = None,
    bundle: Annotated[
        Path | None, typer.Option(help="An audit bundle instead, which is verified first.", dir_okay=False)
    ] = None,
    genesis: Annotated[
        str | None, typer.Option(help="With --bundle: the genesis transcript that you know (0x, 32 bytes).")
    ] = None,
    names: Annotated[
        str | None, typer.Option(help="With --bundle: the members' names, by index, separated by commas.")
    ] = None,
    folder: Annotated[
        Path | None, typer.Option("--csv", help="Write each table into this folder.", file_okay=False)
    ] = None,
    release: Annotated[
        bool, typer.Option("--release", help="For publication: redact small counts, and round the others.")
    ] = False,
    as_json: options.AsJson = False,
) -> None:
    """Show a statistics study: Table 1, survival curves, fits.

    The figures are exact, and not for publication; --release gives those for others.

    An analysis that failed has its reason and remedy. A plug-in's totals are shown as plain numbers.

    Other tasks have their own commands: `ledgerfed model` and `ledgerfed predict` for risks, `ledgerfed
    forecast` for forecasts, and `ledgerfed models` for networks.

    Example: ledgerfed results --dir ledgerfed-node --csv tables  # All analyses, each also as a CSV file

    Example: ledgerfed results --release --csv paper  # The same with disclosure control

    Example: ledgerfed results --bundle bundle.zip  # The results in an audit bundle, without a node
    """
    from ledgerfed.measures.study_text import summary_lines
    from ledgerfed.replay.words import namer
    from ledgerfed.runtime.storage.inputs import node_inputs
    from ledgerfed.store.names import read_names

    if bundle is None:
        _require_unset({"--genesis": genesis, "--names": names}, "is for a bundle; add --bundle FILE")
        home = directory or options.DEFAULT_NODE
        study, member, report = _of_directory(home), namer(read_names(home)), None
    else:
        _require_unset({"--dir": directory}, f"and --bundle {bundle} are two sources; give one of them")
        study, report = _of_bundle(bundle, genesis)
        member = namer([one.strip() for one in (names or "").split(",") if one.strip()])
    if release:
        study = _released(study)
    document, lines, tables = study.document(member), [*study.lines(member)], study.tables(member)
    if name is not None:
        stem, shown = study.table(name, member)
        document["results"] = [one for one in document["results"] if one["id"] == stem]
        lines, tables = summary_lines(shown), {stem: shown}
    if report is not None:
        document["verdict"] = report.verdict
        lines = [report.verdict, *lines]
    if folder is not None:
        document["files"], said = _written(tables, folder, [bundle] if bundle else node_inputs(home))
        lines += ["", *said]
    emit(document, as_json=as_json, lines=lines)


def _released(study: Study) -> Study:
    if study.config.task_name != STATISTICS:
        raise InvalidValueError(
            f"the plug-in {study.config.task_name!r} has no rule for a release; check its totals yourself"
        )
    return replace(study, is_released=True)


def _require_unset(given: Mapping[str, Any], why: str) -> None:
    for option, value in given.items():
        if value is not None:
            raise InvalidValueError(f"{option} {value} {why}")


def _require_plan(config: FederationConfig | None, source: Path) -> None:
    if config is not None and config.plan is None:
        raise NotFoundError(
            f"the federation of {source} runs the task {config.task_name!r}, which has no plan of analyses; "
            "`ledgerfed audit report` describes its models"
        )


def _of_directory(home: Path) -> Study:
    from ledgerfed.audit.study import Study
    from ledgerfed.runtime.storage.directory import require_founded

    config = require_founded(home).config
    _require_plan(config, home)
    study = Study(config, _newest_model(home, config))
    if config.task_name != STATISTICS:
        return study
    from ledgerfed.tasks.statistics.pulls import with_own_pulls

    return replace(study, at_home=partial(with_own_pulls, home=home))


def _newest_model(home: Path, config: FederationConfig) -> GlobalModel:
    """Return the model that a node has kept, which needs no chain; of a simulation, that on its chain."""
    from ledgerfed.membership.task import task_of_federation
    from ledgerfed.protocol.model import decode_model
    from ledgerfed.replay.events import Certified
    from ledgerfed.runtime.storage.audit_export import read_directory
    from ledgerfed.runtime.storage.directory import KEY
    from ledgerfed.runtime.summing import SummingTask
    from ledgerfed.store.study_folders import consortium_home

    is_kept = (consortium_home(home) / KEY).exists()
    task = task_of_federation(config) if is_kept else None
    if isinstance(task, SummingTask):
        try:
            return task.kept_model(home)
        except NotFoundError:
            return config.genesis_model()
    history = read_directory(home, None)
    hashes = [event.model for event in history.events if isinstance(event, Certified)]
    return decode_model(history.blobs[hashes[-1]]) if hashes else config.genesis_model()


def _of_bundle(bundle: Path, genesis: str | None) -> tuple[Study, AuditReport]:
    """Return the results that a verification has computed again; VerificationError: a step failed."""
    from ledgerfed.audit.trust import TrustInputs
    from ledgerfed.audit.verify import verify_bundle
    from ledgerfed.protocol.hashing import from_hex

    report = verify_bundle(bundle, TrustInputs(None if genesis is None else from_hex("--genesis", genesis)))
    report.require_passed()
    _require_plan(report.config, bundle)
    assert report.study is not None
    return report.study, report


def _written(
    tables: Mapping[str, Shown], folder: Path, spared: Sequence[Path]
) -> tuple[list[str], list[str]]:
    """Write each table that has rows; return the files, and a line for every analysis."""
    from ledgerfed.measures.study_csv import csv_of
    from ledgerfed.measures.study_text import marking_of, without_rows

    files = {folder / f"{stem}.csv": shown for stem, shown in tables.items() if shown.rows}
    require_spared(spared, files, "choose another folder for --csv")
    for path, shown in files.items():
        folder.mkdir(parents=True, exist_ok=True)
        write_whole(path, csv_of(shown).encode())
    skipped = (without_rows(shown) for shown in tables.values() if not shown.rows)
    markings = {*map(marking_of, files.values())}
    return [*map(str, files)], [*(f"wrote {path}" for path in files), *skipped, *filter(None, markings)]
