"""The agreed sizes of a fit by descent: who has them, and what becomes of a member with more cases."""

from dataclasses import replace

import pytest
from support.histories.second_verifier import second_verifier
from support.risk.risk_sites import cohorts, sites

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.versions import RULES
from ledgerfed.tasks.risk.model.secure.noise import noise_terms
from ledgerfed.tasks.risk.simulation.federation import RiskFederation
from ledgerfed.tasks.risk.simulation.sums import Hidden
from ledgerfed.tasks.risk.sizes import size_for


@pytest.fixture(scope="module")
def clinics():
    basis, members = cohorts(*sites(4, 400), nonlinear=False)
    return basis, dict(zip("abcd", members, strict=True))


def fitted(clinics, sizes):
    config = replace(Hidden().configuration(*clinics), sizes=sizes)
    return RiskFederation.train(*clinics, {}, lambda _: None, secure=config).rounds


def test_a_size_is_the_power_of_two_that_holds_half_as_many_cases_again():
    assert [size_for(cases) for cases in (0, 1, 2, 3, 341, 342)] == [2, 2, 4, 8, 512, 1024]


def test_only_a_descent_from_rules_10_on_has_sizes(clinics):
    config = Hidden().configuration(*clinics)
    assert (config.rules, config.sizes) == (RULES.version, (1024,) * 4)
    assert FederationConfig.from_bytes(config.to_bytes()) == config
    basis, members = clinics
    for other in (Hidden(one_pass=True), Hidden(noise_terms(8.0, None))):
        assert "sizes" not in other.configuration(replace(basis, site_intercepts=False), members).document()
    with pytest.raises(InvalidValueError, match="fitted by descent under rules 10"):
        replace(config, rules=9)
    with pytest.raises(second_verifier().BROKEN, match="a descent under rules 10"):
        second_verifier().check_sizes([config.document() | {"rules": 9}])


def test_an_epoch_changes_sizes_but_cannot_drop_them_all(clinics):
    config = Hidden().configuration(*clinics)
    changed, unbounded = replace(config, sizes=(2048, 0, 8)), replace(config, sizes=())
    config.require_successor(changed)
    assert [changed.most_cases(index) for index in range(4)] == [2048, 3, 8, 3]
    with pytest.raises(InvalidValueError, match="no claim of cases would be bounded"):
        config.require_successor(unbounded)
    with pytest.raises(second_verifier().BROKEN, match="drops all agreed sizes"):
        second_verifier().check_sizes([config.document(), unbounded.document()])


def test_sizes_that_hold_all_cases_leave_the_model_as_it_is(clinics):
    assert fitted(clinics, (400,) * 4).model == fitted(clinics, ()).model


def test_members_beyond_their_sizes_stay_in_the_fit_with_the_weight_of_their_sizes(clinics):
    whole, bounded = fitted(clinics, ()).fit, fitted(clinics, (100,) * 4).fit
    assert (whole.cases, bounded.cases) == (1600, 400)
    assert bounded.events == pytest.approx(whole.events / 4, abs=2)
    assert bounded.information == pytest.approx(whole.information / 4, rel=0.15)
