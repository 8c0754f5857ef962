"""What each page shows, read from the index in one snapshot."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Final
from urllib.parse import quote

from fastapi import Request

from ledgerfed.audit.networks import COVERED
from ledgerfed.consensus.vector.gates import has_refitted_scores
from ledgerfed.errors import LedgerFedError
from ledgerfed.ledger.transactions import ObservedTransaction
from ledgerfed.node.runtime.screening import Tier
from ledgerfed.node.runtime.storage.showcase import is_simulated
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.model import decode_model
from ledgerfed.protocol.replay.words import told
from ledgerfed.protocol.reputation import Evidence
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE
from ledgerfed.protocol.task import FORECAST, RISK
from ledgerfed.protocol.transcript import Phase
from ledgerfed.report.findings import pluralize
from ledgerfed.report.page_reader import PageReader
from ledgerfed.report.risk_sections import network_sections, questions, risk_sections, sum_sections
from ledgerfed.results.conduct import is_refusal
from ledgerfed.results.member_models import has_families
from ledgerfed.results.network.checks import harm_in_words
from ledgerfed.results.risk.figures import RiskRound
from ledgerfed.results.statistics.tables import AnalysisTable
from ledgerfed.results.updates import ON_HIDDEN
from ledgerfed.store.chain_log import canonical_block
from ledgerfed.store.reading import (
    last_reputation_round,
    read_head,
    read_reputations,
    read_round,
    read_rounds,
)
from ledgerfed.store.records import RoundRecord, TrailRecord
from ledgerfed.transport.peers_note import awaits_batch, read_note, sitting_out
from ledgerfed_api.event_names import EventPlace, event_name
from ledgerfed_api.member_models import newest_model
from ledgerfed_api.networks import design_of, harm_check, has_weights, training_finish
from ledgerfed_api.pages.column_labels import reader_of
from ledgerfed_api.pages.frame import frame_of
from ledgerfed_api.pages.history import MOST, history, reputation_chart, weight_chart
from ledgerfed_api.pages.learning_curves import LearningCurves, learning_curves
from ledgerfed_api.pages.peers import peer_graph
from ledgerfed_api.pages.result_sections import page_sections
from ledgerfed_api.pages.trail import events_of, trail_sections
from ledgerfed_api.pages.words import (
    NOW,
    STEPS,
    STEPS_OF_DESCENT,
    STEPS_OF_HIDDEN_PLANS,
    STEPS_OF_MESSAGES,
    STEPS_OF_NETWORKS,
    STEPS_OF_PLANS,
    STEPS_OF_SUMS,
    ago,
    next_step,
    outcome,
    paid_for,
    shown_verdict,
    verdict_words,
)
from ledgerfed_api.present import is_idle
from ledgerfed_api.risk_figures import (
    certified_rounds,
    figures_of,
    fitting_round,
    require_risk,
    round_as_known,
)
from ledgerfed_api.statements import newest_statement
from ledgerfed_api.studies import awaited, results_of, study_as_known
from ledgerfed_api.sum_figures import sum_as_known, sum_figures, sum_of
from ledgerfed_api.update_table import UpdateFilter, updates_of
from ledgerfed_api.validations import tier_of
from ledgerfed_api.view import View

ROUNDS: Final = 20
"""How many rounds a list shows at once."""
LATELY: Final = 32
"""How many rounds the overview's heat map and charts show."""
FEW_UPDATES: Final = 10
"""How many of the newest round's updates the overview shows."""
FEW_METRICS: Final = 4
MOST_METRICS: Final = 24
"""How many learning curves the overview shows, and the history."""
_SHADES: Final = (-ONE // 10, 0, ONE // 10)
"""Where one shade of scores ends and the next begins: much worse, worse, better, much better."""

Context = dict[str, Any]
Observe = Callable[[bytes], ObservedTransaction]
"""Reads a transaction from the chain by its hash; raises LedgerFedError if that fails."""


class Page:
    """One look at a federation, whose paths begin with `base`."""

    def __init__(self, view: View, base: str = "") -> None:
        self.view, self._base = view, base

    def name(self, node: int) -> str:
        """Return what people call a member."""
        return self.view.name(node) or f"Member {node}"

    def frame(self) -> Context:
        """Return what every page shows."""
        contract = to_hex(self.view.record.federation.contract)
        return frame_of(self.view.config, contract) | {"name": self.name, "on_hidden": ON_HIDDEN}

    def known(self) -> dict[str, str]:
        """Return values of the API's parameters that lead to something in this federation."""
        start = self.view.state.genesis
        models = {} if start is None else {"model_hash": to_hex(start.model)}
        contract = to_hex(self.view.record.federation.contract)
        study = study_as_known(self.view)
        result = {} if study is None else {"result_id": quote(next(iter(study.tables(self.name))))}
        return {"federation": contract, "node": "0", "update_id": "0", "epoch_id": "0", **models, **result}

    def overview(self, *, at_home: bool = False) -> Context:
        """Return how the federation is, the round under way, the last result, and the members.

        Why the node here has no batch concerns the member's data, so it is told only `at_home`.
        """
        view = self.view
        head, newest = read_head(view.connection, view.id), next(iter(certified_rounds(view, None, 1)), None)
        last = None if newest is None else self._summary(newest)
        health, well = self._health(head, last)
        note, study = self._note()[1], study_as_known(view)
        return {
            "finish": training_finish(view),
            "harm": harm_check(view, self.name),
            "study": study,
            "awaited": study and awaited(view, study),
            "health": health,
            "well": well,
            "no_batch": sitting_out(note) if at_home and awaits_batch(note) else None,
            "head": head,
            "steps": [] if head is None else self._steps(head),
            "heard": [] if head is None else self._heard(head),
            "next_step": "" if head is None or view.reached is None else next_step(head, view.reached.number),
            "last": last,
            **self._newest_updates(newest),
            "fitted": newest and self._fitted(newest),
            "opened": newest and sum_as_known(view, newest),
            **self._members_with_models(),
            **self.rounds(None),
            "history": history(view, self.name, None, LATELY),
            "curves": self._curves(self._newest_rounds(), FEW_METRICS) if at_home else None,
        }

    def _newest_updates(self, newest: RoundRecord | None) -> Context:
        """Return the overview's rows of the newest round; of many, first those that were not admitted."""
        updates = [] if newest is None else updates_of(self.view, newest)
        if len(updates) > FEW_UPDATES:
            updates.sort(key=lambda row: (row.verdict != "rejected", row.verdict == "admitted"))
        return {"updates": updates[:FEW_UPDATES], "further_updates": len(updates[FEW_UPDATES:])}

    def history(self, before: int | None, *, at_home: bool = False) -> Context:
        """Return heat map and charts of the rounds below a number, and the links to other rounds."""
        page, head = history(self.view, self.name, before, MOST), self.view.state.round
        first, last = page["numbers"][:1], head if before is None else before
        query = f"?before={last + MOST}" if last + MOST < head else ""
        later = None if last >= head else f"/history{query}"
        earlier = f"/history?before={first[0]}" if first and first[0] > 1 else None
        shown = range(first[0], last + (before is None)) if first else range(0)
        curves = self._curves(shown, MOST_METRICS) if at_home else None
        return {"history": page, "curves": curves, "earlier": earlier, "later": later}

    def _curves(self, rounds: range, most: int) -> LearningCurves | None:
        if self.view.network is None:
            return None
        finish = training_finish(self.view)
        best = None if finish is None else finish.best_round
        return learning_curves(self.view, self.name, rounds, most=most, best=best)

    def _newest_rounds(self) -> range:
        return range(self.view.state.round - MOST, self.view.state.round + 1)

    def peers(self) -> Context:
        """Return how the node that runs here hears the others; without such a node, who the members are."""
        graph = peer_graph(self.view, self.name, *self._note())
        if graph["links"]:
            return graph
        simulated = is_simulated(self.view.store.directory)
        return (
            graph
            | self._members_with_models()
            | {"committee": self.view.state.committee, "simulated": simulated}
        )

    def rounds(self, before: int | None) -> Context:
        """Return the rounds that ended below a number, newest first, and where the next page begins."""
        ended = [phase for phase in Phase if phase not in NOW]
        found = read_rounds(self.view.connection, self.view.id, after=before, limit=ROUNDS + 1, phase=ended)
        more = found[ROUNDS - 1].number if len(found) > ROUNDS else None
        return {"rounds": [*map(self._summary, found[:ROUNDS])], "more": more}

    def round(self, found: RoundRecord, observe: Observe | None) -> Context:
        """Return all that a round decided; `observe` tells what its transactions cost."""
        view = self.view
        decided, done = view.decided(found), view.state.certificate(found.number)
        evidence = None if decided is None else view.evidence(decided)
        events = [*events_of(view, (), [found.number], None)] if found.number else []
        return {
            "round": found,
            "outcome": self._outcome(found),
            "fitted": self._fitted(found),
            "opened": sum_of(view, found),
            "given_up": view.is_hidden and found.number in view.state.given_up,
            "when": self._when(found.ended_block),
            "updates": updates_of(view, found),
            "root": None if found.root is None else to_hex(found.root),
            "sealed": [] if evidence is None else [(self.name(node), node) for node in _sealed(evidence)],
            "forced": [] if evidence is None else [leaf.index for leaf in evidence.forced],
            "events": [self._event(event) for event in events if event.canonical],
            "chain": view.record.federation.chain_id,
            "scores": [] if evidence is None else self._scores(evidence),
            "scores_harm": done is not None and self._scores_harm(done.config_hash),
            "signers": [] if done is None else [self.name(node) for node in done.signers],
            "model": None if found.model is None else to_hex(found.model),
            "transcript": to_hex(found.transcript),
            "final": view.is_final(found),
            "costs": [] if observe is None else self._costs(events, observe),
        }

    def model(self, found: RoundRecord, request: Request | None = None) -> Context:
        """Return the figures of the risk model that a round left; NotFoundError: the task is another."""
        require_risk(self.view)
        found = fitting_round(self.view, found)
        figures = figures_of(self.view, found)
        reader = PageReader() if request is None else self.reader(request)

        def link(name: str) -> str:
            return f"{self._rest_path()}/rounds/{found.number}/figures/{name}.svg"

        return {
            "number": found.number,
            "reader": reader,
            "sections": figures and risk_sections(figures, self.name, reader=reader, figure_link=link),
            "opened": sum_as_known(self.view, found),
        }

    def reader(self, request: Request) -> PageReader:
        """Return the sender of a request as a reader of the results."""
        return reader_of(request, self.view.store.directory, self.view.config)

    def network(self, found: RoundRecord) -> Context:
        """Return what is trained, and the model that a round left; NotFoundError: the task is another."""
        view, design = self.view, design_of(self.view, found.epoch)
        is_here = found.model is not None and view.store.blobs.has(found.model)
        model = decode_model(view.store.blobs.get(found.model)) if found.model and is_here else None
        return {
            "number": found.number,
            "sections": network_sections(design),
            "harm": harm_check(view, self.name),
            "covered": COVERED,
            "not_covered": design.not_covered,
            "shards": [] if model is None else [*map(to_hex, model.shards)],
            "has_weights": model is not None and has_weights(view, model),
        }

    def results(self, request: Request) -> Context:
        """Return the tables as far as they are certified; raises as `results_of`."""
        found, results, study = results_of(self.view, request)
        analyses = [table.shows for table in results.tables if isinstance(table, AnalysisTable)]
        is_exact = tier_of(request) is Tier.EXACT
        path, reader, released = f"{self._rest_path()}/results", self.reader(request), None
        if study is not None and analyses:
            released = replace(study, is_released=True, is_for_members=False).results(self.name)
        return {
            "number": found.number,
            "study": study,
            "results": results,
            "awaited": awaited(self.view, study),
            "has_document": study is not None or self.view.risk is not None,
            "offers_exact": any(analysis.is_for_members for analysis in analyses),
            "is_exact": is_exact and bool(analyses),
            "sections": page_sections(results, reader, path, is_exact=is_exact, released=released),
        }

    def sums(self, before: int | None) -> Context:
        """Return the sums of the rounds below a number; NotFoundError: updates are open."""
        rounds = certified_rounds(self.view, before, ROUNDS + 1)
        more = rounds[ROUNDS - 1].number if len(rounds) > ROUNDS else None
        return {"sections": sum_sections(sum_figures(self.view, rounds[:ROUNDS]), self.name), "more": more}

    def _rest_path(self) -> str:
        return f"{self._base}/v1/federations/{to_hex(self.view.record.federation.contract)}"

    def _scores_harm(self, config_hash: bytes) -> bool:
        is_known = self.view.network is not None and self.view.store.blobs.has(config_hash)
        return is_known and has_refitted_scores(self.view.configuration(config_hash))

    def _fitted(self, found: RoundRecord) -> RiskRound | None:
        return None if self.view.risk is None else round_as_known(self.view, found)

    def _costs(self, events: Sequence[TrailRecord], observe: Observe) -> list[tuple[str, str, int]] | None:
        """Return for each transaction of a round what it was for, who paid, and its gas.

        None if the chain does not answer.
        """
        view = self.view
        known = ((address, node) for e in view.state.epochs for node, address in enumerate(e.members))
        names = {address: self.name(node) for address, node in known if address != VACANT}
        try:
            found = [observe(tx) for tx in dict.fromkeys(e.tx_hash for e in events if e.canonical)]
        except LedgerFedError:
            return None
        return [
            (paid_for(tx.kind, hidden=view.has_sums), names.get(tx.sender, to_hex(tx.sender)), tx.gas_used)
            for tx in found
        ]

    def member(self, number: int) -> Context:
        """Return how a member fared: its reputation over time and what became of its updates."""
        view = self.view
        keys = [address for _, address in view.state.keys_of(number)]
        certified = certified_rounds(view, None, MOST)[::-1]
        own = UpdateFilter(nodes={number})
        newest = self._members()[number]["reputation"]
        return {
            "node": number,
            "title": self.name(number),
            "left": keys[-1] == VACANT,
            "removed": number in view.state.out,
            "address": to_hex([key for key in keys if key != VACANT][-1]),
            "updates": [row for found in certified[::-1][:ROUNDS] for row in updates_of(view, found, own)],
            "said": self._said(number),
            "model": newest_model(view, number),
            "has_families": has_families(view.config),
            "harm": harm_check(view, self.name),
            "reputation": newest,
            "size": view.newest_config().size_of(number) if view.has_plan else None,
            "chart": reputation_chart(view, self.name, [number], [found.number for found in certified]),
            "weights": weight_chart(view, self.name, {number: "line0"}, certified),
        }

    def _said(self, number: int) -> list[tuple[str, str]]:
        found = newest_statement(self.view, number)
        answers = {} if found is None else found[1].answers
        asked = questions(self.view.config)
        return [(title, answers[key]) for key, title in asked.items() if answers.get(key)]

    def trail(self, kinds: Sequence[str], wanted: UpdateFilter, after: EventPlace | None) -> Context:
        """Return events of the ledger and the rounds' updates, oldest first; no `kinds` means all."""
        sections, last = trail_sections(self.view, kinds, wanted, after)
        filters = {"member": wanted.nodes, "verdict": wanted.verdicts, "round": wanted.rounds}
        return {
            "sections": [(one.round, [*map(self._event, one.events)], one.updates) for one in sections],
            "nodes": range(len(self.view.state.members)),
            "filters": {name: sorted(values) for name, values in filters.items() if values},
            "kinds": kinds,
            "more": last and event_name(last),
        }

    def _event(self, event: TrailRecord) -> Context:
        view = self.view
        return {
            "when": _time(event.timestamp),
            "words": told(
                event.kind, event.arguments, self.name, hidden=view.is_hidden, planned=view.has_plan
            ),
            "transaction": to_hex(event.tx_hash),
            "round": event.round,
            "kind": event.kind,
            "block": event.block_number,
            "canonical": event.canonical,
        }

    def _outcome(self, found: RoundRecord) -> str:
        view = self.view
        return outcome(found, hidden=view.is_hidden, planned=view.has_plan, by_messages=view.has_messages)

    def _health(self, head: RoundRecord | None, last: Context | None) -> tuple[str, bool]:
        reached = self.view.reached
        if reached is not None and reached.trouble:
            return f"This page stands still: {reached.trouble}", False
        if training_finish(self.view) is not None:
            return "The training is finished.", True
        model = "sum" if self.view.has_plan else "global model"
        if self.view.has_messages:
            model = "certified step"
        if head is None or last is None:
            return f"No round has ended yet: the first {model} comes with the first one.", True
        faults = self.view.state.disputes
        proven = f" {len(faults)} breaches of the protocol were proven so far." if faults else ""
        refused = len(last["refused"])
        without = f" {refused} update{' was' if refused == 1 else 's were'} rejected." if refused else ""
        # A simulation's chain may have a simulated clock, whose dates are not real.
        when = "" if is_simulated(self.view.store.directory) or not last["ago"] else f", {last['ago']}"
        return f"Certified in round {last['number']}{when}: {self._certified(last)}.{without}{proven}", True

    def _certified(self, last: Context) -> str:
        """Return what a round's certificate is for, and how many have signed it."""
        view, admitted = self.view, last["trained"]  # 0 while the round's documents are not here
        if view.has_messages:
            result, part = "a step of the plan", "message"
        elif view.has_plan or view.is_hidden:
            result, part = "a sum", "update"
        else:
            model = view.round(str(last["number"])).model
            result = "a global model" if model is None else f"the global model {to_hex(model)[:10]}…"
            part = "update"
        if admitted:
            result += f" from {pluralize(admitted, part)}"
        if (certificate := view.state.certificate(last["number"])) is not None:
            result += f", signed by {pluralize(len(certificate.signers), 'committee member')}"
        return result

    def _steps(self, head: RoundRecord) -> list[tuple[str, str, str]]:
        now = NOW[Phase(head.phase)]
        states = ["done" if place < now else "now" if place == now else "" for place in range(len(STEPS))]
        config = self.view.config
        reads_tables = config is None or config.task_name in (FORECAST, RISK)
        open_steps = STEPS if reads_tables else STEPS_OF_NETWORKS
        steps = STEPS_OF_SUMS if self.view.is_hidden else open_steps
        if config is not None and config.has_descent:
            steps = STEPS_OF_DESCENT
        if self.view.has_plan:
            steps = STEPS_OF_HIDDEN_PLANS if self.view.is_hidden else STEPS_OF_PLANS
        if self.view.has_messages:
            steps = STEPS_OF_MESSAGES
        return [(state, *step) for state, step in zip(states, steps, strict=True)]

    def _heard(self, head: RoundRecord) -> list[str]:
        """Return who has done its part in the step under way, if a node runs here and has noted it."""
        found = self._note()[1].get("under_way", {})
        if (found.get("round"), found.get("phase")) != (head.number, head.phase):
            return []
        return [self.name(member) for member in found["heard"]]

    def _note(self) -> tuple[int, Context]:
        """Return how many seconds old the note of the node that runs here is, and the note if it has one."""
        try:
            return read_note(self.view.store.directory)
        except OSError, ValueError, KeyError, TypeError:
            return 0, {}

    def _members_with_models(self) -> Context:
        """Return the members with their models, and the columns for which any of them has a value."""
        models = {node: newest_model(self.view, node) for node in range(len(self.view.state.members))}
        is_known = any(models.values())
        return {
            "members": self._members(),
            "member_models": models,
            "has_families": is_known and has_families(self.view.config),
            "has_modalities": is_known,
        }

    def _members(self) -> list[Context]:
        view = self.view
        ended = last_reputation_round(view.connection, view.id, 1 << 31)
        known = [] if ended is None else read_reputations(view.connection, view.id, ended)
        newest = read_round(view.connection, view.id, ended) if ended else None
        verdicts = [] if newest is None else view.verdicts(newest)
        return [
            {
                "node": node,
                "name": self.name(node),
                "left": address == VACANT,
                "reputation": Evidence(known[node].a, known[node].b).value / ONE
                if node < len(known)
                else None,
                "verdict": shown_verdict(verdicts[node]) if node < len(verdicts) else None,
            }
            for node, address in enumerate(view.state.members)
        ]

    def _scores(self, evidence: RoundEvidence) -> list[tuple[str, list[tuple[str, str]]]]:
        """Return the members of the committee with how their scores are shaded; nobody scores itself."""
        revealed = {reveal.index: reveal.scores for reveal in evidence.reveals}
        if self.view.has_sums:
            return [(self.name(holder), [*map(_receipt, said)]) for holder, said in revealed.items()]
        return [
            (
                self.name(said.index),
                [
                    _shade(NOT_HELD if index == said.index else score)
                    for index, score in enumerate(revealed.get(said.index, ()))
                ],
            )
            for said in evidence.commitments
        ]

    def _summary(self, found: RoundRecord) -> Context:
        verdicts = self.view.verdicts(found)
        refused = [v for v in verdicts if is_refusal(v.reason)]
        lost = [v for v in verdicts if v.reason in (Reason.WITHHELD, Reason.OFF_ROSTER)]
        block = found.ended_block and canonical_block(self.view.connection, self.view.id, found.ended_block)
        return {
            "number": found.number,
            "outcome": self._outcome(found),
            "idle": is_idle(found),
            "lost": [(self.name(verdict.index), verdict_words(verdict.reason)) for verdict in lost],
            "trained": sum(verdict.admitted for verdict in verdicts),
            "refused": [(self.name(v.index), harm_in_words(v) or v.reason.words) for v in refused],
            "when": self._when(found.ended_block),
            "ago": ago(self._now() - block.timestamp) if block else "",
        }

    def _now(self) -> int:
        """Return what time it is on the chain; that of a demonstration stands still."""
        reached = self.view.reached
        block = reached and canonical_block(self.view.connection, self.view.id, reached.number)
        return block.timestamp if block else 0

    def _when(self, block: int | None) -> str:
        found = None if block is None else canonical_block(self.view.connection, self.view.id, block)
        return "" if found is None else _time(found.timestamp)


def _sealed(evidence: RoundEvidence) -> list[int]:
    """Return who opened a leaf that was sealed and not forced in."""
    forced = {leaf.index for leaf in evidence.forced}
    return [opening.index for opening in evidence.openings if opening.index not in forced]


def _shade(score: int) -> tuple[str, str]:
    """Return how a score is shaded, and as text."""
    if score in (NOT_HELD, GATED):
        return "", "–"
    return f"s{sum(score >= end for end in _SHADES)}", f"{round(score / ONE, 2) + 0.0:.2f}"  # no -0.00


def _receipt(score: int) -> tuple[str, str]:
    """Return how a holder's receipt is shaded, and as text."""
    return ("s2", "✓") if score == ONE else ("", "–") if score == NOT_HELD else ("s0", "✕")


def _time(timestamp: int) -> str:
    return datetime.fromtimestamp(timestamp, UTC).strftime("%Y-%m-%d %H:%M")
