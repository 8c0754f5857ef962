"""The options of `init`, `join`, `up` and `study` that no task declares, each with type, default and help.

The commands (`cli.flags`) and the Python functions (`sdk.signature`) get their parameters from here.
`--help` imports this module, so it imports nothing that takes long.
"""

import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Final, TypedDict

from ledgerfed.node.runtime.storage.default_paths import DEFAULT_FILE, DEFAULT_NODE
from ledgerfed.options import Scope
from ledgerfed.sdk.signature import Option

Place = str | os.PathLike[str]
_PRIVACY: Final = Option(
    "secure-sum (default): secure aggregation opens only the sum of the updates; open: members read each "
    "other's. A network, and a study or federation of two members, must state it."
)
_WHERE: Final = """Read only the rows of your table that pass this condition, such as "Unit == 'kWh'\""""
_REPEATED: Final = list[str] | None
_of_table: Final = partial(Option, heading="Tables")
_of_client: Final = partial(Option, heading="Your client")


def all_of(conditions: Sequence[str]) -> str | None:
    """Return the condition that holds where all of these do; None if there is none."""
    different = [*dict.fromkeys(filter(None, conditions))]
    if len(different) < 2:
        return next(iter(different), None)
    return " and ".join(f"({condition})" for condition in different)


def _places(texts: Sequence[str], *, may_drop: bool = False) -> dict[str, str]:
    from ledgerfed.membership.modality_tables import named_places

    return named_places(texts, may_drop=may_drop)


def _pairs(name: str, text: str, python_help: str) -> Option:
    """Return an option that the command line takes as `--name KEY=VALUE`, and Python as a mapping."""

    def read(texts: Sequence[str]) -> dict[str, Any]:
        from ledgerfed.membership.own_client import named_options

        return named_options(texts, f"--{name}")

    return _of_client(
        text,
        name=name,
        flag=f"--{name}",
        written=_REPEATED,
        read=read,
        settings={"metavar": "KEY=VALUE"},
        python_help=python_help,
    )


def _endpoints(default: str) -> Option:
    text = f"The chain's JSON-RPC URL; several, repeated or with commas, fail over. Default: {default}."
    python_help = f"The chain's JSON-RPC URL; several, with commas, fail over. Default: {default}."
    return Option(text, written=_REPEATED, read=",".join, python_help=python_help)


_KEEP_UNUSUAL: Final = _of_table(
    "Keep outliers and stuck runs: values many times as large as usual, or one value for long.", default=False
)
IGNORE: Final = _of_table(
    "Columns that the model must not use.", default=(), written=_REPEATED, settings={"metavar": "COLUMNS"}
)
_FAMILY: Final = Option(
    "Your local model, for updates and forecasts: a name of `ledgerfed models`; default: auto, "
    "which selects one for each series."
)
_MODALITIES: Final = _of_table(
    "A modality's table, by name; repeatable.",
    name="modality",
    flag="--modality",
    written=_REPEATED,
    read=_places,
    settings={"metavar": "NAME=PATH"},
    python_help='The tables of further modalities by name, such as {"labs": "labs.csv"}.',
)
_FILE: Final = Option(
    "The founder's settings, as `init` writes them.",
    default=DEFAULT_FILE,
    written=Path,
    settings={"dir_okay": False},
)
_DIRECTORY: Final = Option(
    "Your node's directory.", default=DEFAULT_NODE, flag="--dir", written=Path, settings={"file_okay": False}
)
BIND_HELP: Final = "HOST:PORT at which this node listens, if others dial another: behind a port forward."
CERTIFICATE_HELP: Final = "The port's certificate (PEM), with its key; default: a self-signed one."
CERTIFICATE_KEY_HELP: Final = "The key of that certificate, if it is in a file of its own."


def _remembered_file(text: str) -> Option:
    return Option(text, written=str | None, settings={"metavar": "FILE"})


