"""Calls of a member's own code: whatever it returns or raises becomes plain values or one line.

A worker imports this under the member's interpreter, so it needs the standard library and numpy only.
"""

from __future__ import annotations

import logging
import math
import sysconfig
import traceback
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any, Final, TypeAlias

import numpy as np

from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.class_names import NOT_COMPARED, ClassNames, stated_class_names
from ledgerfed.tasks.network.clients.frozen import (
    frozen_hash,
    frozen_names,
    frozen_weights,
    is_pinning,
    tensors_of,
    untied,
)

Array: TypeAlias = np.ndarray[Any, np.dtype[Any]]
Config: TypeAlias = dict[str, Any]
Metrics: TypeAlias = dict[str, float]

_SIGNATURES: Final = {
    "get_parameters": "get_parameters(config) -> list of arrays",
    "fit": "fit(parameters, config) -> (parameters, examples, metrics)",
    "evaluate": "evaluate(parameters, config) -> (loss, examples, metrics)",
    "predict": "predict(x) -> array",
    "distil": "distil(x, targets, config)",
    "set_personal": "set_personal(arrays by name)",
}
_MAX_EXAMPLES: Final = (1 << 40) - 1
_LONGEST_CAUSE: Final = 240
_NOT_THE_MEMBERS: Final = (sysconfig.get_path("stdlib"), str(Path(__file__).parents[3]), "<")
_log = logging.getLogger("ledgerfed.neural")


@contextmanager
def members_code(what: str) -> Iterator[None]:
    """Turn what the block raises into a FitError that begins with `what`; its cause has the traceback."""
    try:
        yield
    except (FitError, KeyboardInterrupt):
        raise
    except BaseException as error:
        _log.debug("%s failed", what, exc_info=True)
        remedy = "correct the client"
        if isinstance(error, SystemExit):
            cause, remedy = f"called sys.exit({error.code!r})", "let it return instead"
        else:
            cause = f"raised {type(error).__name__}: {error}".removesuffix(": ")
        if isinstance(error, ImportError):
            remedy = "install what it imports, or name the interpreter that has it"
        elif isinstance(error, KeyError) and error.args:
            remedy += f", or give {_shown(error.args[0])} as an option or in its config if a server sent it"
        raise FitError(f"{what} {_one_line(cause)}{_place(error)}; {remedy}") from error


@dataclass(frozen=True, slots=True)
class Traits:
    """What a founder or a joining member must know of a client, beside its arrays.

    `frozen` is the hash in hex of the frozen weights that do not travel, if there are any and they are to be
    pinned. `labels` are a Keras model's own names of its arrays.
    """

    frozen: str | None = None
    resolution: float | None = None
    labels: list[str] = field(default_factory=list)


