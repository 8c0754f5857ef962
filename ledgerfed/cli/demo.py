"""`ledgerfed demo`: forecasts, risks and a Cox model, each from deployment to a verified audit bundle."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli import options
from ledgerfed.cli.demo_text import OPEN_UPDATES, next_steps, proof, readers, refusals
from ledgerfed.cli.demo_workspace import COX, OWN, PICTURE, RISK, STATISTICS, claim
from ledgerfed.cli.output import aligned, emit, say
from ledgerfed.errors import ConfigurationError, VerificationError
from ledgerfed.node.runtime.storage.directory import SEED_FILE, founded
from ledgerfed.node.simulation.progress import progress_bar

if TYPE_CHECKING:
    from ledgerfed.audit.report import AuditReport
    from ledgerfed.cli.evaluation.demo import DemoScenario, Errors
    from ledgerfed.node.rounds import Progress
    from ledgerfed.node.simulation.federation import SimulatedFederation
    from ledgerfed.protocol.configuration import FederationConfig
    from ledgerfed.tasks.forecast.model.result import Forecast
    from ledgerfed.tasks.forecast.simulation.nodes import Member

__all__ = ["OWN", "PICTURE", "SEED_FILE", "STEPS", "demo"]

TASKS = ("forecast", "risk", "statistics")
ROUNDS, SCENARIO = 3, "transit"
STEPS = ("commit", "open", "score", "reveal", "certify")
"""What every node does in a round."""


def demo(
    directory: Annotated[
        Path, typer.Option("--workspace", "--dir", help="Where the demo leaves its files.", file_okay=False)
    ] = options.DEMO,
    seed: Annotated[
        int,
        typer.Option(min=0, max=(1 << 64) - 1, help="Decides keys, Byzantine members, noise and clinics."),
    ] = 0,
    rounds: Annotated[
        int | None,
        typer.Option(min=1, max=1000, help=f"Forecasts: how many rounds to run; default: {ROUNDS}."),
    ] = None,
    rpc: Annotated[
        str | None, typer.Option(help="Forecasts: a development chain by URL instead of the embedded one.")
    ] = None,
    scenario: Annotated[
        str | None, typer.Option(help=f"Forecasts: transit, health or industry; default: {SCENARIO}.")
    ] = None,
    fresh: Annotated[bool, typer.Option("--fresh", help="Start over in an existing workspace.")] = False,
    details: Annotated[
        bool, typer.Option("--details", help="Also show rounds, gas, errors and each step of the audit.")
    ] = False,
    as_json: options.AsJson = False,
    task: Annotated[
        str | None,
        typer.Option(
            help="forecast, risk or statistics, or several with commas; "
            "default: all, or forecast if one of its options is given."
        ),
    ] = None,
) -> None:
    """Run and audit three federations on public data.

    Eight railway stations forecast their riders and six clinics predict their patients' risks, both with
    Byzantine members. Four clinics fit a Cox model under secure aggregation.

    Everything runs on this machine. To try your own tables, use `ledgerfed simulate`.

    Example: ledgerfed demo  # All three federations

    Example: ledgerfed demo --task risk --details  # One of them, with its rounds and each step of the audit

    Example: ledgerfed demo --seed 7 --workspace demo-7  # Other Byzantine members, in a workspace of its own
    """
    from ledgerfed.cli.evaluation.demo import find_scenario

    tasks = _tasks(task, {"--rounds": rounds, "--rpc": rpc, "--scenario": scenario})
    chosen = find_scenario(SCENARIO if scenario is None else scenario)
    claim(directory, f"{seed} {chosen.name}", fresh=fresh)
    if sys.stderr.isatty():
        sys.stderr.write("starting the devnet and the nodes\n")
    document: dict[str, Any] = {}
    lines: list[str] = []
    if "forecast" in tasks:
        document, lines = _forecast_part(directory, seed, rounds or ROUNDS, rpc, chosen, details=details)
    if "risk" in tasks:
        from ledgerfed.cli.demo_risk import risk_part

        document["risk"], more = risk_part(directory / RISK, seed, details=details)
        lines += more
    if "statistics" in tasks:
        from ledgerfed.cli.demo_statistics import statistics_part

        document["statistics"], more = statistics_part(directory / STATISTICS, seed, details=details)
        lines += more
    parts = (document, document.get("risk", {}), document.get("statistics", {}))
    document["verified"] = all(part.get("verified", True) for part in parts)
    workspaces = {"forecast": directory, "risk": directory / RISK, "statistics": directory / STATISTICS / COX}
    lines += next_steps({name: workspaces[name] for name in tasks})
    emit(document, as_json=as_json, lines=lines)
    if not document["verified"]:
        raise typer.Exit(VerificationError.exit_code)


def _tasks(task: str | None, of_forecasts: Mapping[str, object]) -> tuple[str, ...]:
    """Return the tasks to show; `of_forecasts` are the options that only the forecast federation has."""
    given = [name for name, value in of_forecasts.items() if value is not None]
    if task is None:
        return ("forecast",) if given else TASKS
    named = {name.strip() for name in task.split(",")}
    if not named <= set(TASKS):
        raise ConfigurationError(f"--task takes {', '.join(TASKS)}, or several with commas; got {task!r}")
    if "forecast" not in named and given:
        raise ConfigurationError(f"{given[0]} is for the forecast federation; leave it or --task {task} out")
    return tuple(name for name in TASKS if name in named)


def _forecast_part(
    directory: Path, seed: int, rounds: int, rpc: str | None, chosen: DemoScenario, *, details: bool
) -> tuple[dict[str, Any], list[str]]:
    """Run the forecast federation in `directory`, and return what came of it as JSON keys and as lines."""
    from ledgerfed.audit.bundle import write_bundle
    from ledgerfed.audit.trust import TrustInputs
    from ledgerfed.audit.verify import verify_bundle
    from ledgerfed.cli.demo_showcase import showcase
    from ledgerfed.cli.evaluation.demo import demo_members, errors_of_nodes, mean_errors, next_rows
    from ledgerfed.ledger.rpc import JsonRpc
    from ledgerfed.node.runtime.chain.devnet import own_chain
    from ledgerfed.node.runtime.storage.audit_export import gas_by_round, read_history
    from ledgerfed.node.runtime.storage.showcase import write_showcase
    from ledgerfed.store import open_store
    from ledgerfed.store.indexer import Finality, observe
    from ledgerfed.tasks.forecast.learner import first_fit
    from ledgerfed.tasks.forecast.simulation.plots import draw

    members = demo_members(seed, chosen)
    panels = [member.panel for member in members]
    place = own_chain(directory) if rpc is None else nullcontext(rpc)
    with place as url, _federation(directory, url, members, rounds, chosen) as federation:
        first, file, ledger = federation.agents[0], federation.file, federation.ledger
        history = read_history(ledger, file.deployed_in, federation.fetch)
        deployment, gas = gas_by_round(ledger, JsonRpc(url), file.deployed_in)
        own = [first_fit(agent)[1] for agent in federation.agents]
        model, reputations = first.base_model(), [r.trainer.value / 65536 for r in first.reputations()]
        known = TrustInputs(  # without the bundle: rules, members, the chain's transcript
            config_hash=file.config.hash(),
            members=tuple(member.signer.address for member in members),
            final_transcript=ledger.transcript(),
        )
        with open_store(directory) as store:  # `ledgerfed serve` answers from it when the chain is away
            for data in (history.config, *history.blobs.values()):  # the first release kept them apart
                store.blobs.put(data)
            observe(store, ledger, file.federation, file.deployed_in, Finality(0)).advance()
    bundle = directory / "bundles" / f"round-{first.view.round - 1:04d}.zip"
    bundle.parent.mkdir(exist_ok=True)
    write_bundle(history, bundle)
    report = verify_bundle(bundle, known)
    errors = errors_of_nodes(members, model, chosen, own)
    forecasts = next_rows(panels, model, chosen.basis, {m.panel.name: m.family for m in members})
    draw(panels, forecasts).savefig(directory / PICTURE, dpi=110)
    write_showcase(directory, showcase(chosen, members, forecasts))
    document = {
        "scenario": chosen.name,
        "contract": "0x" + history.federation.contract.hex(),
        "chain_id": history.federation.chain_id,
        "rounds": [{**r.document(), "gas": gas.get(r.number, {})} for r in report.rounds],
        "deployment_gas": deployment,
        "reputations": [round(value, 6) for value in reputations],
        "errors": {method: round(value, 6) for method, value in mean_errors(errors).items()},
        "forecasts": {f.series: [round(value, 6) for value in f.mean.tolist()] for f in forecasts},
        "picture": str(directory / PICTURE),
        "bundle": str(bundle),
        "verified": report.passed,
    }
    shown = _details(document, errors, report, chosen) if details or not report.passed else iter(())
    return document, [*shown, *_lines(document, errors, forecasts, report, chosen)]


@contextmanager
def _federation(
    directory: Path, url: str, members: Sequence[Member], rounds: int, scenario: DemoScenario
) -> Iterator[SimulatedFederation]:
    """Yield the federation after its rounds, shown as they happen."""
    from ledgerfed.cli.evaluation.demo import demo_config
    from ledgerfed.tasks.forecast.simulation.nodes import simulated_nodes

    names = [member.panel.name for member in members]

    def told(progress: Progress) -> None:
        if progress.step in STEPS:
            forward(f"round {progress.round}: {names[progress.index]}, {progress.step}")
        elif progress.step in ("sit out", "refuse", "reverted"):
            what = f"{names[progress.index]}, {progress.step}: {progress.detail}"
            say(f"round {progress.round}: {what}")

    config = _configuration(directory, url, names) or demo_config(len(members), scenario)
    about = (directory, url, config, members, scenario.basis, scenario.windows)
    with simulated_nodes(*about, on_progress=told) as federation:
        with progress_bar(rounds * len(members) * len(STEPS)) as forward:
            for number in range(1, rounds + 1):
                federation.run(number)
                for manifest in federation.agents[0].manifests()[-1:]:
                    if manifest.round == number:  # neither aborted nor of a run before this one's
                        admitted = sum(verdict.admitted for verdict in manifest.verdicts)
                        say(f"round {number}: {admitted} of {len(names)} updates admitted")
        yield federation


def _configuration(directory: Path, url: str, names: Sequence[str]) -> FederationConfig | None:
    """Return the configuration of the workspace's federation, which goes on under it; None if it is new.

    The members of one that the first release made get their names.
    """
    from ledgerfed.membership.federation_file import FOUNDED, write_federation_file

    file = founded(directory, url)
    if file is None:
        return None
    if not any(peer.name for peer in file.members):
        members = tuple(replace(peer, name=name) for peer, name in zip(file.members, names, strict=True))
        write_federation_file(directory / FOUNDED, replace(file, members=members))
    return file.config


def _details(
    document: dict[str, Any], errors: Errors, report: AuditReport, scenario: DemoScenario
) -> Iterator[str]:
    """Yield the rounds with their gas, every node's errors and reputation, and each step of the proof."""
    from ledgerfed.cli.evaluation.demo import AHEAD

    models = "alone", "together"

    yield ""
    yield (
        f"contract {document['contract']} on chain {document['chain_id']}, "
        f"deployed for {document['deployment_gas']:,} gas"
    )
    for entry in document["rounds"]:
        rejected = ", ".join(f"{r['node']} {r['reason']}" for r in entry["rejected"]) or "none"
        gas = ", ".join(f"{kind} {used:,}" for kind, used in entry["gas"].items())
        yield f"round {entry['number']} {entry['phase']}: admitted {entry['admitted']}; rejected {rejected}"
        yield f"  model {entry['model_hash'][:18]}…  gas: {gas}"
    yield ""
    yield f"RMSE on {scenario.tested} at horizons 1 to {AHEAD}, relative to the seasonal naive baseline"
    yield f"{'node':>4} {'':16}{'family':14}" + f"{'local':>13}{'federated':>13}"
    for index, (member, ratios) in enumerate(errors.items()):
        hostile = f"  Byzantine: {member.attack}" if member.attack else ""
        yield f"{index:>4} {member.panel.name:16}{member.family:14}" + _row(ratios, models) + hostile
    yield f"{'':>4} {'honest nodes':16}{'geom. mean':14}" + _row(document["errors"], models)
    yield "a member's family makes its update and its local forecast; the federated one adds the global model"
    yield "these are single measurements without confidence intervals; `ledgerfed evaluate` has those"
    values = "  ".join(f"{k}:{value:.2f}" for k, value in enumerate(document["reputations"]))
    yield f"reputations  {values}"
    yield ""
    yield from report.lines()


