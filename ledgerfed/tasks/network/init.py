"""Proposes the settings of a network's founder, once its client has been tried."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from math import ceil
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.course_notes import draw_notes
from ledgerfed.membership.founder_file import NO_TABLE, Founder
from ledgerfed.membership.secure_settings import promises
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.node.runtime.progress import CallbackReporter, NodeEvent, Reporter
from ledgerfed.node.runtime.proposal import Proposal, Request
from ledgerfed.node.runtime.storage.directory import BLOCK_SECONDS
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.results.network.harm import PLAIN_LOSS
from ledgerfed.tasks.network.app_plan import plan_with_app
from ledgerfed.tasks.network.founding import Genesis
from ledgerfed.tasks.network.settings import MOST_SECONDS, NetworkDecisions, model_in_words
from ledgerfed.tasks.network.traffic import estimate_traffic, traffic_in_words, window_seconds
from ledgerfed.tasks.network.vector_task import decisions_of

SLOWER: Final = 4
"""The window for scores suits a validator that takes so many times as long as the founder."""
OWN_DATA: Final = (
    "a client of your own reads its own data, which --option KEY=VALUE can name; leave out the table and its "
    "options, or use --client transformer"
)


def client_founder(request: Request) -> Founder:
    """Return the founder of a client of its own; ConfigurationError: it names a table too."""
    if request.source != NO_TABLE or request.modalities:
        raise ConfigurationError(OWN_DATA)
    plan = request.options.get("plan", NetworkPlan())
    return request.founder(
        NetworkDecisions(name=request.name or "network", members=request.members, plan=plan)
    )


def measured(
    request: Request, founder: Founder, try_out: Callable[[Founder, Reporter], Genesis], *more: str
) -> Proposal:
    """Return the proposal with the plan in force, and windows that suit the founder's model.

    `try_out` returns the timed genesis. `more` are notes on what was chosen.
    """
    notes = list[str]()

    def heard(event: NodeEvent) -> None:
        if event.name == "table":
            notes.append(event.detail)
        elif request.tell is not None:
            request.tell(event.name, event.detail, **event.fields)

    genesis = try_out(replace(founder, client=request.client.resolved(Path.cwd())), CallbackReporter(heard))
    decisions, of_client = decisions_of(founder), genesis.notes
    if genesis.app is not None:
        plan, on_plan = plan_with_app(genesis.app, decisions.plan, decisions.members)
        decisions, of_client = replace(decisions, plan=plan), (*on_plan, *of_client)
    decisions = replace(
        decisions, plan=decisions.plan.for_founding(has_refitted_loss=genesis.has_refitted_loss)
    )
    if (seconds := request.window_seconds) is not None:
        decisions = replace(decisions, commit_seconds=seconds, score_seconds=seconds, certify_seconds=seconds)
    config = decisions.to_found(genesis.basis).configuration(decisions.members, BLOCK_SECONDS)
    traffic = estimate_traffic(config, decisions.members)
    scoring = max(decisions.score_seconds, ceil(SLOWER * (decisions.members + 1) * genesis.seconds))
    # An update that reached only f + 1 validators goes to the others while they certify.
    certifying = decisions.certify_seconds + window_seconds((len(config.committee) - 1) * traffic.update)
    decisions = replace(
        decisions,
        plan=NetworkPlan.of(config),
        score_seconds=min(scoring + window_seconds(traffic.behind_one_port), MOST_SECONDS),
        certify_seconds=min(certifying, MOST_SECONDS),
    )
    of_input = (*dict.fromkeys(notes), *of_client, *draw_notes(config, decisions.members))
    if not genesis.has_refitted_loss and genesis.basis.public is None:
        more = (*more, PLAIN_LOSS)
    choices = (
        *_about_model(genesis.basis),
        *traffic_in_words(config, decisions.members),
        *more,
        f"privacy is {'; '.join(promises(config))}",
    )
    return Proposal(replace(founder, decisions=decisions), table_notes=of_input, choices=choices)


def _about_model(basis: NetworkBasis) -> Iterator[str]:
    yield model_in_words(basis)
    if basis.public is not None:
        yield "each partner needs a copy of the public data set, and joins with --client and --public"
    elif basis.builtin is None:
        yield "each partner joins with a --client of its own that has these shapes; no code is sent"
