"""Fixtures that give a test a cluster of software HSMs."""

from __future__ import annotations

import os
import warnings
from contextlib import contextmanager
from typing import Any, Iterator

import pytest

from .cluster import Cluster, ClusterError, ClusterWarning, start_cluster

__all__ = ["Cluster", "ClusterError", "ClusterWarning", "start_cluster"]

_OPTIONS = {
    "nodes": "the number of HSMs",
    "hsm_type": "the HSM type whose restrictions apply, such as hsm2m.medium",
    "mode": "the cluster mode: FIPS or NON_FIPS",
    "report": "all, to warn also of what only hsm1.medium rejects",
    "setup": "a file of commands that create users and keys, relative to the rootdir",
}

# The values that `hsmd exec` uses if these options are not set.
_DEFAULTS = {"nodes": 2, "report": "current"}


def pytest_addoption(parser: pytest.Parser) -> None:
    for name, meaning in _OPTIONS.items():
        parser.addini(f"cloudhsm_{name}", meaning)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", f"cloudhsm({', '.join(_OPTIONS)}): options for the cloudhsm fixture")


def pytest_runtest_call(item: pytest.Item) -> None:
    """Warns if a test's marker does not describe the cluster that the test gets from cloudhsm_session."""
    fixtures = getattr(item, "fixturenames", ())
    if "cloudhsm_session" not in fixtures or "cloudhsm" in fixtures:
        return
    marked = {name: value for marker in _markers(item) for name, value in marker.kwargs.items()}
    configured = _configured(item.config)
    ignored = [
        f"{name}={value!r}"
        for name, value in marked.items()
        if _comparable(item.config, name, value) != _comparable(item.config, name, configured.get(name))
    ]
    if ignored:
        message = f"cloudhsm_session ignores the marker's {', '.join(ignored)}: use the fixture cloudhsm"
        warnings.warn(message, ClusterWarning, stacklevel=1)


@pytest.fixture
def cloudhsm(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new cluster for this test, with its variables in os.environ. The cloudhsm marker sets its options."""
    options = _configured(request.config)
    for marker in _markers(request.node):
        if marker.args:
            raise TypeError("the cloudhsm marker takes only keyword arguments")
        options.update(marker.kwargs)
    with _exported(request.config, options) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def cloudhsm_session(pytestconfig: pytest.Config) -> Iterator[Cluster]:
    """One cluster for all tests of this process, with its variables in os.environ. Keys and faults persist."""
    with _exported(pytestconfig, _configured(pytestconfig)) as cluster:
        yield cluster


def _markers(test: pytest.Item) -> list[pytest.Mark]:
    """Returns a test's cloudhsm markers, so that each overrides those before it. A marker may occur twice."""
    groups: list[list[pytest.Mark]] = []
    for node in test.listchain():
        groups.append(node.own_markers)
        # own_markers mixes the markers of a class with those of its base classes, and those of a function with those of
        # its parameters. So the more specific markers are applied again.
        if isinstance(node, pytest.Class):
            for cls in reversed(node.obj.__mro__):
                declared = vars(cls).get("pytestmark", [])
                groups.append(declared if isinstance(declared, list) else [declared])
        elif hasattr(node, "callspec"):
            groups.append(node.callspec.marks)
    # Within a group the first marker wins, which is the inner one of two decorators.
    return [marker for group in groups for marker in reversed(group) if marker.name == "cloudhsm"]


def _comparable(config: pytest.Config, name: str, value: object) -> str:
    """Returns a text that is equal for two spellings of an option's value, such as 3 and "3"."""
    if name == "mode":
        # hsm1.medium has only FIPS mode, which need not be named. `hsmd exec` takes a mode in any case.
        default = "FIPS" if config.getini("cloudhsm_hsm_type") == "hsm1.medium" else None
        return str(value or default).upper()
    if value is None:
        return str(_DEFAULTS.get(name))
    return str(config.rootpath / str(value)) if name == "setup" else str(value)


def _configured(config: pytest.Config) -> dict[str, Any]:
    return {name: config.getini(f"cloudhsm_{name}") or None for name in _OPTIONS}


@contextmanager
def _exported(config: pytest.Config, options: dict[str, Any]) -> Iterator[Cluster]:
    if options["setup"] is not None:
        options["setup"] = config.rootpath / options["setup"]
    with start_cluster(**options) as cluster, pytest.MonkeyPatch.context() as patch:
        for name, value in cluster.env.items():
            patch.setenv(name, value)
        patch.setenv("PATH", str(cluster.programs), prepend=os.pathsep)
        yield cluster
