"""The metrics of a consortium's studies, from what their folders say; no study's index is opened for them."""

from __future__ import annotations

from collections.abc import Iterator

from fastapi import Request
from prometheus_client.metrics_core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from ledgerfed.errors import StoreError
from ledgerfed.node.runtime.health.concerns import DRIFT_UNMEASURED, MODEL_DRIFTS
from ledgerfed_api.site.study_directory import ListedStudy, StudyDirectory


class StudyMetrics(Collector):
    """Counts for everybody, so that alerts need no key; and values by study for those who may read it."""

    def __init__(self, studies: StudyDirectory, request: Request) -> None:
        self._studies, self._request = studies, request

    def collect(self) -> Iterator[Metric]:
        """Yield one family of values for each thing to watch."""
        try:
            found, is_unreadable = (
                self._studies.everything(self._request) if self._studies.are_listed() else [],
                False,
            )
        except StoreError:  # health has the reason
            found, is_unreadable = [], True
        held = sum(study.is_held_up for study, _ in found)
        waiting = sum(study.summary.waits is not None for study, _ in found)
        yield GaugeMetricFamily(
            "ledgerfed_studies_unreadable", "1 while they cannot be listed", is_unreadable
        )
        yield GaugeMetricFamily("ledgerfed_studies_held_up", "Studies that cannot make rounds here", held)
        yield GaugeMetricFamily("ledgerfed_studies_waiting", "Studies that wait for this site", waiting)
        drifting = sum(concern.kind == MODEL_DRIFTS for study, _ in found for concern in study.concerns)
        yield GaugeMetricFamily("ledgerfed_studies_drifting", "Studies whose model drifts here", drifting)
        unmeasured = sum(concern.kind == DRIFT_UNMEASURED for study, _ in found for concern in study.concerns)
        yield GaugeMetricFamily(
            "ledgerfed_studies_unmeasured", "Studies whose drift cannot be measured here", unmeasured
        )
        yield from _by_study([study for study, is_told in found if is_told])


def _by_study(studies: list[ListedStudy]) -> Iterator[Metric]:
    def family(name: str, help_text: str, *labels: str) -> GaugeMetricFamily:
        return GaugeMetricFamily(f"ledgerfed_study_{name}", help_text, labels=["study", *labels])

    state = family("state", "1 for the state that it is in", "state")
    held = family("held_up", "1 while it cannot make rounds here")
    waits = family("waits", "1 while it waits for this site")
    members = family("members", "Its members; before the start, those that have approved")
    last = family("last_round", "The newest certified round; 0: none")
    concerns = family("concern", "1 while this check of its health holds", "check")
    for study in studies:
        summary = study.summary
        state.add_metric([summary.name, summary.state], 1)
        held.add_metric([summary.name], study.is_held_up)
        waits.add_metric([summary.name], summary.waits is not None)
        members.add_metric([summary.name], len(summary.members))
        last.add_metric([summary.name], summary.last_round or 0)
        for kind in dict.fromkeys(one.kind for one in study.concerns):
            concerns.add_metric([summary.name, kind], 1)
    yield from (state, held, waits, members, last, concerns)
