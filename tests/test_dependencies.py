"""pyproject.toml allows no installation in which an import fails, and the locks hold what they promise."""

import re
import sys

import pytest
from lowest_imports import ROOT, declared, imported, modules_of, used
from packaging.utils import canonicalize_name
from packaging.version import Version

SERVERS_EXTRAS = ("dicom", "noise", "parquet", "postgresql", "recordings", "statistics", "time-stamps")


@pytest.fixture(scope="module")
def names() -> set[str]:
    return imported()


def locked(name: str) -> dict[str, set[str]]:
    versions = {}
    text = (ROOT / f"requirements/{name}.txt").read_text()
    for package, version in re.findall(r"^([\w.-]+)==(\S+)", text, re.MULTILINE):
        versions.setdefault(package, set()).add(version)
    return versions


def test_each_module_was_seen_in_the_oldest_version_that_is_allowed(names) -> None:
    _, *lines = (ROOT / "requirements/lowest-imports.txt").read_text().splitlines()
    seen = dict(map(str.split, lines))
    for requirement, module in used(names):
        (floor,) = (one.version for one in requirement.specifier if one.operator in (">=", "=="))
        assert module in seen, f"does {requirement.name} {floor} have {module}? Run `make lowest-imports`"
        assert Version(seen[module]) <= Version(floor), (
            f"{module} was seen from {seen[module]} on: {requirement}"
        )


def test_nothing_is_imported_that_only_the_tests_install(names) -> None:
    wanted = [*declared(), *(one for extra in (*SERVERS_EXTRAS, "compare") for one in declared(extra))]
    known = {module.partition(".")[0] for one in wanted for module in modules_of(one.name)}
    known |= {
        "ledgerfed",
        "ledgerfed_api",
        "chain_devnet",
        "experiments",
        "benchmarks",
        "_typeshed",
        *sys.stdlib_module_names,
    }
    known |= {"torch", "mlflow"}  # extras that the tests lack
    known |= {"flwr"}  # only a worker imports it, under the interpreter of the member's app
    known |= {"polars"}  # a library whose frames a caller may bring
    assert {name.partition(".")[0] for name in names} - known == set()


@pytest.mark.parametrize(
    ("lock", "extras"),
    [("demo", ()), ("extras", SERVERS_EXTRAS), ("torch", (*SERVERS_EXTRAS, "torch", "timm", "mlflow"))],
)
def test_a_servers_lock_has_its_extras_in_the_versions_that_are_tested(lock, extras) -> None:
    versions, tested = locked(lock), locked("test")
    for one in (*declared(), *(one for extra in extras for one in declared(extra))):
        assert all(version in one.specifier for version in versions[canonicalize_name(one.name)])
    assert {name for name in versions.keys() & tested.keys() if versions[name] != tested[name]} == set()
