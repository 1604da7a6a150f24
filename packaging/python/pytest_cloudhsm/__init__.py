"""Fixtures that give a test a cluster of software HSMs."""

from __future__ import annotations

import os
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


def pytest_addoption(parser: pytest.Parser) -> None:
    for name, meaning in _OPTIONS.items():
        parser.addini(f"cloudhsm_{name}", meaning)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", f"cloudhsm({', '.join(_OPTIONS)}): options for the cloudhsm fixture")


@pytest.fixture
def cloudhsm(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new cluster for this test, with its variables in os.environ. The cloudhsm marker sets its options."""
    options = _configured(request.config)
    for marker in reversed(list(request.node.iter_markers("cloudhsm"))):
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
