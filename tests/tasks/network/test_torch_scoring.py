"""`TorchClient`'s scoring metrics, beside a search over the module's own last bias."""

import math
from importlib import import_module
from types import SimpleNamespace

import numpy as np
import pytest
from scipy import optimize

import ledgerfed as lf
from ledgerfed.tasks.network.clients import output_sample

pytestmark = [pytest.mark.slow, pytest.mark.torch]


@pytest.fixture
def torch():
    module = import_module("torch")
    module.set_num_threads(1)
    module.manual_seed(0)
    return module


def evaluate(client, **config):
    return client.evaluate(client.get_parameters(), config)


def cases(torch):
    """Return layers, inputs, targets and a loss by name."""
    nn, functional = torch.nn, torch.nn.functional
    x, images, steps = torch.randn(70, 4), torch.randn(40, 4, 5, 6), torch.randn(40, 7, 4)
    y, labels, values = x.argmax(1) % 3, (x[:, :3] > 0.7).float(), x[:, :3].exp()
    three, single, small = nn.Linear(4, 3), nn.Linear(4, 1), nn.Linear(4, 3)
    small.weight.data /= 10
    small.bias.data[:] = 0.5
    return {
        "classes": ([three], x, y, None),
        "logit": ([single], x, y % 2, None),
        "values": ([three], x, values, None),
        "ignored": ([three], x, y.where(x[:, 0] < 1, -100), None),
        "weights": ([three], x, y, nn.CrossEntropyLoss(torch.tensor([1.0, 5, 0.2]))),
        "absent": ([three], x, y % 2, functional.cross_entropy),
        "sum": ([three], x, y, nn.CrossEntropyLoss(reduction="sum", label_smoothing=0.1)),
        "labels": ([small], x, labels, nn.BCEWithLogitsLoss(pos_weight=torch.tensor(2.0))),
        "absolute": ([three], x, values, nn.L1Loss()),
        "large": ([three], x, 1e5 + 1e3 * values, nn.MSELoss()),
        "log_softmax": ([three, nn.LogSoftmax(1)], x, y, nn.NLLLoss()),
        "softmax": ([three, nn.Softmax(1)], x, y, lambda p, y: functional.nll_loss(p.log(), y)),
        "sigmoid": ([single, nn.Sigmoid(), nn.Flatten(0)], x, labels[:, 0], nn.BCELoss()),
        "pixels": ([nn.Conv2d(4, 3, 1)], images, images.argmax(1) % 3, None),
        "steps": ([three], steps, steps.argmax(2) % 3, lambda z, y: functional.cross_entropy(z.mT, y)),
        "poisson": ([three], x, values.round(), lambda z, y: (z.exp() - y * z).mean()),
    }


def test_the_refitted_loss_is_the_least_over_the_last_bias(torch):
    for name, (layers, x, y, loss) in cases(torch).items():
        client = lf.TorchClient(torch.nn.Sequential(*layers), (x, y), loss=loss)
        weight, bias = client.get_parameters()

        def plain(bias, client=client, weight=weight):
            return client.evaluate([weight, bias], {})[0]

        least = optimize.minimize(plain, bias, method="Powell", options={"ftol": 1e-6}).fun
        scored = client.evaluate([weight, bias], {"scoring": True})
        assert scored == evaluate(client, scoring=True), name
        assert scored[2].pop("refitted_loss") == pytest.approx(least, rel=5e-5), name
        null = scored[2].pop("null_loss")
        assert -1 < scored[2].pop("agreement") < 1, name
        assert scored == evaluate(client), name
        assert layers[0].weight.grad is None
        assert -1 < evaluate(client, cross_site=True)[2]["agreement"] < 1, name
        assert client.evaluate([weight, bias + 3 * np.arange(len(bias))], {"scoring": True})[2][
            "refitted_loss"
        ] == pytest.approx(least, rel=5e-5), name
        constant = client.evaluate([0 * weight, bias], {"scoring": True})[2]["refitted_loss"]
        assert null == pytest.approx(constant, rel=5e-5), name
        client.set_parameters([weight, bias])


def test_one_class_has_no_loss_after_the_refit(torch):
    for name in "classes", "logit", "weights", "labels", "log_softmax", "sigmoid", "pixels":
        layers, x, y, loss = cases(torch)[name]
        for label in 0, 1:
            client = lf.TorchClient(torch.nn.Sequential(*layers), (x, 0 * y + label), loss=loss)
            metrics = evaluate(client, scoring=True)[2]
            assert metrics["refitted_loss"] == metrics["null_loss"] == 0, name


