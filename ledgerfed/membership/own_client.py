"""A member's own code and options, as flags and keys of `[own]` name it.

These settings stay on the member's machine. Nothing that it receives names code to run.
"""

from __future__ import annotations

import json
import math
import os
import shutil
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, fields, replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.tracking_uri import OFF, checked_tracking_uri, resolved_tracking_uri
from ledgerfed.protocol.network.sizes import require_size

TRANSFORMER: Final = "transformer"
"""What `--client` calls the built-in model."""
TIME_LIMIT: Final = 600.0
_TEXTS: Final = ("client", "python", "workdir", "public", "config_function")
_TABLES: Final = ("options", "config")


@dataclass(frozen=True, slots=True)
class OwnClient:
    """A member's settings for its worker; None stands for the default.

    `client` is `file.py:name` or `module:name`, a Flower app's folder, or TRANSFORMER. It runs under the
    interpreter `python`, in the folder `workdir`, for at most `time_limit` seconds a call. `options` are the
    keywords of the function that makes it, and `config` is given to its methods, as a Flower server's is.
    `public` is the member's copy of the data set for distillation. `size` is what it states as its size.
    `mlflow` is the URI of the tracker that gets the client's metrics, or `off`.
    `config_function` is `file.py:name` or `module:name` of what returns further keys of `config` by round.
    """

    client: str | None = None
    python: str | None = None
    time_limit: float | None = None
    options: Mapping[str, Any] = field(default_factory=dict)
    config: Mapping[str, Any] = field(default_factory=dict)
    workdir: str | None = None
    public: str | None = None
    size: int | None = None
    mlflow: str | None = None
    config_function: str | None = None

    def __post_init__(self) -> None:
        for name in _TEXTS:
            if (text := getattr(self, name)) is not None and not (isinstance(text, str) and text.strip()):
                raise InvalidValueError(f"{name} is a text in quotes that is not empty, got {text!r}")
        place, _, name = (self.client or "").rpartition(":")
        if self.spec is not None and self.folder is None and not (place and name.isidentifier()):
            raise InvalidValueError(
                f"client names a file or module and an object in it, such as client.py:make_client, or "
                f"a Flower app's folder; got {self.client!r}"
            )
        if self.mlflow not in (None, OFF):
            checked_tracking_uri(self.mlflow)
        place, _, name = (self.config_function or "").rpartition(":")
        if self.config_function is not None and not (place and name.isidentifier()):
            raise InvalidValueError(
                "config_function names a file or module and a function in it, such as client.py:schedule; "
                f"got {self.config_function!r}"
            )
        if callable(self.config):
            raise InvalidValueError(
                "a node's client runs in another process, which no function can be handed to; name it as "
                'config_function="file.py:name"'
            )
        limit = self.time_limit
        if limit is not None and not (type(limit) in (int, float) and 0 < limit < 1e6):
            raise InvalidValueError(f"time_limit is a number of seconds below a million, got {limit!r}")
        if self.size is not None:
            require_size("size", self.size)
        for name in _TABLES:
            if not isinstance(table := getattr(self, name), Mapping) or not _is_plain(table):
                raise InvalidValueError(
                    f"{name} is a table of texts and numbers, such as {{epochs = 2}}; got {table!r:.200}"
                )

    @classmethod
    def named(
        cls,
        client: str | None,
        python: str | os.PathLike[str] | None,
        time_limit: float | None,
        options: Mapping[str, Any] | None,
        config: Mapping[str, Any] | None,
        public: str | os.PathLike[str] | None,
        size: int | None = None,
        mlflow: str | None = None,
        config_function: str | None = None,
    ) -> OwnClient:
        """Return what the arguments of a command say; paths among the `options` become texts."""
        given = {k: os.fspath(v) if isinstance(v, os.PathLike) else v for k, v in (options or {}).items()}
        python, public = (None if path is None else os.fspath(path) for path in (python, public))
        return cls(
            client, python, time_limit, given, config or {}, None, public, size, mlflow, config_function
        )

    @property
    def is_empty(self) -> bool:
        """Whether nothing is set."""
        return self == OwnClient()

    @property
    def spec(self) -> str | None:
        """The member's own code; None for the built-in model."""
        return None if self.client == TRANSFORMER else self.client

    @property
    def seconds(self) -> float:
        """The time limit in force."""
        return self.time_limit or TIME_LIMIT

    @property
    def file(self) -> str | None:
        """The client's file; None for a module and for the built-in model."""
        place = (self.client or "").rpartition(":")[0]
        return place if place.endswith(".py") else None

    @property
    def folder(self) -> str | None:
        """The folder of a Flower app; None for any other client."""
        spec = self.spec or ""
        is_path = bool(spec) and ":" not in os.path.basename(spec) and not spec.endswith(".py")
        return spec if is_path else None

    def resolved(self, base: Path) -> OwnClient:
        """Return the settings with absolute paths; relative ones start at `base`, the default `workdir`."""

        def absolute(path: str) -> str:  # a link is not followed: it would lead out of a virtual environment
            return os.path.abspath(base / os.path.expanduser(path))

        python, client, workdir = self.python, self.client, self.workdir
        if python is not None:
            is_command = os.path.basename(python) == python and not (base / python).exists()
            python = _interpreter(absolute((is_command and shutil.which(python)) or python))
        if client is not None and self.file is not None:
            client = absolute(self.file) + client.removeprefix(self.file)
        if self.folder is not None:
            client = absolute(self.folder)
        if self.spec is not None or workdir is not None:
            workdir = absolute(workdir or ".")
        public = self.public and absolute(self.public)
        mlflow = self.mlflow and resolved_tracking_uri(self.mlflow, base)
        function = self.config_function
        file, _, name = (function or "").rpartition(":")
        if file.endswith(".py"):
            function = f"{absolute(file)}:{name}"
        return replace(
            self,
            client=client,
            python=python,
            workdir=workdir,
            public=public,
            mlflow=mlflow,
            config_function=function,
        )

    def changed(self, by: OwnClient) -> OwnClient:
        """Return the settings with those that `by` sets; another client gets none of the earlier options."""
        given = {one.name: value for one in fields(by) if (value := getattr(by, one.name)) is not None}
        if by.client is None or by.spec == self.spec:
            given |= {name: {**getattr(self, name), **given[name]} for name in _TABLES}
        else:
            given["config_function"] = by.config_function
        return replace(self, **given)


