"""Writes a founder's settings from the keywords of `init`, in a terminal or in a program."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from ledgerfed.commands.init import write_task_settings
from ledgerfed.commands.init_options import InitOptions
from ledgerfed.commands.keywords import InitKeywords, ModelKeywords, Place
from ledgerfed.commands.values import client_of, plan_of, source_of
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.modality_tables import as_places
from ledgerfed.protocol.task import CONSORTIUM, FORECAST
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.proposal import Written


def write_settings_of(table: Place, given: InitKeywords, tell: Reporter | None = None) -> Written:
    """Write the settings that the table and the keywords suggest; it raises what `ledgerfed.init` raises."""
    source = source_of(table, given)
    options = replace(init_options_of(given), task=_task_of(given), privacy=given["privacy"])
    options = replace(options, address=given["address"])
    return write_task_settings(Path(given["file"]), source, given["name"], given["members"], options, tell)


def _task_of(given: InitKeywords) -> str:
    if not given["consortium"]:
        return given["task"]
    if given["task"] not in (FORECAST, CONSORTIUM):
        raise ConfigurationError(
            f"a consortium has no --task {given['task']}; give that to `ledgerfed study propose` later"
        )
    return CONSORTIUM


def init_options_of(given: ModelKeywords) -> InitOptions:
    """Return the options that these keywords give, with the default task and privacy."""
    horizon = given["horizon"]
    return InitOptions(
        modalities=as_places(given["modalities"]),
        horizon=None if horizon is None else str(horizon),
        publish_units=given["publish_units"],
        family=given["family"],
        epsilon=given["epsilon"],
        client=client_of(given),
        plan=plan_of(given),
        predictors=given["predictors"],
        ignore=given["ignore"],
        categories=given["categories"],
        min_events=given["min_events"],
    )
