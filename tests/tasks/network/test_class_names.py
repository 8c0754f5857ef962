"""Members whose class names differ are warned or refused; and what else a client states reaches the node."""

import math
import runpy
from importlib import import_module
from types import SimpleNamespace

import numpy as np
import pytest
from support.network import flower_apps as apps

import ledgerfed as lf
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.task import task_named
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.tasks.network.clients.class_names import read_class_names, require_same_classes
from ledgerfed.tasks.network.clients.clients import basis_of
from ledgerfed.tasks.network.clients.flower.hosting import AppMember, HostedApp
from ledgerfed.tasks.network.clients.worker import WorkerClient
from ledgerfed.tasks.network.own_learners import client_learners, client_worker
from ledgerfed.tasks.network.settings import NetworkDecisions

SOURCE = """
import numpy as np
import ledgerfed as lf

steps = iter(range(1, 100))

class Client:
    def __init__(self, names=None, examples=2, strict=False):
        if strict:
            self.strict_classes = True
        self.class_names, self.num_examples = names, examples
    def get_parameters(self, config):
        return [np.zeros(2)]
    def fit(self, parameters, config):
        return [parameters[0] + [0.1, 0.1 * next(steps)]], 2, {}
    def evaluate(self, parameters, config):
        return 1.0, 2, lf.scoring_metrics(parameters[0], [2.0, 6.0])
    def predict(self, x):
        return x
    def distil(self, x, targets, config):
        pass
"""
PETS = ("cat", "dög")


@pytest.fixture
def make(tmp_path):
    (tmp_path / "client.py").write_text(SOURCE)
    return runpy.run_path(str(tmp_path / "client.py"))["Client"]


@pytest.mark.parametrize("given", [PETS, np.array(PETS), "cat, dög", ["cat", "do\u0308g"]])
def test_names_come_in_several_forms(given):
    assert read_class_names(given) == PETS


@pytest.mark.parametrize(
    "given",
    [
        {*PETS},
        "cat",
        ["a", ""],
        ["a", None],
        ["a", "\x1b[2J"],
        ["a", "\ud800"],
        ["a", "b" * 129],
        range(10**9),
    ],
)
def test_malformed_names_get_one_short_line(given):
    with pytest.raises(lf.InvalidValueError, match=r"^[ -ÿ]{30,160}$"):
        read_class_names(given)


def test_long_lists_are_shown_where_they_differ():
    names = read_class_names(range(1000))
    with pytest.raises(lf.FitError, match=r"'499', '501'.*'499', '500'.*at class 500"):
        require_same_classes(names[:500] + names[501:], names)


@pytest.mark.parametrize("public", [None, np.eye(2)])
@pytest.mark.parametrize(("founders", "whose"), [(PETS, "the study's"), (None, "those of member '1'")])
def test_a_simulation_refuses_another_order(make, founders, whose, public):
    with pytest.raises(lf.FitError, match=rf"'3'.*\['dög', 'cat'\], and {whose} are \['cat', 'dög'\]"):
        lf.simulate_network(
            [make(founders), make(PETS), make(), make(PETS[::-1], strict=True)], 1, public=public
        )


@pytest.mark.parametrize("is_founder_strict", [False, True])
def test_a_bare_attribute_that_differs_only_warns(make, is_founder_strict):
    clients = [make(PETS, strict=is_founder_strict), make(PETS), make(PETS), make(PETS[::-1])]
    with pytest.warns(UserWarning, match=r"member '3'.*the order differs"):
        fed = lf.simulate_network(clients, 1)
    assert sum("the order differs" in note for note in fed.notes) == 1


@pytest.mark.parametrize("odd", [7, len, np.ndarray, np.eye(2), [b"a", b"b"], property(lambda _: 1 / 0)])
def test_an_odd_attribute_is_reported_and_the_client_trains(make, odd, caplog):
    class Odd(make):
        class_names = odd

        def __init__(self):
            pass

    assert lf.simulate_network([Odd() for _ in range(4)], 1).basis.classes is None
    assert "are not compared" in caplog.text


@pytest.mark.slow
@pytest.mark.torch
def test_the_keyword_of_a_torch_client_refuses_another_order():
    torch = import_module("torch")
    data = torch.eye(2), torch.arange(2)
    clients = [lf.TorchClient(torch.nn.Linear(2, 2), data, class_names=names) for names in (PETS, PETS[::-1])]
    with pytest.raises(lf.FitError, match="the order differs"):
        lf.simulate_network(clients, 1)


