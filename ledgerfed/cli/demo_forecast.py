"""The forecast federation of `ledgerfed demo`: its rounds as they happen, then checks of their record.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.report import AuditReport
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.cli.demo_checks import check_altered, check_reputation
from ledgerfed.cli.demo_member import record_forecasts
from ledgerfed.cli.demo_showcase import TITLES, showcase
from ledgerfed.cli.demo_story import Story
from ledgerfed.cli.demo_text import OPEN_UPDATES, STEPS, proof
from ledgerfed.cli.demo_workspace import ALTERED, PICTURE
from ledgerfed.cli.evaluation.demo import (
    AHEAD,
    DemoScenario,
    Errors,
    demo_config,
    errors_of_nodes,
    mean_errors,
    next_rows,
)
from ledgerfed.cli.output import aligned, say
from ledgerfed.data.series import Panel
from ledgerfed.display.numbers import readable
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import FOUNDED, write_federation_file
from ledgerfed.node.rounds import Progress
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.node.runtime.storage.audit_export import gas_by_round, read_history
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.node.runtime.storage.showcase import write_showcase
from ledgerfed.node.simulation.federation import SimulatedFederation
from ledgerfed.node.simulation.progress import progress_bar
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.score import ONE
from ledgerfed.store import open_store
from ledgerfed.store.indexer import Finality, observe
from ledgerfed.tasks.forecast.learner import first_fit
from ledgerfed.tasks.forecast.model.result import Forecast
from ledgerfed.tasks.forecast.simulation.nodes import Member, simulated_nodes


@dataclass(frozen=True, slots=True, kw_only=True)
class ForecastDemo:
    """The `members` of a `scenario` in a `directory`; `tell` prints lines of the story at once."""

    directory: Path
    scenario: DemoScenario
    members: Sequence[Member]
    details: bool
    tell: Callable[[Iterable[str]], None]

    def run(self, rounds: int, rpc: str | None) -> dict[str, Any]:
        """Play, check and forecast, on the workspace's chain or that at `rpc`; return the JSON keys."""
        chain = own_chain(self.directory) if rpc is None else nullcontext(rpc)
        with chain as url, self._played(url, rounds) as federation:
            return {
                "scenario": self.scenario.name,
                **self._checked(federation, JsonRpc(url)),
                **self._forecast(federation),
            }

    @contextmanager
    def _played(self, url: str, rounds: int) -> Iterator[SimulatedFederation]:
        """Yield the federation after its rounds, each of which is told when it ends."""
        scenario, names = self.scenario, [member.panel.name for member in self.members]

        def told(progress: Progress) -> None:
            what = f"round {progress.round}: {names[progress.index]}, {progress.step}"
            if progress.step in STEPS:
                forward(what)
            elif progress.step in ("sit out", "refuse", "reverted"):
                say(f"{what}: {progress.detail}")

        config = _configuration(self.directory, url, names) or demo_config(len(names), scenario)
        about = (self.directory, url, config, self.members, scenario.basis, scenario.windows)
        with simulated_nodes(*about, on_progress=told) as federation:
            story = Story(federation, details=self.details)
            byzantine = " and ".join(f"{one.panel.name} ({one.attack})" for one in self.members if one.attack)
            who = f"{len(names)} members train one model. Byzantine on purpose: {byzantine}."
            self.tell([f"== Forecasting: {TITLES[scenario.name]} ==", who, OPEN_UPDATES, story.deployment()])
            for number in range(1, rounds + 1):
                with progress_bar(len(names) * len(STEPS)) as forward:
                    federation.run(number)
                self.tell(story.news())
            yield federation

    def _checked(self, federation: SimulatedFederation, rpc: JsonRpc) -> dict[str, Any]:
        """Index and export the history, and check it against the contract and offline."""
        first, file, ledger = federation.agents[0], federation.file, federation.ledger
        history = read_history(ledger, file.deployed_in, federation.fetch)
        with open_store(self.directory) as store:  # `ledgerfed serve` answers from it when the chain is away
            for data in (history.config, *history.blobs.values()):  # the first release kept them apart
                store.blobs.put(data)
            observe(store, ledger, file.federation, file.deployed_in, Finality(0)).advance()
        bundle = self.directory / "bundles" / f"round-{first.view.round - 1:04d}.zip"
        bundle.parent.mkdir(exist_ok=True)
        write_bundle(history, bundle)
        known = TrustInputs(  # without the bundle: rules, members, the chain's transcript
            config_hash=file.config.hash(),
            members=tuple(member.signer.address for member in self.members),
            final_transcript=ledger.transcript(),
        )
        report, copy = verify_bundle(bundle, known), self.directory / ALTERED
        reputation = check_reputation(rpc, file, history)
        altered = check_altered(bundle, copy, updates=report.updates, names=file.names, known=known)
        deployment, gas = gas_by_round(ledger, rpc, file.deployed_in)
        self.tell(_gas(deployment, gas) if self.details else ())
        self.tell(["", "== Checking the record ==", *(reputation.lines if reputation else ())])
        self.tell([*self._audit(report, bundle), *(altered.lines if altered else ())])
        return {
            "contract": to_hex(file.federation.contract),
            "chain_id": file.federation.chain_id,
            "rounds": [{**one.document(), "gas": gas.get(one.number, {})} for one in report.rounds],
            "deployment_gas": deployment,
            "reputations": [round(one.trainer.value / ONE, 6) for one in first.reputations()],
            "bundle": str(bundle),
            "reputation_check": reputation and reputation.document,
            "altered": altered and altered.document,
            "verified": report.passed and all(check.holds for check in (reputation, altered) if check),
        }

    def _audit(self, report: AuditReport, bundle: Path) -> Iterator[str]:
        yield f"An auditor verifies the bundle {bundle}:"
        if self.details or not report.passed:
            yield from report.lines()
        yield f"  {proof(report)}"

    def _forecast(self, federation: SimulatedFederation) -> dict[str, Any]:
        """Measure and forecast with the last model, and leave that for the dashboard and for commands."""
        scenario, members, picture = self.scenario, self.members, self.directory / PICTURE
        model, panels = federation.agents[0].base_model(), [member.panel for member in members]
        errors = errors_of_nodes(members, model, scenario, [first_fit(one)[1] for one in federation.agents])
        forecasts = next_rows(panels, model, scenario.basis, {one.panel.name: one.family for one in members})
        _plot(panels, forecasts, picture)
        for last in federation.agents[0].manifests()[-1:]:
            record_forecasts(self.directory, members[0], scenario.basis, last)
        write_showcase(self.directory, showcase(scenario, members, forecasts))
        self.tell(self._results(errors, forecasts))
        return {
            "errors": {method: round(value, 6) for method, value in mean_errors(errors).items()},
            "forecasts": {one.series: [round(value, 6) for value in one.mean.tolist()] for one in forecasts},
            "picture": str(picture),
        }

    def _results(self, errors: Errors, forecasts: Sequence[Forecast]) -> Iterator[str]:
        table, mean, measured = _next(forecasts), mean_errors(errors), self.scenario.basis.measured
        value, lower, upper = (readable(table[name][0]) for name in ("forecast", "lower", "upper"))
        yield ""
        yield f"== The certified model's forecasts (plot: {self.directory / PICTURE}) =="
        if self.details:
            yield f"{measured} at horizon 1, with the 80 % prediction interval:"
            yield from (*aligned(table), "", *_errors(errors, self.scenario))
        else:
            yield (
                f"{table['member'][0]}, {table['time'][0]}, {measured}: {value} "
                f"(80 % prediction interval {lower} to {upper})"
            )
        yield (
            "Honest members' RMSE relative to the seasonal naive baseline: "
            f"local {mean['alone']:.3f}, federated {mean['together']:.3f}"
        )


