"""The `Learner` of a member whose client is a Flower app."""

from __future__ import annotations

import math
from typing import Final

import numpy as np

from ledgerfed.errors import FitError
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.tasks.network.clients.class_names import ClassNames
from ledgerfed.tasks.network.clients.client_calls import Array, Config, Metrics, Traits
from ledgerfed.tasks.network.clients.clients import ClientLearner, basis_of, to_arrays
from ledgerfed.tasks.network.clients.flower.hosting import AppMember, HostedApp, Survey
from ledgerfed.tasks.network.clients.learner import Evaluated, Trained, Vector
from ledgerfed.tasks.network.clients.round_config import ordinal_of

NO_DISTILLATION: Final = "a Flower app shares weights, and does not distil; leave out the public data set"
NO_LOSS: Final = (
    "the app's ClientApp gives no loss, so no update is scored and only the direction gate and the rule "
    "defend the model; let an @app.evaluate() handler return one, or name it with the option loss_metric=NAME"
)


def first_model(survey: Survey) -> tuple[NetworkBasis, list[bytes]]:
    """Return the basis and the shards of the app's first model; FitError: it has none that can be trained."""
    if not survey.model:
        raise FitError(
            "the app has no first weights, which come from a ServerApp; found the federation with the app's "
            "folder as the client, and give its strategy the model's arrays"
        )
    return basis_of(survey.model, traits=survey.traits, classes=survey.classes)


class AppLearner:
    """Trains and evaluates as one of an app's members; its calls may come from two threads."""

    def __init__(self, app: HostedApp, member: AppMember, survey: Survey, basis: NetworkBasis) -> None:
        self._app, self._member, self._tensors = app, member, basis.tensors
        app.names = app.names or [tensor.name for tensor in basis.tensors]
        self._has_loss = survey.evaluates
        self._trainer = ClientLearner(_AsClient(app, member, survey, basis), basis)

    @property
    def class_names(self) -> ClassNames | None:
        """The names that the member's app states, if any."""
        return self._trainer.class_names

    @property
    def strict_classes(self) -> bool:
        """Whether the client asks to be refused if its class names differ."""
        return self._trainer.strict_classes

    def check(self) -> None:
        """Compare the app's first model with the federation's; FitError: they differ."""
        self._trainer.check()

    def train(self, vector: Vector, round_number: int) -> Trained:
        return self._trainer.train(vector, ordinal_of(round_number))

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        if self._has_loss:
            model = to_arrays(self._tensors, vector)
            found = self._app.evaluate(self._member, ordinal_of(round_number), model)
            if not math.isnan(found.loss):
                return found
        raise FitError(NO_LOSS)

    def evaluate_certified(self, vector: Vector, round_number: int) -> Evaluated:
        """Return the member's metrics and those of `evaluate_fn`; the loss is NaN if the app gives none."""
        model = to_arrays(self._tensors, vector)
        return self._app.evaluate_certified(self._member, ordinal_of(round_number), model)


class _AsClient:
    """A member's app as the client that `ClientLearner` checks and trains."""

    def __init__(self, app: HostedApp, member: AppMember, survey: Survey, basis: NetworkBasis) -> None:
        self._app, self._member, self._first = app, member, survey.model
        self._tensors = basis.tensors
        self.parameter_names = [*survey.model] or None

    @property
    def class_names(self) -> ClassNames | None:
        return self._app.class_names(self._member)

    @property
    def strict_classes(self) -> bool:
        return self._app.strict_classes(self._member)

    def get_parameters(self, config: Config) -> list[Array]:
        del config
        return [*self._first.values()]

    def worker_traits(self, config: Config, *, is_pinned: bool) -> Traits:
        model = self.get_parameters(config) or [np.zeros(one.shape, one.dtype) for one in self._tensors]
        return self._app.traits(self._member, model, is_pinned=is_pinned)

    def fit(self, parameters: list[Array], config: Config) -> tuple[list[Array], int, Metrics]:
        return self._app.train(self._member, config["server_round"], parameters)

    def evaluate(self, parameters: list[Array], config: Config) -> tuple[float, int, Metrics]:
        found = self._app.evaluate(self._member, config["server_round"], parameters)
        return found.loss, found.examples, found.metrics
