"""Asks a node's server for every route, as each kind of reader."""

import html
import re
from dataclasses import dataclass, field
from functools import cache
from itertools import product
from urllib.parse import urljoin, urlsplit

import httpx
from ledgerfed_api.application import bare_app
from starlette.routing import compile_path
from support.harness.node_processes import called
from support.harness.waiting import PATIENCE, until
from ways_out import patient
from ways_out.findings import Finding
from ways_out.studies import APART, COLUMNS, STUDIES, WAITING
from ways_out.table import Reader

_KEY_OPTIONS = {
    Reader.READER: (),
    Reader.RESEARCHER: ("--role", "researcher"),
    Reader.SERVICE_KEY: ("--service",),
    Reader.EXACT_KEY: ("--exact",),
    Reader.CUSTODIAN: ("--role", "custodian"),
}
_LINK = re.compile(r'(?:href|src)="([^"#]+)')
_NUMBER = re.compile(r"0x\w+|\d+|(?<=/rounds/)(latest|finalized)")
_FIRST_EVENT = "0-00-0"
_QUERIES = {
    "GET /risks": ("", "everybody=true", "search=MRN"),
    "GET /search": ("q=MRN", "q=west"),
    "GET /propose": ("data=patients", "data=patients&task=risk", "data=patients&copy=rare"),
    "GET /v1/federations/{federation}/proofs/inclusion": ("round=1&node=3",),
    "GET /v1/federations/{federation}/proofs/exclusion": ("round=1&node=9",),
    "GET /v1/federations/{federation}/proofs/reputation": ("round=1&node=3",),
}


@cache
def served_routes():
    """Return the parameters of each route that the server has, by method and path."""
    return {
        f"{method.upper()} {path}": {
            parameter["name"]: parameter for parameter in about.get("parameters", ())
        }
        for path, methods in bare_app().openapi()["paths"].items()
        for method, about in methods.items()
    }


@dataclass
class Server:
    """A dashboard, with a client for each of its readers. The last reader has the most rights."""

    place: str
    clients: dict
    telling: list = field(default_factory=list)
    """The addresses at which the patient was found, each after its way."""

    @property
    def guide(self):
        return [*self.clients.values()][-1]

    def close(self):
        for client in self.clients.values():
            client.close()


def server_of(place, home, url, readers):
    """Return the server at `url` of the directory `home`, and issue the readers' keys."""
    clients = {}
    for reader in readers:
        headers = {}
        if reader in _KEY_OPTIONS:
            name = reader.name.lower().replace("_", "-")
            options = "--all-studies", *_KEY_OPTIONS[reader], "--json", "--dir", str(home)
            headers["Authorization"] = f"Bearer {called('key', 'reader', name, *options).document['key']}"
        elif reader is Reader.NOBODY:  # as a proxy would; otherwise the tests' account is the member's
            headers["X-Forwarded-For"] = "127.0.0.1"
        clients[reader] = httpx.Client(base_url=url, headers=headers, timeout=PATIENCE, trust_env=False)
    return Server(place, clients)


def read_everything(server, studies=("", *STUDIES)):
    """Yield what the readers get from every address of the consortium, "", and of these studies.

    The reader with the most rights fills in each route, and follows the pages' links. A caller without a key
    asks for all of that too. The keys between them get a part of what the first gets, so they ask only
    where it has found the patient; to ask for everything would take five times as long.
    """
    *others, guide = server.clients
    for study in studies:
        base = f"/studies/{study}" if study else ""
        waiting, shapes = _addresses(server.guide, base), set()
        while waiting:
            address = waiting.pop(0)
            way, shape = _way_of(address, base), _NUMBER.sub("0", address)
            if way is None or shape in shapes or _is_repetition(way, address, study):
                continue
            shapes.add(shape)
            first = _ask(server, guide, way, address)
            yield first
            if first.traces:
                server.telling.append((way, address))
            for reader in others:
                if first.traces or (first.is_answer and reader is Reader.NOBODY):
                    yield _ask(server, reader, way, address)
            links = _LINK.findall(first.content.decode(errors="replace"))
            waiting += (urljoin(address, html.unescape(link)) for link in links)


