"""Calls of a member's own code: whatever it returns or raises becomes plain values or one line.

A worker imports this under the member's interpreter, so it needs the standard library and numpy only.
"""

from __future__ import annotations

import logging
import sysconfig
import traceback
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, TypeAlias

import numpy as np

from ledgerfed.errors import FitError

Array: TypeAlias = np.ndarray[Any, np.dtype[Any]]
Config: TypeAlias = dict[str, Any]
Metrics: TypeAlias = dict[str, float]

_SIGNATURES: Final = {
    "get_parameters": "get_parameters(config) -> list of arrays",
    "fit": "fit(parameters, config) -> (parameters, examples, metrics)",
    "evaluate": "evaluate(parameters, config) -> (loss, examples, metrics)",
    "predict": "predict(x) -> array",
    "distil": "distil(x, targets, config)",
}
_MAX_EXAMPLES: Final = (1 << 40) - 1
_LONGEST_CAUSE: Final = 240
_NOT_THE_MEMBERS: Final = (sysconfig.get_path("stdlib"), str(Path(__file__).parents[1]), "<")
_log = logging.getLogger(__name__)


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


class CheckedClient:
    """A client whose methods return what they promise or raise FitError; at most `limit` values each.

    The arrays that it returns may be read-only, and may share memory with the client's model.
    """

    def __init__(self, client: Any, limit: int) -> None:
        self._client, self._limit = getattr(client, "numpy_client", client), limit  # Flower's to_client()

    def get_parameters(self, config: Config) -> list[Array]:
        """Return the model's arrays. If the client leaves that to a server: its PyTorch module's, or none."""
        with members_code("the client's get_parameters"):
            own = self._client.get_parameters(config) if hasattr(self._client, "get_parameters") else []
            arrays = self._arrays("get_parameters", own)
            return arrays or self._arrays("get_parameters", list(self._state().values()))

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
            names = getattr(self._client, "parameter_names", None)
            if names is None:
                state = self._state()
                return list(state) if _holds(state, arrays) else None
            names = list(names)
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
            self._client.set_parameters(parameters)

    def fit(self, parameters: list[Array], config: Config) -> tuple[list[Array], int, Metrics]:
        """Return the trained arrays, a positive number of examples, and the metrics that are numbers."""
        with members_code("the client's fit"):
            arrays, examples, metrics = _triple("fit", self._method("fit")(parameters, config))
            return self._arrays("fit", arrays), _examples("fit", examples), _metrics("fit", metrics)

    def evaluate(self, parameters: list[Array], config: Config) -> tuple[float, int, Metrics]:
        """Return the loss, a positive number of examples, and the metrics that are numbers."""
        with members_code("the client's evaluate"):
            loss, examples, metrics = _triple("evaluate", self._method("evaluate")(parameters, config))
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
        if not isinstance(given, list | tuple):
            raise _wrong(method, f"the parameters {_shown(given)}", "return a list of numpy arrays")
        arrays = [_array(one) for one in given]
        for one, array in zip(given, arrays, strict=True):
            if array.dtype.kind not in "biuf":
                raise _wrong(method, f"{_shown(one)} as an array", "return numpy arrays of real numbers")
        size = sum(array.size for array in arrays)
        if size > self._limit:
            raise _wrong(
                method, f"{size:,} values, and the limit is {self._limit:,}", "return only what you train"
            )
        return arrays

    def _state(self) -> Mapping[str, Any]:
        """Return the `state_dict` of the client's one PyTorch module; empty if it has none or several."""
        held = getattr(self._client, "__dict__", {}).values()
        states = [one.state_dict() for one in held if hasattr(type(one), "named_parameters")]
        states = [state for state in states if state]  # a loss is a module too
        return states[0] if len(states) == 1 else {}


def _array(value: Any) -> Array:
    if hasattr(value, "detach"):  # a PyTorch tensor; numpy has no bfloat16
        value = value.detach().cpu()
        value = (value.float() if str(value.dtype) == "torch.bfloat16" else value).numpy()
    return np.asarray(value)


def _holds(state: Mapping[str, Any], arrays: Sequence[Array]) -> bool:
    pairs = zip(state.values(), arrays, strict=True)
    return len(state) == len(arrays) and all(np.array_equal(_array(held), array) for held, array in pairs)


def _triple(method: str, result: object) -> tuple[Any, Any, Any]:
    if not isinstance(result, tuple | list) or len(result) != 3:
        raise _wrong(method, _shown(result), f"write it as {_SIGNATURES[method]}")
    return result[0], result[1], result[2]


def _number(value: Any) -> float | None:
    if not isinstance(value, int | float) and not hasattr(value, "dtype"):
        return None
    array = _array(value)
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