class ColumnKeywords(TypedDict, total=False):
    """Which rows of a table are used, and what its columns mean."""

    target: Annotated[str | None, _of_table("The column to forecast, or of outcomes; default: detected.")]
    time: Annotated[str | None, _of_table("The column of timestamps; default: detected.")]
    series: Annotated[
        str | None,
        _of_table("The column that names the series, or several: shop,item. `columns`: each is one."),
    ]
    query: Annotated[str | None, _of_table("The SQL query for a database URL: SELECT …")]
    keep_unusual: Annotated[bool, _KEEP_UNUSUAL]


class ReadingKeywords(TypedDict, total=False):
    """How a table's times are read, and from which sheet."""

    freq: Annotated[
        str | None, _of_table("The frequency, such as D, B, MS or '15 minutes'; default: detected.")
    ]
    agg: Annotated[
        str | None,
        _of_table(
            "How rows become one value a period: sum for amounts, increase for a counter's readings, mean "
            "for levels, time-mean for levels that are logged on change, ..."
        ),
    ]
    timezone: Annotated[str | None, _of_table("The local time zone, such as Europe/Berlin.")]
    country: Annotated[str | None, _of_table("Use this country's public holidays, such as DE or DE-BY.")]
    season: Annotated[
        str | None,
        _of_table("A cycle that is not the calendar's, in rows or as '47 minutes'; default: detected."),
    ]
    sheet: Annotated[str | None, _of_table("The sheet of an Excel workbook; default: detected.")]
    time_format: Annotated[
        str | None,
        _of_table("How your times are written, in strptime's codes: '%d.%m.%Y %H:%M'; default: detected."),
    ]
    where: Annotated[
        str | None,
        _of_table(
            f"{_WHERE}; repeatable.",
            written=_REPEATED,
            read=all_of,
            settings={"metavar": "CONDITION"},
            python_help=f"{_WHERE}.",
        ),
    ]


class TableKeywords(ColumnKeywords, ReadingKeywords, total=False):
    """The fields of a `Source`, but for its place."""

    mapping: Annotated[
        str | None,
        _of_table(
            "Statistics and risks: your column settings; default: NAME.columns.toml beside the table.",
            settings={"metavar": "FILE"},
        ),
    ]
    ignore: Annotated[Sequence[str], IGNORE]


class ClientKeywords(TypedDict, total=False):
    """The fields of an `OwnClient`."""

    client: Annotated[
        str | None,
        _of_client(
            "Your client, the function that makes it, or a Flower app's folder; `transformer` is "
            "the built-in one.",
            settings={"metavar": "FILE.py:NAME"},
        ),
    ]
    python: Annotated[
        Place | None,
        _of_client(
            "The interpreter that runs the client; default: this one.",
            written=str | None,
            settings={"metavar": "PATH"},
        ),
    ]
    time_limit: Annotated[float | None, _of_client("Seconds for each call of the client; default: 600.")]
    options: Annotated[
        Mapping[str, Any] | None,
        _pairs(
            "option",
            "A keyword for what makes the client, or a key of an app's run or node config; "
            "statistics: plan, size, named, allow_restart, same_rows. "
            "Repeatable.",
            "Keywords for what makes the client, or keys of a Flower app's run or node config. "
            "Statistics take plan, size, named, allow_restart and same_rows.",
        ),
    ]
    config: Annotated[
        Mapping[str, Any] | None,
        _pairs(
            "config",
            "An entry of the `config` that it gets; repeatable.",
            "Entries of the `config` that the client gets.",
        ),
    ]
    config_function: Annotated[
        str | None,
        _of_client(
            "A function of the round that returns its `config`.", settings={"metavar": "FILE.py:NAME"}
        ),
    ]
    public: Annotated[
        Place | None,
        _of_client(
            "Distil on this public data set: .npy, .npz or safetensors.",
            written=str | None,
            settings={"metavar": "FILE"},
        ),
    ]
    size: Annotated[
        int | None,
        _of_client(
            "Network: your number of training examples, which all members see; default: the client's "
            "`num_examples`. Statistics: a public bound on your rows."
        ),
    ]
    mlflow: Annotated[
        str | None,
        _of_client(
            "Send the client's metrics to this MLflow server, or to sqlite:///FILE; `off` ends that.",
            settings={"metavar": "URI"},
        ),
    ]