def _is_repetition(way, address, study):
    """Return whether a slow answer has only what another one has, so that one study is enough for it."""
    if urlsplit(address).path.endswith((".pdf", "/openapi.json", "/docs", "/v1/node/health")):
        return study != ("rare" if address.endswith(".pdf") else "")
    is_part_of_the_list = "{result_id}" in way
    return is_part_of_the_list and study in ("risk", "risk-validation")


def read(server, addresses):
    """Yield what every reader gets from these addresses, each of which follows its way."""
    for way, address in addresses:
        for reader in server.clients:
            yield _ask(server, reader, way, address)


def _addresses(guide, base):
    """Return the addresses of all GET routes, with the names and numbers that a study has."""
    federation = until(lambda: guide.get(f"{base}/v1/federations").json().get("items"))[0]["id"]
    below = f"{base}/v1/federations/{federation}"
    # The index follows the chain from the first request on.
    until(lambda: guide.get(f"{base}/readyz").is_success)
    rounds = guide.get(f"{below}/rounds", params={"phase": "CERTIFIED"}).json()["items"]
    values = {
        "federation": [federation],
        "node": [patient.SITES.index(patient.OWN)],
        "code": ["not-found"],
        "epoch_id": [0],
        "name": [] if base else ["patients", "draft", WAITING, *STUDIES],
    }
    if rounds:
        number = max(one["number"] for one in rounds)
        values["round_id"] = values["number"] = [number]
        values["update_id"] = values["node"]
        values["model_hash"] = [one["hash"] for one in _items(guide, f"{below}/models")]
        values["result_id"] = [one["id"] for one in _items(guide, f"{below}/results")]

    addresses = []
    for route, parameters in served_routes().items():
        method, template = route.split()
        if method != "GET":
            continue
        names = re.findall(r"{(\w+)}", template)
        choices = [parameters[name]["schema"].get("enum") or values.get(name, ()) for name in names]
        queries = [*_QUERIES.get(route, ("",))]
        if "exact" in parameters:
            queries.append("exact=true")
        for chosen, query in product(product(*choices), queries):
            path = template.format(**dict(zip(names, chosen, strict=True)))
            addresses.append(f"{base}{path}?{query}".removesuffix("?"))
    return sorted(addresses, key=lambda address: address.endswith("/bundle"))  # a report leaves the bundle


def _items(guide, address):
    return guide.get(address).json().get("items", ())


def _way_of(address, base):
    """Return an address's name in the table; None if it is another server's or another study's."""
    parts = urlsplit(address)
    if parts.netloc or not parts.path.startswith(f"{base}/"):
        return None
    for route, pattern in _patterns().items():
        if pattern.match(parts.path.removeprefix(base)):
            return f"{route}?exact" if "exact=" in parts.query else route
    return None


@cache
def _patterns():
    return {route: compile_path(route.split()[1])[0] for route in served_routes() if route.startswith("GET ")}


def _ask(server, reader, way, address, body=None):
    method = way.split()[0]
    headers = {"Last-Event-ID": _FIRST_EVENT} if address.endswith("/events") else {}
    with server.clients[reader].stream(method, address, json=body, headers=headers) as answer:
        is_endless = answer.headers.get("content-type", "").startswith("text/event-stream")
        content = _until_a_block(answer) if is_endless else answer.read()
    assert answer.status_code not in (429, 500), (server.place, reader, address, content)
    return Finding(
        way, reader, f"{server.place}: {address}", content, answer.is_success, str(answer.headers).encode()
    )


def _until_a_block(stream):
    lines = []
    for line in stream.iter_lines():
        lines.append(line)
        if line == "event: block":
            break
    return "\n".join(lines).encode()