class CheckedClient:
    """A client whose methods return what they promise or raise FitError; at most `limit` values each.

    The arrays that it returns may be read-only, and may share memory with the client's model. Where a
    client returns its whole `state_dict` and pins its frozen weights, these are taken out and put back here.
    """

    def __init__(self, client: Any, limit: int) -> None:
        self._client, self._limit = getattr(client, "numpy_client", client), limit  # Flower's to_client()
        self._is_whole: bool | None = None

    def get_parameters(self, config: Config) -> list[Array]:
        """Return the model's arrays. If the client leaves that to a server: its PyTorch module's, or none."""
        with members_code("the client's get_parameters"):
            return self._arrays("get_parameters", self._travelling(self._whole_model(config), config))

    def traits(self, config: Config, *, is_pinned: bool = False) -> Traits:
        """Return the client's traits; with `is_pinned`, the hash of its frozen weights whatever it sets."""
        if hasattr(type(self._client), "worker_traits"):
            found: Traits = self._client.worker_traits(config, is_pinned=is_pinned)
            return found
        with members_code("the client's frozen_parameters"):
            frozen = self._frozen(config, is_pinned=is_pinned)
            digest = frozen_hash(map(as_array, frozen)) if frozen else None
        with members_code("the client's weight_resolution"):
            given = getattr(self._client, "weight_resolution", None)
            resolution = None if given is None else _number(given)
            if given is not None and not (resolution and 0 < resolution < math.inf):
                raise FitError(f"the client's weight_resolution is {_shown(given)}; give a number above 0")
            return Traits(digest, resolution, self._keras_names())

    def class_names(self, note: Callable[[str], object] = _log.warning) -> ClassNames | None:
        """Return the names that the client states, if any; `note` is told of unreadable ones."""
        try:
            with members_code("the client's class_names"):
                return stated_class_names(getattr(self._client, "class_names", None), note)
        except FitError as error:
            note(f"{NOT_COMPARED}: {error}")
            return None

    @property
    def strict_classes(self) -> bool:
        """Whether the client asks to be refused if its class names differ."""
        with members_code("the client's strict_classes"):
            return getattr(self._client, "strict_classes", False) is True

    @property
    def lacks_validation(self) -> bool:
        """Whether the client says that it evaluates on its training rows, as a `TorchClient` may."""
        with members_code("the client's lacks_validation"):
            return getattr(self._client, "lacks_validation", False) is True

    @property
    def num_examples(self) -> int | None:
        """What the client says that `fit` will return; None unless that is a positive integer.

        Many of Flower's clients have a dict under this name, which is no fault.
        """
        with members_code("the client's num_examples"):
            number = _number(getattr(self._client, "num_examples", None))
        return int(number) if number and number.is_integer() and 0 < number <= _MAX_EXAMPLES else None

    def get_personal(self) -> dict[str, Array]:
        """Return the arrays that the client wants kept over restarts; most clients have none."""
        with members_code("the client's get_personal"):
            given = self._client.get_personal() if hasattr(self._client, "get_personal") else {}
            if not isinstance(given, Mapping) or not all(isinstance(name, str) for name in given):
                raise _wrong("get_personal", _shown(given), "return a dict of numpy arrays by name")
            return dict(zip(given, _numeric("get_personal", [*given.values()]), strict=True))

    def set_personal(self, arrays: dict[str, Array]) -> None:
        """Give the client back what its `get_personal` returned."""
        with members_code("the client's set_personal"):
            self._method("set_personal")(arrays)

    def named_arrays(self, config: Config) -> dict[str, Array]:
        """Return the model's arrays by name, or by position as text; FitError: it has none."""
        arrays = self.get_parameters(config)
        if not arrays:
            raise FitError(f"the client has no parameters; give it {_SIGNATURES['get_parameters']}")
        return dict(zip(self.tensor_names(arrays) or map(str, range(len(arrays))), arrays, strict=True))

    def tensor_names(self, arrays: Sequence[Array]) -> list[str] | None:
        """Return the names of what `get_parameters` has just returned; None if the client has none.

        They are its attribute `parameter_names`, or the keys of a `state_dict` that holds these arrays.
        """
        with members_code("the client's parameter_names"):
            given = getattr(self._client, "parameter_names", None)
            if given is None:
                state = {name: one for name, one in self._state().items() if name not in self._at_home}
                return list(state) if _holds(state, arrays) else None
            names: list[str] = self._travelling(list(given), {})
        if not all(isinstance(name, str) for name in names) or not len(set(names)) == len(names) == len(
            arrays
        ):
            raise FitError(
                f"the client's parameter_names are {_shown(names)}; give a name of its own to each of its "
                f"{len(arrays)} arrays"
            )
        return names

    def set_parameters(self, parameters: list[Array], config: Config) -> None:
        """Load a model; a client without `set_parameters` loads it in `evaluate`, as Flower's do."""
        if not hasattr(self._client, "set_parameters"):
            self.evaluate(parameters, config)
            return
        with members_code("the client's set_parameters"):
            self._client.set_parameters(self._completed(parameters, config))

    def fit(self, parameters: list[Array], config: Config) -> tuple[list[Array], int, Metrics]:
        """Return the trained arrays, a positive number of examples, and the metrics that are numbers."""
        with members_code("the client's fit"):
            result = self._method("fit")(self._completed(parameters, config), config)
            arrays, examples, metrics = _triple("fit", result)
            arrays = self._travelling(arrays, config)
            return self._arrays("fit", arrays), _examples("fit", examples), _metrics("fit", metrics)

    def evaluate(self, parameters: list[Array], config: Config) -> tuple[float, int, Metrics]:
        """Return the loss, a positive number of examples, and the metrics that are numbers."""
        with members_code("the client's evaluate"):
            result = self._method("evaluate")(self._completed(parameters, config), config)
            loss, examples, metrics = _triple("evaluate", result)
            number = _number(loss)
            if number is None:
                raise _wrong("evaluate", f"the loss {_shown(loss)}", "return one number")
            return number, _examples("evaluate", examples), _metrics("evaluate", metrics)

    def predict(self, x: Array) -> Array:
        """Return the client's predictions for the examples `x`."""
        with members_code("the client's predict"):
            return self._arrays("predict", [self._method("predict")(x)])[0]

    def distil(self, x: Array, targets: Array, config: Config) -> None:
        """Let the client learn the `targets` of the examples `x`."""
        with members_code("the client's distil"):
            self._method("distil")(x, targets, config)

    def _method(self, name: str) -> Any:
        method = getattr(self._client, name, None)
        if not callable(method):
            kind = type(self._client).__name__
            raise FitError(f"the client, a {kind}, has no method {name}; give it {_SIGNATURES[name]}")
        return method

    def _arrays(self, method: str, given: object) -> list[Array]:
        arrays = _numeric(method, given)
        size = sum(array.size for array in arrays)
        if size > self._limit:
            remedy = "return only what you train, or freeze more of a PyTorch module"
            raise _wrong(method, f"{size:,} values, and the limit is {self._limit:,}", remedy)
        return arrays

    def _whole_model(self, config: Config) -> Any:
        own = self._client.get_parameters(config) if hasattr(self._client, "get_parameters") else []
        return list(self._state().values()) if isinstance(own, list | tuple) and not own else own

    def _frozen(self, config: Config, *, is_pinned: bool) -> list[Any]:
        """Return the frozen weights that the client names, or those of its module that it does not send."""
        if hasattr(self._client, "frozen_parameters"):
            given = self._client.frozen_parameters()
            if not isinstance(given, Mapping):
                raise _wrong("frozen_parameters", _shown(given), "return a dict of arrays by name")
            return [*given.values()] if is_pinned or self._pin_frozen() is not False else []
        module = self._module()
        if module is None or not (is_pinned or is_pinning(module, self._pin_frozen())):
            if self._pin_frozen():
                raise FitError(
                    "the client sets pin_frozen, and holds no single PyTorch module; give it "
                    "frozen_parameters() -> arrays by name"
                )
            return []
        return [*frozen_beside(module, self.get_parameters(config)).values()]

    def _pin_frozen(self) -> bool | None:
        given = getattr(self._client, "pin_frozen", None)
        if given is not None and not isinstance(given, bool):
            raise FitError(f"the client's pin_frozen is {_shown(given)}; give True, False or None")
        return given

    @cached_property
    def _at_home(self) -> frozenset[str]:
        """The names in the module's `state_dict` that are not to travel: frozen ones, and tied copies."""
        module = None if hasattr(self._client, "frozen_parameters") else self._module()
        if module is None or not is_pinning(module, self._pin_frozen()):
            return frozenset()
        tensors = tensors_of(module)
        return frozenset(frozen_names(module)) | (tensors.keys() - untied(tensors).keys())

    def _returns_all(self, config: Config) -> bool:
        """Return whether the client deals in its whole `state_dict`, of which a part is not to travel."""
        if self._is_whole is None:
            self._is_whole = bool(self._at_home) and len(self._whole_model(config)) == len(self._state())
        return self._is_whole

    def _travelling(self, whole: Any, config: Config) -> Any:
        if not isinstance(whole, list | tuple) or not self._returns_all(config):
            return whole
        names = self._state()
        if len(whole) != len(names):
            return whole
        return [one for name, one in zip(names, whole, strict=True) if name not in self._at_home]

    def _completed(self, arrays: list[Array], config: Config) -> list[Array]:
        if not self._returns_all(config):
            return arrays
        tensors = tensors_of(self._module())
        travelling = [tensor for name, tensor in tensors.items() if name not in self._at_home]
        if len(arrays) != len(travelling):
            raise FitError(
                f"the client shares {len(travelling)} arrays beside its frozen ones, and the federation's "
                f"model has {len(arrays)}; freeze the same layers as the founder"
            )
        given = dict(zip(map(id, travelling), arrays, strict=True))
        return [given[id(one)] if id(one) in given else as_array(one) for one in tensors.values()]

    def _keras_names(self) -> list[str]:
        models = [one for one in self._held() if hasattr(type(one), "non_trainable_weights")]
        return [str(getattr(w, "path", w.name)) for w in models[0].weights] if len(models) == 1 else []

    def _held(self) -> list[Any]:
        return list(getattr(self._client, "__dict__", {}).values())

    def _module(self) -> Any:
        """Return the client's one PyTorch module; None if it has none or several."""
        modules = [one for one in self._held() if hasattr(type(one), "named_parameters")]
        modules = [module for module in modules if module.state_dict()]  # a loss is a module too
        return modules[0] if len(modules) == 1 else None

    def _state(self) -> Mapping[str, Any]:
        """Return the `state_dict` of the client's one PyTorch module; empty if it has none or several."""
        module = self._module()
        return {} if module is None else dict(module.state_dict())


