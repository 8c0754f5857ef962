"""Every way out of a node, and who may see the planted patient by it.

A way shows the patient to nobody, unless `SIGHTS` says to whom, what, and why. More would be a leak.
The walk must also find the patient by each way, reader and trace of a row, or its search would be blind.
"""

from dataclasses import dataclass
from enum import Enum

from ways_out.search import Trace
from ways_out.studies import STUDIES, WAITING


class Reader(Enum):
    """Who gets something. All keys are those of the patient's own site."""

    NOBODY = "a caller without a key"
    READER = "a reader's key"
    RESEARCHER = "a researcher's key"
    SERVICE_KEY = "a key with --service"
    EXACT_KEY = "a key with --exact"
    CUSTODIAN = "a custodian's key"
    OWN_SITE = "the account of the patient's own site"
    PARTNER = "the account of a partner site"
    SERVICE = "the account of the linked study's service, whose user the patient is"
    AUDITOR = "an auditor who was given the bundle"
    ADDRESSEE = "whoever gets the site's mails"


@dataclass(frozen=True)
class Run:
    """How the walk runs a command line: as each of these readers, once for each of these studies."""

    studies: tuple = ("",)
    readers: tuple = (Reader.OWN_SITE, Reader.PARTNER)


_STATISTICS = ("rare", "apart", "risk-validation")
_AT_HOME = (Reader.OWN_SITE,)
_AUDITOR = (Reader.AUDITOR,)
_ALL_SITES = (Reader.OWN_SITE, Reader.PARTNER, Reader.SERVICE)

COMMANDS = {
    # Results. Each line is run in a site's directory, and what it writes below {out} is searched too.
    "results --study {study} --details --csv {out}": Run(STUDIES),
    "results --study {study} --json": Run(STUDIES, _ALL_SITES),
    "results --study {study} --exact --details --csv {out}": Run(_STATISTICS),
    "results --study {study} --release --csv {out}": Run(_STATISTICS),
    "results --study {study} --release --json": Run(_STATISTICS),
    "study release": Run(),
    "study release --json": Run(),
    "model --study {study} --details": Run(("risk",)),
    "model --study {study} --json": Run(("risk",)),
    "models --study {study} --json": Run(("forecast", "network")),
    "models --study {study} --history": Run(("network",)),
    "models --study {study} --export {root}/kept/{site}.json": Run(("risk",)),
    "validate {root}/kept/{site}.json {table} --target died --release --csv {out}": Run(),
    "predict --study {study} --details --output {out}/risks.csv": Run(("risk",)),
    "predict {root}/linked/users.csv --study {study} --json": Run(("linked",), (Reader.SERVICE,)),
    "forecast --study {study} --details --output {out}/forecasts.csv": Run(("forecast",)),
    "accuracy --study {study}": Run(("forecast",)),
    # What is made to be handed on.
    "audit report --study {study} --output {out}/report.pdf": Run(STUDIES, _AT_HOME),
    "audit report --study {study} --output {out}/report.html --json": Run(("rare",), (Reader.PARTNER,)),
    "audit export --study {study} --output {root}/kept/{study}.zip": Run(STUDIES, _AT_HOME),
    "audit hashes --study {study}": Run(("rare",)),
    "audit verify {root}/kept/{study}.zip --details --report {out}/report.html": Run(STUDIES, _AUDITOR),
    "results --bundle {root}/kept/{study}.zip --json": Run(_STATISTICS, _AUDITOR),
    "results --bundle {root}/kept/{study}.zip --release --csv {out}": Run(("rare", "apart"), _AUDITOR),
    "results --bundle {root}/kept/{study}.zip --exact --json": Run(_STATISTICS, _AUDITOR),
    "init {table} --task risk --target died --members 4 --file {out}/federation.toml": Run(readers=_AT_HOME),
    "init {readings} --members 4 --file {out}/federation.toml": Run(readers=_AT_HOME),
    "study propose new {table} --task risk --target died --purpose Learn --dry-run --details": Run(),
    "study validate risk --name new --dry-run": Run(),
    "backup {out}/node.backup --passphrase-file {root}/passphrase": Run(readers=_AT_HOME),
    "backup {out}/node.backup --no-passphrase": Run(),
    # The state of a node.
    "status": Run(),
    "status --study {study} --json": Run(STUDIES),
    "peers --json": Run(),
    "motions --json": Run(),
    "terms --study {study} --json": Run(("risk",)),
    "config show --study {study} --json": Run(STUDIES),
    "study list --json": Run(),
    "study show {study}": Run((*STUDIES, WAITING)),
    "study show {study} --json": Run((*STUDIES, WAITING)),
    "study show {study} --data {table}": Run((WAITING,)),
    "statement show --study {study}": Run(("risk",)),
    "policy": Run(),
    "key show": Run(),
    "key list": Run(),
    "key sessions": Run(),
    "key signing": Run(),
    "site check": Run(readers=_AT_HOME),
    "site record": Run(readers=_AT_HOME),
    "withdraw": Run(),
}
"""The command lines that the walk runs, in this order."""