def _send(server, route, body=None, *, study="", name=""):
    """Yield what each reader gets for a request that may change something."""
    address = (f"/studies/{study}" if study else "") + route.split()[1].format(name=name)
    for reader in server.clients:
        yield _ask(server, reader, route, address, body)


def draft_a_study(server):
    """Yield the answers to confirming the suggested codebook, and to drafting with it."""
    entries = server.guide.get("/v1/datasets/patients/codebook").json()["entries"]
    yield from _send(server, "POST /v1/datasets/{name}/codebook", {"entries": entries}, name="patients")

    about = {"purpose": "Learn", "data": "patients"}
    plan = {
        "analyses": [{"columns": ["weight"], "by": "arm"}],
        "columns": {"weight": {"low": "30", "high": "300"}},
    }
    for route in ("POST /propose/form", "POST /propose/preview", "POST /propose/draft"):
        yield from _send(server, route, about | {"name": "form", "plan": plan})
    draft = about | {"name": "draft", "task": "statistics", "plan": COLUMNS + APART}
    yield from _send(server, "POST /v1/drafts", draft)
    yield from _send(server, "PUT /v1/drafts/{name}", draft, name="draft")
    yield from _send(server, "POST /v1/drafts/{name}/check", {}, name="draft")
    yield from _send(server, "POST /v1/drafts/{name}/return", {"comment": "Not yet"}, name="form")
    yield from _send(server, "DELETE /v1/drafts/{name}", name="form")


def ask_for_risks(server):
    """Yield the answers to programs that send an ordinary case of their own."""
    case = patient.patients(patient.OTHER).head(1).rename(columns={"patient_id": "unique_id"})
    rows = case.drop(columns=["died", "followed", "cost"]).to_dict("records")
    yield from _send(server, "POST /v1/risks", {"modalities": {"attributes": rows}}, study="risk")


def ask_for_linked_risks(server):
    """Yield the service's risks of all its users."""
    users = {"cases": [{"unique_id": patient.ID, "ds": 48}]}
    yield from _send(server, "POST /v1/linked-risks", users, study="linked")


def sign(server, table):
    """Yield the answers to checks and signatures, and last to the patient's withdrawal."""
    data = {"data": "patients"}
    proposal = server.guide.get(f"/v1/studies/{WAITING}").json()["events"][0]["document"]
    digest = server.guide.get("/v1/drafts/draft").json()["digest"]
    validation = data | {"name": "again", "by": "arm=control,treated"}
    for route, name, body in (
        ("POST /studies/{name}", WAITING, {"does": "check", "table": table}),
        ("POST /v1/studies/{name}/check", WAITING, data),
        ("POST /v1/studies/{name}/approval", WAITING, data | {"proposal": proposal}),
        ("POST /v1/studies/{name}/invitations", WAITING, {"members": [patient.OTHER]}),
        ("POST /v1/studies/{name}/start", WAITING, None),
        ("POST /v1/studies/{name}/decline", WAITING, {"reason": "No consent"}),
        ("POST /v1/studies", "", {"draft": "draft", "digest": digest}),
        ("POST /v1/studies/{name}/validation/check", "risk", validation),
        ("POST /v1/studies/{name}/validation", "risk", validation),
        ("POST /v1/studies/{name}/removals", "rare", {"members": [patient.OTHER]}),
        ("POST /v1/studies/{name}/continuation", "rare", {"without": [patient.OTHER]}),
        ("POST /v1/studies/{name}/terms", "rare", {"change": "0" * 8}),
        ("POST /v1/studies/{name}/close", "rare", {"reason": "It has its result"}),
        ("POST /v1/withdrawals", "", {"id": patient.ID}),
    ):
        yield from _send(server, route, body, name=name)

    held = server.guide.get("/v1/outputs").json()["items"][0]
    refusal = {key: held[key] for key in ("study", "result", "digest")} | {"refuse": True}
    yield from _send(server, "POST /v1/releases", refusal)
    yield from _send(server, "POST /sign-in", {"secret": "no key"})
    yield from _send(server, "DELETE /sign-in")
