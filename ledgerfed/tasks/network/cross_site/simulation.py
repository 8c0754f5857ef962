"""`ledgerfed.cross_site_evaluation`: all sites' parts on one machine."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from typing import Any

from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.node.simulation.notes import warn
from ledgerfed.node.simulation.progress import progress_bar
from ledgerfed.protocol.network.basis import MAX_VALUES
from ledgerfed.tasks.network.clients.client_calls import CheckedClient
from ledgerfed.tasks.network.clients.clients import Client, ClientLearner, check_pinned, found
from ledgerfed.tasks.network.clients.first_model import first_vector
from ledgerfed.tasks.network.clients.learner import Learner, Vector
from ledgerfed.tasks.network.clients.round_config import SCORING, MemberConfig, round_config, with_keys
from ledgerfed.tasks.network.cross_site.local import (
    CROSS_SITE,
    HAS_PERSONAL_LAYERS,
    Gap,
    Score,
    score_model,
    train_alone,
)
from ledgerfed.tasks.network.cross_site.result import CrossSiteEvaluation, summarize
from ledgerfed.tasks.network.simulation.simulate import name_clients


def cross_site_evaluation(
    clients: Iterable[Client] | Mapping[Any, Client],
    *,
    config: MemberConfig | None = None,
    on_progress: Callable[[str], None] | None = None,
) -> CrossSiteEvaluation:
    """Train each client alone, evaluate its model with all others, and warn of labels that disagree.

    Each `evaluate` must return the metric "agreement", as `TorchClient` and `scoring_metrics` do. A client
    that fails is named in the notes. Afterwards each client has its former weights, so the same clients can
    go to `simulate_network`.

    Parameters
    ----------
    clients : list or dict
        As for `simulate_network`; a dict names them. The first gives the first weights.
    config : dict or callable, optional
        Further keys for the clients' `config`, or a function that returns them for fit 1, 2, ...
    on_progress : callable, optional
        Gets each step as text; by default a terminal shows a progress bar.

    Returns
    -------
    CrossSiteEvaluation
        Each site's result in `verdicts`, the `warnings` and `notes`, and the agreements in `matrix()`.

    Raises
    ------
    InvalidValueError
        An argument cannot be used.
    FitError
        A client cannot give its weights, or keeps personal layers.
    """
    if isinstance(clients, str | os.PathLike) or not isinstance(clients, Iterable):
        raise InvalidValueError(
            f"clients is a list with each site's client, got {clients!r:.80}; for a Flower app, run "
            "`ledgerfed study cross-site`"
        )
    if config is not None and not callable(config) and not hasattr(config, "keys"):
        raise InvalidValueError(f"config is a dict, or a function that returns one; got {config!r:.80}")
    named, config = name_clients(clients), with_keys(config or {}, above=CROSS_SITE)
    basis, shards = found(next(iter(named.values())), config=config)
    first = first_vector(basis, shards)
    learners = {site: ClientLearner(client, basis, config) for site, client in named.items()}
    check_pinned(basis, learners)
    with ExitStack() as stack:
        for site, client in named.items():
            stack.enter_context(_restoring_weights(site, CheckedClient(client, MAX_VALUES), config))
        result = _evaluate_all(learners, first, stack.enter_context(progress_bar(None, on_progress)))
    warn((*result.warnings, *result.notes))
    return result


def _evaluate_all(
    learners: Mapping[str, Learner], first: Vector, tell: Callable[[str], None]
) -> CrossSiteEvaluation:
    matrix: dict[str, dict[str, Score]] = {site: {} for site in learners}
    without_model, failures = dict[str, str](), dict[str, str]()
    for place, site in enumerate(learners, 1):
        heading = f"model {place} of {len(learners)}, of {site!r}"
        try:
            model = train_alone(learners[site], first, heading, tell)
        except FitError as error:
            without_model[site] = str(error)
            continue
        for other in learners:
            tell(f"{heading}: evaluating at {other!r}")
            try:
                matrix[site][other] = score_model(learners[other], model)
            except FitError as error:
                matrix[site][other], failures[other] = Score(gap=Gap.FAILED), str(error)
    return summarize(matrix, without_model=without_model, failures=failures)


@contextmanager
def _restoring_weights(site: str, client: CheckedClient, config: MemberConfig) -> Iterator[None]:
    """Give a client its weights back in the end; else a federation would begin with another site's model."""
    try:
        if client.get_personal():
            raise FitError(HAS_PERSONAL_LAYERS)
        weights = [array.copy() for array in client.get_parameters(round_config(config, 0))]
    except FitError as error:
        raise FitError(f"site {site!r}: {error}") from error
    try:
        yield
    finally:
        try:
            if weights:
                client.set_parameters(weights, round_config(config, 1) | SCORING)
        except FitError as error:
            warn([f"{site!r} may not have its former weights, so make that client anew: {error}"])