IN_THE_STUDIES = ("invite", "approve", "study propose", "study approve", "study validate")
"""The commands by which the studies were run. What they have printed is searched."""
SERVERS = ("up", "join", "serve")
"""What these print is searched as `LOG`."""

NOT_RUN = {
    "it reads no node, and none of the user's tables": (
        *("demo", "evaluate", "pretrained", "version", "devnet", "relay", "statement template"),
        *("chain key", "chain init", "chain check"),
    ),
    "it reads only tables that its caller names, and shows the figures to that caller": (
        "simulate",
        "compare",
    ),
    "it signs or stores a decision, and reads neither rows nor results": (
        *("remove", "study decline", "study leave", "study start", "study invite", "chain move"),
        *("config propose", "owner replace", "owner renounce", "owner propose", "owner accept"),
        *("policy init", "policy accept", "terms accept", "statement sign", "statement check"),
        *("key link", "key reader"),
    ),
    "it writes the bundle of `audit export`, and changes the study for good": ("study close", "audit move"),
    "it unpacks a backup, which is searched": ("restore",),
    "it needs a network's client that scores others' models": ("study cross-site",),
}
"""The commands that the walk leaves out, by the reason."""

_FEDERATION = "/v1/federations/{federation}"
_ROUND = _FEDERATION + "/rounds/{round_id}"


def _get(paths, below=""):
    return (f"GET {below}{path}" for path in paths.split())


ROUTES = (
    *_get("/healthz /readyz /v1/node/health /metrics /openapi.json /static/{name} /problems/{code} /docs"),
    *_get("/sign-in /sign-in/provider /signed-in / /banner /overview /history /peers /search /trail /sums"),
    *_get("/rounds /rounds/{number} /members/{node} /results /model /report.{ending} /risks /forecasts"),
    *_get("/studies/{name} /data /data/{name}/codebook /propose /drafts/{name} /drafts/{name}/preview"),
    *_get("/record /outputs /withdraw"),
    *_get("/studies /studies/{name} /federations /record /outputs", "/v1"),
    *_get("/risks /forecasts /forecasts/models /history", "/v1"),
    *_get("/datasets /datasets/{name} /datasets/{name}/codebook", "/v1"),
    *_get("/drafts /drafts/{name} /drafts/{name}/preview", "/v1"),
    *(f"GET {_FEDERATION}", f"GET {_ROUND}"),
    *_get("/abi /rounds /updates /sums /events /epochs /epochs/{epoch_id} /owner /disputes", _FEDERATION),
    *_get("/nodes /nodes/{node} /nodes/{node}/reputation /nodes/{node}/statement", _FEDERATION),
    *_get("/proofs/inclusion /proofs/exclusion /proofs/reputation", _FEDERATION),
    *_get("/results /results/{result_id} /results/{result_id}.csv /results.{ending}", _FEDERATION),
    *_get("/results/{result_id}/{name}.svg /models /models/{model_hash} /convergence /network", _FEDERATION),
    *_get("/audit/trail /audit/events.{ending} /audit/updates.{ending} /bundle", _FEDERATION),
    *_get("/updates /updates/{update_id} /scores /certificate /certificates /manifest /evidence", _ROUND),
    *_get("/model /weights /coefficients /validation /modalities /export /figures/{name}.svg", _ROUND),
    *("POST /sign-in", "DELETE /sign-in", "POST /v1/risks", "POST /v1/linked-risks"),
    *("POST /propose/form", "POST /propose/preview", "POST /propose/draft"),
    *("POST /v1/drafts", "PUT /v1/drafts/{name}", "DELETE /v1/drafts/{name}"),
    *("POST /v1/drafts/{name}/check", "POST /v1/drafts/{name}/return", "POST /v1/datasets/{name}/codebook"),
    *("POST /studies/{name}", "POST /v1/studies", "POST /v1/releases", "POST /v1/withdrawals"),
    *(
        f"POST /v1/studies/{{name}}/{action}"
        for action in (
            *("check", "approval", "decline", "start", "invitations", "removals", "close", "continuation"),
            *("terms", "validation", "validation/check"),
        )
    ),
)
"""The routes that the walk asks for. One that takes `exact` is also asked as the way "ROUTE?exact"."""

ONLY_REFUSED = {
    "the walk's readers have keys, and no session": (
        *("GET /sign-in/provider", "GET /signed-in", "POST /sign-in", "DELETE /sign-in"),
    ),
    "no study is in the state for it": tuple(
        f"POST /v1/studies/{{name}}/{action}" for action in ("continuation", "invitations", "start", "terms")
    ),
    "the site's codebook does not list a predictor of the model": ("POST /v1/studies/{name}/validation",),
    "a site with a site.toml takes no table by its path": ("POST /studies/{name}",),
}
"""The routes of which the walk gets only refusals, by the reason."""

LOG, MAIL, DISK = "a node's log", "a mail", "the files of a node"
KEPT = "the bundles and models that commands have exported to {root}/kept"


