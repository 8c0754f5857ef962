import pytest
from support.federations import consortium


@pytest.fixture(scope="package")
def founded_on_paper(tmp_path_factory):
    return consortium.on_paper(tmp_path_factory.mktemp("consortium"), (*consortium.NAMES, "coast"))


@pytest.fixture
def sites(founded_on_paper, tmp_path):
    """Five members that have keys, and no chain."""
    return consortium.copied(founded_on_paper, tmp_path)