def _lines(
    document: dict[str, Any],
    errors: Errors,
    forecasts: tuple[Forecast, ...],
    report: AuditReport,
    scenario: DemoScenario,
) -> Iterator[str]:
    """Yield who was rejected, the forecasts and their errors, who could read what, and the audit."""
    from ledgerfed.cli.demo_showcase import TITLES
    from ledgerfed.cli.evaluation.demo import AHEAD

    yield ""
    yield f"== Forecasting: {TITLES[scenario.name]} =="
    byzantine = [f"{member.panel.name} ({member.attack})" for member in errors if member.attack]
    yield f"{len(errors)} members; Byzantine on purpose: {' and '.join(byzantine)}"
    yield from refusals(report, [member.panel.name for member in errors])
    yield ""
    yield f"{scenario.basis.measured} at horizon 1, with the 80 % prediction interval:"
    yield from aligned(_next(forecasts))
    yield f"plot up to horizon {AHEAD}: {document['picture']}"
    local, federated = (document["errors"][name] for name in ("alone", "together"))
    yield (
        "honest members' RMSE relative to the seasonal naive baseline: "
        f"local {local:.3f}, federated {federated:.3f}"
    )
    yield ""
    yield from readers("rows", OPEN_UPDATES)
    yield proof(report, document["bundle"])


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