def test_members_without_a_list_of_names_train_and_are_told(make):
    fed = lf.simulate_network([make(PETS), make(PETS), make(), make({"cat": 0})], 1)
    assert NetworkBasis.from_bytes(fed.basis.to_bytes()).classes == PETS
    assert sum("the study's classes are ['cat', 'dög']" in note for note in fed.notes) == 2


@pytest.mark.integration
@pytest.mark.usefixtures("make")
def test_a_node_reads_names_size_and_metrics_from_its_worker(tmp_path):
    basis, events = basis_of({"0": np.zeros(2)}, classes=PETS)[0], []

    def load(**options):
        client = OwnClient(client="client.py:Client", workdir=str(tmp_path), options=options)
        site = SimpleNamespace(home=tmp_path, client=client, tell=CallbackReporter(events.append))
        return client_learners(site, basis, lambda: client_worker(tmp_path, client))

    with pytest.raises(lf.ConfigurationError, match="the order differs"), load(names=PETS[::-1], strict=True):
        pass
    with load(names=PETS[::-1]):
        assert [event.name for event in events if "the order differs" in str(event)] == ["warning"]
    with load(names=PETS) as learners:
        assert learners.workers[0].num_examples == 2
        assert learners.scorer.evaluate(np.zeros(2), 1).metrics == {"refitted_loss": 4, "null_loss": 4}
        assert learners.scorer.evaluate(np.full(2, np.nan), 1).metrics == {"refitted_loss": math.inf}
    with load(examples={"trainset": 2}) as learners:
        assert learners.workers[0].num_examples is None
    assert sum("the client states none" in str(event) for event in events) == 1


@pytest.mark.integration
def test_a_client_whose_num_examples_raises_states_no_size_and_is_told_so(tmp_path):
    late = "class Late(Client):\n    num_examples = property(lambda _: len(None), lambda *_: None)\n"
    (tmp_path / "client.py").write_text(SOURCE + late)
    basis, events = basis_of({"0": np.zeros(2)})[0], []
    client = OwnClient(client="client.py:Late", workdir=str(tmp_path))
    site = SimpleNamespace(home=tmp_path, client=client, tell=CallbackReporter(events.append))
    assert task_named("network").stake(site, NetworkDecisions(name="net", members=4).to_found(basis)) is None
    assert "states no size, unless you give --size" in events[-1].detail


@apps.needs_flower
@pytest.mark.parametrize("is_legacy", [False, True])
def test_an_app_without_ledgerfed_installed_states_metrics_and_names(tmp_path, is_legacy):
    head, options = "import ledgerfed as lf\n", {}
    if is_legacy:
        call = '{"rows": 60}', f"lf.scoring_metrics(parameters[0], TRUTH)\n    class_names = {PETS}"
        app = apps.write_app(tmp_path, head + apps.edited(apps.LEGACY_CLIENT, call), apps.LEGACY_SERVER)
    else:
        call = '"eval_loss"', '**lf.scoring_metrics(msg.content["arrays"]["w"].numpy(), TRUTH), "mse_loss"'
        app, options = (
            apps.write_app(tmp_path, head + apps.edited(apps.CLIENT, call)),
            {"class_names": "cat,dög"},
        )
    with WorkerClient(str(app), apps.flower_python(), options=options) as worker:
        member = AppMember(node_config={"partition-id": 0})
        hosted = HostedApp(worker, worker, [member], 4)
        assert hosted.survey(founds=True).classes == PETS
        for weight, refitted in (0.0, 2.32859375), (math.nan, math.inf):
            metrics = hosted.evaluate(member, 1, [np.full(8, weight)]).metrics
            assert metrics["refitted_loss"] == pytest.approx(refitted)
    configs = [{}, {}, {"class_names": "dög,cat"}, {}]
    with pytest.warns(UserWarning, match=r"member '2'.*the order differs"):
        lf.simulate_network(app, 1, python=apps.flower_python(), options=options, node_config=configs)
    options["strict_classes"] = True
    with pytest.raises(lf.FitError, match=r"member '2'.*the order differs"):
        lf.simulate_network(app, python=apps.flower_python(), options=options, node_config=configs)