def frozen_beside(module: Any, shared: Sequence[Array]) -> dict[str, Any]:
    """Return a module's frozen weights that are not among the `shared` arrays; constants always count."""
    telling = [array for array in shared if array.size and array.min() != array.max()]
    return {name: weight for name, weight in frozen_weights(module).items() if not _is_among(weight, telling)}


def _numeric(method: str, given: object) -> list[Array]:
    if not isinstance(given, list | tuple):
        raise _wrong(method, f"the parameters {_shown(given)}", "return a list of numpy arrays")
    arrays = [as_array(one) for one in given]
    for one, array in zip(given, arrays, strict=True):
        if array.dtype.kind not in "biuf":
            raise _wrong(method, f"{_shown(one)} as an array", "return numpy arrays of real numbers")
    return arrays


def _is_among(weight: Any, arrays: Sequence[Array]) -> bool:
    return any(np.array_equal(as_array(weight), one) for one in arrays if one.shape == tuple(weight.shape))


def as_array(value: Any) -> Array:
    """Return a tensor, or whatever numpy can read, as an array."""
    if hasattr(value, "detach"):  # a PyTorch tensor; numpy has no bfloat16
        value = value.detach().cpu()
        value = (value.float() if str(value.dtype) == "torch.bfloat16" else value).numpy()
    return np.asarray(value)