def _configuration(directory: Path, url: str, names: Sequence[str]) -> FederationConfig | None:
    """Return the configuration of the workspace's federation, which goes on under it; None if it is new.

    The members of one that the first release made get their names.
    """
    file = founded(directory, url)
    if file is None:
        return None
    if not any(peer.name for peer in file.members):
        members = tuple(replace(peer, name=name) for peer, name in zip(file.members, names, strict=True))
        write_federation_file(directory / FOUNDED, replace(file, members=members))
    return file.config


def _plot(panels: Sequence[Panel], forecasts: Sequence[Forecast], picture: Path) -> None:
    from ledgerfed.tasks.forecast.simulation.plots import draw  # slow to import: the story begins first

    figure = draw(panels, forecasts)
    figure.set_layout_engine(None)  # there are always eight charts, and finding margins draws them twice more
    figure.subplots_adjust(left=0.04, right=0.98, bottom=0.05, top=0.93, wspace=0.1, hspace=0.4)
    figure.savefig(picture, dpi=110)


def _gas(deployment: int, rounds: Mapping[int, Mapping[str, int]]) -> Iterator[str]:
    yield ""
    yield f"gas of the deployment: {deployment:,}"
    for number, calls in rounds.items():
        yield f"gas of round {number}: " + ", ".join(f"{kind} {used:,}" for kind, used in calls.items())


def _errors(errors: Errors, scenario: DemoScenario) -> Iterator[str]:
    """Yield every node's errors."""
    models = "alone", "together"
    yield f"RMSE on {scenario.tested} at horizons 1 to {AHEAD}, relative to the seasonal naive baseline"
    yield f"{'node':>4} {'':16}{'family':14}" + f"{'local':>13}{'federated':>13}"
    for index, (member, ratios) in enumerate(errors.items()):
        hostile = f"  Byzantine: {member.attack}" if member.attack else ""
        yield f"{index:>4} {member.panel.name:16}{member.family:14}" + _row(ratios, models) + hostile
    yield f"{'':>4} {'honest nodes':16}{'geom. mean':14}" + _row(mean_errors(errors), models)
    yield "a member's family makes its update and its local forecast; the federated one adds the global model"
    yield "these are single measurements without confidence intervals; `ledgerfed evaluate` has those"


def _next(forecasts: Sequence[Forecast]) -> dict[str, list[Any]]:
    """Return a table of the next row of each series."""
    times = [str(f.times[0]).removesuffix("T00:00:00") for f in forecasts]
    return {
        "member": [f.series for f in forecasts],
        "time": times,
        "forecast": [float(f.mean[0]) for f in forecasts],
        "lower": [float(f.bands[80][0][0]) for f in forecasts],
        "upper": [float(f.bands[80][1][0]) for f in forecasts],
    }


def _row(ratios: Mapping[str, float], methods: Sequence[str]) -> str:
    return "".join(f"{ratios[method]:13.3f}" for method in methods)