class RunKeywords(TypedDict, total=False):
    """How long a node runs, and how often it looks at the chain."""

    rounds: Annotated[
        int | None, Option("End after this round, or when a risk model has converged.", settings={"min": 1})
    ]
    poll: Annotated[
        float,
        Option("Least seconds between polls of the chain while idle.", default=1.0, settings={"min": 0.01}),
    ]
    full_windows: Annotated[
        bool | None,
        Option(
            "Always wait the whole time for objections on the embedded chain; remembered.",
            flag="--full-windows/--no-full-windows",
        ),
    ]


class PortKeywords(TypedDict, total=False):
    """The fields of `PortOptions`; the directory remembers them, and "" makes it forget one."""

    outer_ca: Annotated[
        Place | None,
        _remembered_file("Trust this certificate authority when you dial members, such as your proxy's."),
    ]
    bind: Annotated[str | None, Option(f"Partner: {BIND_HELP}")]
    certificate: Annotated[Place | None, _remembered_file(CERTIFICATE_HELP.replace("The", "Partner: the"))]
    certificate_key: Annotated[Place | None, _remembered_file(CERTIFICATE_KEY_HELP)]


class ModelKeywords(TableKeywords, ClientKeywords, total=False):
    """The files and the code from which a task makes its settings, in `init` and in `study propose`."""

    modalities: Annotated[Mapping[str, Place] | None, _MODALITIES]


class InitKeywords(ModelKeywords, total=False):
    """What `init` takes beside the table."""

    consortium: Annotated[
        bool, Option("Found a consortium without a table; its members then propose studies.", default=False)
    ]
    address: Annotated[
        str | None,
        Option("HOST:PORT at which partners reach this machine; default: a free port of loopback."),
    ]
    name: Annotated[str | None, Option("The federation's name; default: the target's.")]
    members: Annotated[
        int, Option("The number of founding members.", default=4, settings={"min": 2, "max": 1024})
    ]
    file: Annotated[Place, _FILE]
    task: Annotated[
        str,
        Option(
            "forecast: a series' next values; risk: the probability of an event; network: a --client; "
            "statistics: Table 1, survival curves and regressions. Installed plug-ins add names.",
            default="forecast",
            python_help='"forecast": a series\' next values; "risk": the probability of an event; "network": '
            'a `client`; "statistics": Table 1, survival curves and regressions. Plug-ins add names.',
        ),
    ]
    privacy: Annotated[str | None, _PRIVACY]


class ProposeKeywords(ModelKeywords, total=False):
    """What `study propose` takes beside name, table and purpose."""

    task: Annotated[
        str | None,
        Option("forecast (default), risk, statistics, network, or a plug-in's name; as for `init`."),
    ]
    privacy: Annotated[str | None, _PRIVACY]
    predecessor: Annotated[
        str | None,
        Option(
            "Start from the settings of this study, and name it as the predecessor.",
            flag="--from",
            settings={"metavar": "STUDY"},
        ),
    ]
    file: Annotated[
        Place | None,
        Option(
            "Take the settings and your files from this file, as --write makes it.",
            written=Path | None,
            python_help="Take the settings and your files from this file, as `draft(write=...)` makes it.",
            settings={"dir_okay": False},
        ),
    ]
    invite: Annotated[
        Sequence[str],
        Option(
            "The members to invite, such as south,east; default: all.",
            python_help='The members to invite, such as ["south", "east"]; default: all.',
            default=(),
            written=_REPEATED,
            settings={"metavar": "MEMBERS"},
        ),
    ]
    least: Annotated[
        int | None,
        Option(
            "Start only with so many members; default: 4, or all if fewer are invited.", settings={"min": 2}
        ),
    ]
    days: Annotated[float, Option("Wait so many days for members that do not answer.", default=14.0)]


OfInit = Annotated[Any, InitKeywords, Scope.FOUNDING]
OfPropose = Annotated[Any, ProposeKeywords, Scope.FOUNDING]
"""The same with the settings that tasks declare."""