def _holds(state: Mapping[str, Any], arrays: Sequence[Array]) -> bool:
    pairs = zip(state.values(), arrays, strict=True)
    return len(state) == len(arrays) and all(np.array_equal(as_array(held), array) for held, array in pairs)


def _triple(method: str, result: object) -> tuple[Any, Any, Any]:
    if not isinstance(result, tuple | list) or len(result) != 3:
        raise _wrong(method, _shown(result), f"write it as {_SIGNATURES[method]}")
    return result[0], result[1], result[2]


def _number(value: Any) -> float | None:
    if not isinstance(value, int | float) and not hasattr(value, "dtype"):
        return None
    array = as_array(value)
    return float(array.item()) if array.size == 1 and array.dtype.kind in "biuf" else None


def _examples(method: str, value: object) -> int:
    number = _number(value)
    if number is None or not number.is_integer() or not 0 < number <= _MAX_EXAMPLES:
        raise _wrong(method, f"{_shown(value)} as its number of examples", "return a positive integer")
    return int(number)


def _metrics(method: str, metrics: object) -> Metrics:
    if not isinstance(metrics, Mapping):
        raise _wrong(method, f"the metrics {_shown(metrics)}", "return a dict, which may be empty")
    return {str(name): number for name, value in metrics.items() if (number := _number(value)) is not None}


def _wrong(method: str, what: str, remedy: str) -> FitError:
    return FitError(f"the client's {method} returned {what}; {remedy}")


def _shown(value: object) -> str:
    if isinstance(value, list | tuple | Mapping):
        return f"a {type(value).__name__} of {len(value)}"
    if isinstance(value, np.ndarray):
        return f"an array of {value.dtype} {list(value.shape)}"
    return _one_line(repr(value), 60)


def _one_line(text: str, longest: int = _LONGEST_CAUSE) -> str:
    line = "".join(
        letter if letter.isprintable() else "?" for letter in " ".join(text.split())[: longest + 1]
    )
    return line if len(line) <= longest else f"{line[:longest]}..."


def _place(error: BaseException) -> str:
    """Return the innermost line of the member's own files that led to an error, if there is one."""
    frames = [
        frame
        for frame in traceback.extract_tb(error.__traceback__)
        if not frame.filename.startswith(_NOT_THE_MEMBERS) and "-packages" not in frame.filename
    ]
    return f" ({Path(frames[-1].filename).name}, line {frames[-1].lineno})" if frames else ""
