"""Tests of the pytest plugin itself; pytest.rs runs them."""

from pathlib import Path

import pytest

from pytest_cloudhsm import Cluster, ClusterError, ClusterWarning, start_cluster

pytest_plugins = ["pytester"]


def test_a_cluster_is_deleted_even_if_the_test_fails() -> None:
    with pytest.raises(KeyError), start_cluster() as cluster:
        directory = Path(cluster.env["CLOUDHSM_CLUSTER_DIR"])
        assert directory.exists()
        raise KeyError
    assert not directory.exists()


def test_a_failed_start_is_explained() -> None:
    with pytest.raises(ClusterError, match="hsm9"), start_cluster(hsm_type="hsm9"):
        pass


def test_a_wrong_fault_is_explained(cloudhsm: Cluster) -> None:
    with pytest.raises(ClusterError, match="there is no server 2"):
        cloudhsm.fault("server 2 is down")


def test_what_aws_would_reject_is_a_warning() -> None:
    generate = "singlecmd loginHSM -u CU -s app -p password1 genSymKey -l k -t 21 -s 24".split()
    with pytest.warns(ClusterWarning, match="3DES"), start_cluster() as cluster:
        cluster.run("key_mgmt_util", cluster.console_config, *generate)


def test_markers_override_the_configuration_and_variables_are_restored(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\ncloudhsm_nodes = 1\ncloudhsm_setup = users.txt\nfilterwarnings = error")
    pytester.maketxtfile(users="createUser CU bob crypto123\n")
    pytester.makepyfile("""
        import os, pytest

        def servers(cluster):
            return cluster.run("cloudhsm_mgmt_util", cluster.console_config, input="quit").count("Connected to server")

        def test_session(cloudhsm_session):
            assert (servers(cloudhsm_session), os.environ["CLOUDHSM_PIN"]) == (1, "bob:crypto123")

        @pytest.mark.cloudhsm(nodes=3, setup=None)
        def test_marked(cloudhsm):
            assert (servers(cloudhsm), os.environ["CLOUDHSM_PIN"]) == (3, "app:password1")

        def test_restored(cloudhsm_session):
            assert os.environ["CLOUDHSM_CONFIG_FILENAME"] == cloudhsm_session.env["CLOUDHSM_CONFIG_FILENAME"]
    """)
    pytester.runpytest_subprocess("-p", "pytest_cloudhsm").assert_outcomes(passed=3)


def test_the_most_specific_marker_wins(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import pytest

        winner = pytest.mark.cloudhsm(nodes=1)
        pytestmark = loser = pytest.mark.cloudhsm(nodes=3)

        def check(cluster):
            output = cluster.run("cloudhsm_mgmt_util", cluster.console_config, input="quit")
            assert output.count("Connected to server") == 1

        class Base:
            pytestmark = loser

            def test_inherited(self, cloudhsm):
                check(cloudhsm)

        @loser
        @winner
        class TestSubclass(Base):
            pass

        @loser
        @pytest.mark.parametrize("unused", [pytest.param(0, marks=winner)])
        def test_parameter(cloudhsm, unused):
            check(cloudhsm)

        @loser
        @winner
        def test_inner_decorator(cloudhsm):
            check(cloudhsm)
    """)
    pytester.runpytest_subprocess("-p", "pytest_cloudhsm").assert_outcomes(passed=3)


def test_a_marker_that_the_session_cluster_does_not_meet_is_a_warning(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\ncloudhsm_hsm_type = hsm2m.medium\ncloudhsm_mode = NON_FIPS")
    pytester.makepyfile("""
        import pytest

        @pytest.mark.cloudhsm(hsm_type="hsm2m.medium", mode="FIPS")
        def test_differs(cloudhsm_session):
            pass

        @pytest.mark.cloudhsm(nodes=2, mode="NON_FIPS")
        def test_agrees(cloudhsm_session):
            pass

        @pytest.mark.cloudhsm(nodes=1)
        def test_has_both(cloudhsm, cloudhsm_session):
            pass
    """)
    result = pytester.runpytest_subprocess("-p", "pytest_cloudhsm")
    result.assert_outcomes(passed=3, warnings=1)
    result.stdout.fnmatch_lines(["*::test_differs", "*ignores the marker's mode='FIPS': *"])


def test_the_only_mode_of_hsm1_is_no_warning(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\ncloudhsm_hsm_type = hsm1.medium")
    pytester.makepyfile("""
        import pytest

        @pytest.mark.cloudhsm(mode="FIPS")
        def test_agrees(cloudhsm_session):
            pass

        @pytest.mark.cloudhsm(hsm_type="hsm1.medium", mode="fips")
        def test_agrees_in_lower_case(cloudhsm_session):
            pass

        @pytest.mark.cloudhsm(mode="NON_FIPS")
        def test_differs(cloudhsm_session):
            pass
    """)
    pytester.runpytest_subprocess("-p", "pytest_cloudhsm").assert_outcomes(passed=3, warnings=1)