class ApproveKeywords(TableKeywords, ClientKeywords, total=False):
    """What `study approve` takes beside name and table."""

    modalities: Annotated[
        Mapping[str, Place] | None,
        replace(
            _MODALITIES,
            help="A modality's table, by name; repeatable. NAME= drops one that you have brought.",
            read=partial(_places, may_drop=True),
            python_help='Your modalities by name, such as {"labs": "labs.csv"}; "" drops an earlier one.',
        ),
    ]
    family: Annotated[str | None, _FAMILY]
    other_size: Annotated[
        bool, Option("Your values are much larger or smaller than the proposer's.", default=False)
    ]
    task: Annotated[
        str | None, Option("The study's task, if it is a plug-in: your node runs only one that you name.")
    ]
    least: Annotated[
        int | None,
        Option(
            "The fewest members for which your approval holds; default: as proposed.", settings={"min": 2}
        ),
    ]
    expose: Annotated[
        Sequence[str],
        Option(
            "Accept, on the record, that the difference from an earlier study shows these members' figures.",
            default=(),
            written=_REPEATED,
            settings={"metavar": "MEMBERS"},
        ),
    ]
    rules: Annotated[
        bool | None,
        Option(
            "Propose rules from your cases to a risk study with interactions; all members see their "
            "thresholds. Default: yes, or as in your last approval.",
            flag="--rules/--no-rules",
        ),
    ]


class JoinKeywords(TableKeywords, RunKeywords, ClientKeywords, PortKeywords, total=False):
    """What `join` takes beside the invitation and the table."""

    family: Annotated[str | None, _FAMILY]
    directory: Annotated[Place, _DIRECTORY]
    listen: Annotated[
        str | None, Option("HOST:PORT at which others can dial this node; default: it only dials them.")
    ]
    peers: Annotated[
        Sequence[str],
        Option(
            "HOST:PORT of a node or relay to dial besides; repeatable.",
            python_help="HOST:PORT of each further node or relay to dial.",
            default=(),
            flag="--peer",
            written=_REPEATED,
        ),
    ]
    rpc: Annotated[str | None, _endpoints("what the inviter names")]
    other_size: Annotated[
        bool, Option("Your values are much larger or smaller than the founder's.", default=False)
    ]
    anchor_chain: Annotated[str | None, Option("The anchors' chain by URL; default: what the inviter names.")]
    modalities: Annotated[Mapping[str, Place] | None, _MODALITIES]
    task: Annotated[
        str | None,
        Option("The federation's task, if it is a plug-in: your node runs only one that you name."),
    ]


class UpKeywords(RunKeywords, ClientKeywords, PortKeywords, total=False):
    """What `up` takes for a member's node."""

    file: Annotated[Place, _FILE]
    rpc: Annotated[str | None, _endpoints("the last ones, or a devnet inside the founder's node")]
    directory: Annotated[Place, _DIRECTORY]
    following: Annotated[
        Sequence[Place],
        Option(
            "The file of the federation or a study after a change of members or rules; repeatable.",
            python_help="The federation files after coming changes of members or rules.",
            default=(),
            flag="--next",
            written=list[Path] | None,
            settings={"dir_okay": False},
        ),
    ]
    keep_unusual: Annotated[bool, _KEEP_UNUSUAL]
    public_rpc: Annotated[
        str | None, Option("Founder: the chain's URL for partners; default: yours, if it can hold no key.")
    ]
    anchor_chain: Annotated[
        str | None, Option("Partner: the anchors' chain by URL; default: where it was last.")
    ]
    family: Annotated[
        str | None, Option("Partner: your model family from now on, or auto; default: the last one.")
    ]
    private: Annotated[
        bool, Option("Close an existing directory for good: reader keys, and pinned TLS.", default=False)
    ]
    listen: Annotated[
        str | None, Option("Partner: HOST:PORT at which others can dial this node from now on.")
    ]
    peers: Annotated[
        Sequence[str],
        Option(
            "HOST:PORT of a node or relay to dial besides, from now on; repeatable. `none` forgets them.",
            python_help='HOST:PORT of each further node or relay to dial from now on; ["none"] forgets them.',
            default=(),
            flag="--peer",
            written=_REPEATED,
        ),
    ]
