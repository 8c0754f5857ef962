"""The founder of the built-in Transformer: it has the settings of a linear task, and those of a network."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.observed import observed_in
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.membership.founder_file import Chosen, Founder, FounderFile, Lines
from ledgerfed.membership.modality_tables import kept_settings, resolved_places
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.node.runtime.proposal import Request
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.task import FORECAST, RISK
from ledgerfed.tasks.forecast import lines as forecast_lines
from ledgerfed.tasks.forecast.init import surveyed
from ledgerfed.tasks.forecast.settings import Decisions
from ledgerfed.tasks.network.lines import client_text, network_text, read_client, without_rounds
from ledgerfed.tasks.network.settings import NetworkDecisions
from ledgerfed.tasks.network.vector_task import decisions_of
from ledgerfed.tasks.products import inputs_of
from ledgerfed.tasks.risk import lines as risk_lines
from ledgerfed.tasks.risk.founding import outcomes_source
from ledgerfed.tasks.risk.init import risk_founder
from ledgerfed.tasks.risk.options import RiskPlan
from ledgerfed.tasks.risk.partners_modalities import kept_from
from ledgerfed.tasks.risk.settings import RiskDecisions
from ledgerfed.tasks.transformer.model.forecast_plan import read_plan
from ledgerfed.tasks.transformer.model.risk_inputs import RiskNetwork

EARLIER: Final = "earlier"
"""The option of a successor's request that has its predecessor's description."""
_OF_CASES: Final = {"horizon", "every", "publish_units", "nonlinear"}
_OF_LINEAR: Final = {"min_series", "magnitude", *field_names(RiskPlan)} - _OF_CASES


def read_file(file: FounderFile) -> Chosen:
    """Return what the founder's file says; InvalidValueError: a key is wrong."""
    file, rounds = without_rounds(file)
    shared = dict(file.shared)
    if (task := shared.pop("transformer", None)) not in (FORECAST, RISK):
        raise InvalidValueError(f'transformer is "{FORECAST}" or "{RISK}", got {task!r}')
    for name in sorted(shared.keys() & _OF_LINEAR):  # ignored, a limit would seem to protect people
        raise InvalidValueError(f"{name} has no effect on the Transformer; remove it, or use a linear task")
    client = read_client(file).resolved(file.path.parent)
    if client.public is not None:
        raise InvalidValueError("public is for a client of your own; remove it, or remove transformer")
    file = replace(file, shared=shared)
    inputs: Decisions | RiskDecisions
    if task == RISK:
        inputs, plan = risk_lines.read_decisions(file)
        source = outcomes_source(file.table(inputs.target))
    else:
        inputs, plan = forecast_lines.read_decisions(file), None
        source = file.table(inputs.target)
    decisions = replace(NetworkDecisions.beside(inputs, NetworkPlan()), **rounds)
    return Chosen(decisions=decisions, source=source, plan=plan, client=client, inputs=inputs)


def file_lines(founder: Founder) -> Lines:
    """Return the lines on rounds, on the Transformer's inputs, and on the founder's worker."""
    inputs, rounds = founder.inputs, network_text(decisions_of(founder), founder.product)
    own = "" if founder.client is None else client_text(founder.client)
    if isinstance(inputs, Decisions):
        of_series = forecast_lines.series_text(
            inputs, "no effect on a network: its rounds follow one another"
        )
        return Lines(model=rounds + of_series, own=forecast_lines.family_line(founder.family) + own)
    assert isinstance(inputs, RiskDecisions)
    return Lines(model=rounds + risk_lines.cases_text(inputs, founder.plan or RiskPlan()), own=own)


def transformer_founder(request: Request) -> tuple[Founder, tuple[Encoding, ...]]:
    """Return the founder that a linear task would have for these files, and its modalities' encodings."""
    encodings: tuple[Encoding, ...] = ()
    if request.options.get("inputs") == RISK:
        outcomes_source(request.source)
        if not request.modalities or request.options.keys() & {"family", "unit"}:
            raise ConfigurationError(
                "a risk model needs a modality, such as --modality ecg=ecg.csv, and no --family or --unit"
            )
        linear = risk_founder(request)
    else:
        if "publish_units" in request.options:
            raise ConfigurationError("--publish-units belongs to --task risk; add it")
        linear, _, encodings = surveyed(request)
    if EARLIER in request.options:
        linear = _with_lacking(linear, linear_basis(request.options[EARLIER]))
    decisions = NetworkDecisions.beside(linear.decisions, request.options.get("plan", NetworkPlan()))
    return replace(linear, decisions=decisions, inputs=linear.decisions), encodings


def linear_basis(builtin: str) -> RiskBasis | Basis:
    """Return the basis of the linear task whose files a Transformer reads."""
    return RiskNetwork.from_text(builtin).linear if inputs_of(builtin) == RISK else read_plan(builtin).basis


def _with_lacking(linear: Founder, earlier: RiskBasis | Basis) -> Founder:
    """Return the founder with those modalities of an earlier basis that its own files do not give."""
    own, decisions = linear.modalities, linear.decisions
    if isinstance(earlier, RiskBasis):
        return replace(linear, modalities={**kept_from(earlier, {}), **own})
    assert isinstance(decisions, Decisions)
    kept = {one.name: kept_settings(one) for one in earlier.encodings if one.name not in own}
    observed = *decisions.observed, *(one for one in observed_in(earlier) if one.modality in kept)
    return replace(linear, decisions=replace(decisions, observed=observed), modalities={**kept, **own})


def used_places(founder: Founder) -> dict[str, str]:
    """Return the founder's files of the modalities that the Transformer reads."""
    names = founder.inputs.modalities if isinstance(founder.inputs, Decisions) else founder.places
    return resolved_places({name: founder.places[name] for name in names if name in founder.places})