def named_options(texts: Iterable[str] | None, flag: str = "--option") -> dict[str, Any]:
    """Return what `--option KEY=VALUE` says: a value is read as JSON, and else stays text."""
    options: dict[str, Any] = {}
    for text in texts or ():
        key, sign, value = text.partition("=")
        if flag == "--config" and not sign and ":" in text:
            raise InvalidValueError(
                f"--config wants KEY=VALUE, got {text!r}; name a function with --config-function"
            )
        if not sign or not key.strip():
            raise InvalidValueError(f"{flag} wants KEY=VALUE, such as epochs=2, got {text!r}")
        if key.strip() in options:
            raise InvalidValueError(f"{flag} names {key.strip()!r} twice; give it one value")
        options[key.strip()] = value
        with suppress(ValueError, RecursionError):
            if _is_plain(read := json.loads(value)):
                options[key.strip()] = read
    return options


def _interpreter(path: str) -> str:
    """Return the interpreter of a virtual environment's folder, and any other path as it is."""
    inside = (os.path.join(path, *parts) for parts in (("bin", "python"), ("Scripts", "python.exe")))
    return next(filter(os.path.isfile, inside), path)


def _is_plain(value: object) -> bool:
    """Return whether TOML and JSON can both hold a value."""
    if isinstance(value, Mapping):
        return all(isinstance(key, str) and _is_plain(item) for key, item in value.items())
    if isinstance(value, list | tuple):
        return all(map(_is_plain, value))
    return isinstance(value, str | int) or (isinstance(value, float) and math.isfinite(value))