def files_of(line):
    """Return the way that a command line's files below {out} take; its output may show more than they do."""
    return f"the files of {line}"


@dataclass(frozen=True)
class Sight:
    """By these ways, these readers see these traces of the patient, and `why` that is right."""

    ways: tuple
    readers: tuple
    traces: Trace
    why: str


def _lines(*parts):
    """Return the one command line that has each of these parts."""
    found = []
    for part in parts:
        (line,) = (line for line in COMMANDS if part in line)
        found.append(line)
    return tuple(found)


def _results(query=""):
    """Return the routes of a study's results that take `exact`."""
    paths = "/results", *(f"{_FEDERATION}/results{end}" for end in ("", "/{result_id}", "/{result_id}.csv"))
    return tuple(f"GET {path}{query}" for path in paths)


_RECORD = Trace.ID | Trace.VALUE
_FOR_MEMBERS = Trace.MEAN | Trace.RARITY
_SITE = Reader.OWN_SITE, Reader.CUSTODIAN
_MEMBERS = *_SITE, Reader.PARTNER, Reader.SERVICE
_RESULTS, _AS_JSON, _EXACT = _lines(
    "{study} --details --csv", "results --study {study} --json", "--exact --d"
)
_PREDICTIONS = _lines("predict --study", "forecast --study")
_BUNDLE_RELEASE, _VERIFY = _lines(".zip --release", "audit verify")

SIGHTS = (
    # The patient's record.
    Sight(
        (
            *(_RESULTS, files_of(_RESULTS), _AS_JSON, *_PREDICTIONS, *map(files_of, _PREDICTIONS)),
            *_lines("models --study {study} --json", "--history"),
            *(*_results(), *_results("?exact"), *_get("/overview /history /risks /forecasts")),
            f"GET {_FEDERATION}/results/{{result_id}}/{{name}}.svg",
        ),
        _SITE,
        _RECORD,
        "a site reads its own patients' risks, forecasts and linked scores, and its client's metrics",
    ),
    Sight(
        tuple(_get("/v1/risks /v1/forecasts /v1/forecasts/models /v1/history /metrics")),
        (*_SITE, Reader.SERVICE_KEY),
        _RECORD,
        "a key with --service is issued to the program that acts on those",
    ),
    Sight(
        (
            *_lines("init {table}", "init {readings}"),
            *("study propose", "study validate", LOG),
        ),
        (Reader.OWN_SITE,),
        _RECORD,
        "the notes on a site's table name its series and unknown levels, so that the site can correct them",
    ),
    Sight(
        (
            *_get("/data/{name}/codebook /v1/datasets/{name}/codebook"),
            *("POST /v1/datasets/{name}/codebook", "POST /v1/drafts/{name}/check"),
            *("POST /v1/studies/{name}/check", "POST /v1/studies/{name}/validation/check"),
        ),
        (Reader.CUSTODIAN,),
        Trace.VALUE,
        "a custodian checks the site's levels and extremes before signing",
    ),
    Sight(
        ("POST /v1/withdrawals",),
        (Reader.CUSTODIAN,),
        Trace.ID,
        "the answer repeats the id that the custodian has sent",
    ),
    Sight(
        (files_of(*_lines("--no-passphrase")),),
        (Reader.OWN_SITE,),
        _RECORD,
        "a backup has the site's rows, and this one was asked for without encryption",
    ),
    Sight(
        ("POST /v1/linked-risks", *_lines("linked/users.csv")),
        (Reader.SERVICE,),
        Trace.ID,
        "the service predicts for its own users; no result tells it that this one is a hospital's patient",
    ),
    # What totals over all sites show. No reader outside the patient's site gets an id or a value from them.
    Sight(
        (_RESULTS, files_of(_RESULTS), _AS_JSON, "study release", *_results(), "GET /overview"),
        (*_MEMBERS, Reader.EXACT_KEY),
        _FOR_MEMBERS,
        "members have signed a data-sharing agreement: they get held results, and why an analysis has ended",
    ),
    Sight(
        (_EXACT, files_of(_EXACT), *_results("?exact")),
        (*_MEMBERS[:-1], Reader.EXACT_KEY),
        _FOR_MEMBERS | Trace.COUNT,
        "exact figures were asked for, and the site's record says by whom",
    ),
    Sight(
        ("GET /outputs",),
        (Reader.CUSTODIAN,),
        Trace.MEAN,
        "a custodian reads a held result, to decide on its release",
    ),
    Sight(
        (_VERIFY, *_lines(".zip --json", ".zip --exact")),
        _AUDITOR,
        _FOR_MEMBERS | Trace.COUNT,
        "a bundle has the exact totals; only `audit export` and keys with --exact take it out of a node",
    ),
    Sight(
        (_BUNDLE_RELEASE, files_of(_BUNDLE_RELEASE), files_of(_VERIFY)),
        _AUDITOR,
        Trace.MEAN,
        "a bundle has one study, so its output checking cannot hold a result for another study's sake",
    ),
)
