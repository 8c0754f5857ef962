"""What `ledgerfed models --export` does for the linear risk task: it writes a global model as JSON."""

from __future__ import annotations

from pathlib import Path

from ledgerfed.cli.output import emit
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.outputs import write_output


def export_risk_model(directory: Path, path: Path, number: int | None, *, as_json: bool) -> None:
    """Write the model of the round `number`, by default the last certified one, and say what it is not.

    Raises:
        NotFoundError: the round has no certified model.
        InvalidValueError, ConfigurationError: the file has another ending, or cannot be written.
    """
    from ledgerfed.tasks.risk.member import open_risk
    from ledgerfed.tasks.risk.model.predictions.export import export_bytes, export_model

    if path.suffix.lower() != ".json":
        raise InvalidValueError(f"a risk model is written as JSON, and {path} must end in .json")
    member = open_risk(directory)
    certified = member.certified(number)
    basis, unlearned = member.basis_of(certified), member.unlearned(certified)
    found = export_model(basis, certified.model, certified.fit, certified.round, unlearned=unlearned)
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        write_output(path, export_bytes(found), private=False)
    except OSError as error:
        raise ConfigurationError(f"cannot write {path}: {error.strerror or error}") from error
    document = {"file": str(path), **{key: found[key] for key in ("round", "model", "notes")}}
    wrote = f"wrote {path}: the global risk model of round {found['round']}, model {found['model']}"
    emit(document, as_json=as_json, lines=[wrote, *found["notes"]])