def test_a_loss_that_allows_no_refit_gives_no_metric_and_no_failure(torch):
    x, linear = torch.randn(40, 4), torch.nn.Linear(4, 4)
    for module, loss in [
        (linear, torch.nn.NLLLoss()),
        (linear, lambda z, y: 1 - z.gather(1, y[:, None]).mean()),
        (linear, lambda z, _: float(z.numpy().var())),
        (torch.nn.GRU(4, 4), lambda z, y: torch.nn.functional.cross_entropy(z[0], y)),
    ]:
        client = lf.TorchClient(module, (x, x.argmax(1)), loss=loss)
        assert evaluate(client, scoring=True) == evaluate(client)
        assert evaluate(client, cross_site=True)[1] == 40


def test_wrapped_logits_in_half_precision_are_refitted_without_a_second_pass(torch):
    x, module, passes = torch.randn(64, 4), torch.nn.Linear(4, 4).bfloat16(), []
    expected = lf.scoring_metrics(module(x.bfloat16()), x.argmax(1))["refitted_loss"]
    module.register_forward_hook(lambda _, __, z: passes.append(len(z)) or SimpleNamespace(logits=z))
    client = lf.TorchClient(
        module, (x, x.argmax(1)), loss=lambda z, y: torch.nn.functional.cross_entropy(z.logits, y)
    )
    assert evaluate(client, scoring=True)[2]["refitted_loss"] == pytest.approx(expected, rel=1e-5)
    assert passes == [32, 32]
    module.bias.data[0] = math.nan
    assert evaluate(client, scoring=True)[2]["refitted_loss"] == math.inf


@pytest.mark.parametrize("is_mean", [False, True])
def test_kept_outputs_are_bounded_and_spread(torch, is_mean):
    sample = output_sample.OutputSample(is_mean=is_mean)
    for number in range(64):
        sample.add(torch.zeros(32, 1 << 14), torch.full((32,), number))
    assert sum(outputs.numel() for outputs, _ in sample.batches) == output_sample.MOST_VALUES
    assert [int(targets[0]) for _, targets in sample.batches] == [*range(0, 64, 8 if is_mean else 16)]


def test_cross_site_rows_are_drawn_from_all_data_of_every_form(torch):
    data, module = torch.utils.data, torch.nn.Linear(1, 1)
    y = torch.arange(2000.0)
    pairs = [(y[:1500, None], y[:1500]), (y[1500:, None], y[1500:])]
    sets = [data.TensorDataset(*pair) for pair in pairs]
    for parts in pairs, sets, [data.DataLoader(rows, 9) for rows in sets], [[pair] for pair in pairs]:
        client = lf.TorchClient(module, *parts, lambda z, y: (z[:, 0] - y).abs().mean())
        loss, examples, metrics = client.evaluate([-np.ones((1, 1)), np.zeros(1)], {"cross_site": True})
        assert (loss, examples, metrics["agreement"]) == pytest.approx((2000, 500, -1), rel=1e-3)


def test_a_mean_and_a_variance_for_one_target_give_no_agreement_and_no_warning(torch, caplog):
    def loss(outputs, y):
        return torch.nn.functional.gaussian_nll_loss(outputs[:, 0], y, outputs[:, 1].exp())

    client = lf.TorchClient(torch.nn.Linear(3, 2), (torch.randn(40, 3), torch.randn(40)), loss=loss)
    assert evaluate(client, scoring=True)[2].keys() == {"refitted_loss", "null_loss"}
    assert not caplog.records


def test_num_examples_is_what_fit_returns(torch):
    data, pair = torch.utils.data, (torch.randn(50, 2), torch.randn(50))
    rows = data.TensorDataset(*pair)
    for train in pair, rows, data.DataLoader(rows, 8, drop_last=True), data.DataLoader(rows, sampler=[1, 2]):
        client = lf.TorchClient(torch.nn.Linear(2, 1), train, epochs=2)
        assert client.num_examples == client.fit(client.get_parameters(), {})[1]
    assert lf.TorchClient(torch.nn.Linear(2, 1), [pair]).num_examples is None
