"""A finding claims what its basis covers, says what the runs showed, and does not depend on unrelated services."""

import random
from typing import Any

import pytest

from swarmsim.advice.findings.finding import Basis
from swarmsim.advice.survive.trial import ServiceProblem
from swarmsim.api.findings import Cause
from swarmsim.scenario.workload.data_risks import DataRisk, RiskKind
from swarmsim.scenario.workload.storage import Worth
from tests.advice.survive.conftest import SurveyOutput, Survive, on
from tests.support import nightly

pytestmark = pytest.mark.usefixtures("without_fixes")

ONE_NODE = "--managers 1 --workers 0"


def problem(cause: Cause, weight: tuple[int, ...] = (), kind: RiskKind | None = None, **keys: Any) -> ServiceProblem:
    risk = DataRisk(kind, "", "", Worth.IMPORTANT) if kind else None
    return ServiceProblem(cause, "db", "", weight, risk=risk, **keys)


@pytest.mark.parametrize(
    ("found", "basis"),
    [
        (problem(Cause.STOP_FIRST, (1,)), Basis.SIMULATED),
        (problem(Cause.NO_ROLLBACK, (1,), doubt="It may be deliberate."), Basis.SIMULATED),
        (problem(Cause.TWO_WRITERS, (1,)), Basis.SIMULATED),
        (problem(Cause.TWO_WRITERS, subject="slow-stop"), Basis.DOCKER),
        (problem(Cause.NOT_SPREAD), Basis.DOCKER),
        (problem(Cause.EMPTY_VOLUME, (1,), RiskKind.ANY_NODE), Basis.DOCKER),
        (problem(Cause.EMPTY_VOLUME, (1,), RiskKind.ANONYMOUS), Basis.DOCKER),
        (problem(Cause.EMPTY_VOLUME, (1,), RiskKind.NO_VOLUME), Basis.CATALOGUE),
        (problem(Cause.EMPTY_VOLUME, (1,), RiskKind.NO_VOLUME, doubt="It may not matter."), Basis.NOT_KNOWN),
        (problem(Cause.NO_ROUTE), Basis.CATALOGUE),
        (problem(Cause.NO_START, subject="major-version"), Basis.CATALOGUE),
    ],
)
def test_the_basis_is_what_the_sentence_rests_on(found: ServiceProblem, basis: Basis) -> None:
    assert found.basis is basis


@pytest.mark.parametrize(("action", "causes"), [("rollback", ["rolled-back"]), ("continue", [])])
def test_an_image_that_works_but_is_rolled_back_is_a_finding(survive: Survive, action: str, causes: list[str]) -> None:
    deploy = {"restart_policy": {"condition": "none"}, "update_config": {"failure_action": action}}

    out = survive({"migrate": {"x-sim": {"run": "2s"}, "deploy": deploy}}, f"{ONE_NODE} --failure update")

    assert (out.code, [cause for cause, _ in out.findings]) == (len(causes), causes)
    assert all(finding["basis"] == "simulated" for finding in out.findings.values())


@pytest.mark.parametrize(("keys", "adds_up"), [({}, True), ({"window": "2m"}, False)])
def test_attempts_are_said_to_add_up_without_a_window(survive: Survive, keys: dict[str, str], adds_up: bool) -> None:
    web = {"deploy": {"restart_policy": {"max_attempts": 3, **keys}}}

    out = survive({"web": web}, f"{ONE_NODE} --failure fail-tasks")

    assert ("restart-policy", "web") in out.findings
    assert ("so 4 crashes end a replica" in out.text) == adds_up
    assert "fail-tasks: if a container dies" in out.text


@pytest.mark.parametrize(("options", "passes"), [("", True), ("--fail-on all", False)])
def test_a_pass_explains_a_lasting_outage_in_its_table(survive: Survive, options: str, passes: bool) -> None:
    out = survive({"web": {}}, f"{ONE_NODE} --failure missing-image {options}")

    assert "down forever" in out.text
    assert (out.code == 0, "but pass if" in out.text) == (passes, passes)


# ---- unrelated services -------------------------------------------------------------------------------------

HOST_PORT = {"ports": [{"target": 443, "published": 443, "mode": "host"}]}
#: No service here needs another, or competes with it for a port or a volume.
UNRELATED: dict[str, dict[str, Any]] = {
    "web": {"ports": ["80:80"], "deploy": {"replicas": 2}},
    "db": {"image": "postgres:16", "volumes": ["store:/var/lib/postgresql/data"]},
    "edge": HOST_PORT | on("node.role == manager", update_config={"order": "start-first"}),
    "api": {"ports": ["81:81"], "deploy": {"restart_policy": {"max_attempts": 3}}},
    "once": {"ports": ["82:82"], "deploy": {"restart_policy": {"condition": "none"}}},
    "worker": {"deploy": {"restart_policy": {"condition": "on-failure"}}},
    "agent": {"deploy": {"mode": "global"}},
    "files": {"volumes": ["nfs:/data"], "x-sim": {"listen": "40s"}},
    "mail": {"ports": [{"target": 25, "published": 25, "mode": "host"}]},
}


def verdicts(out: SurveyOutput, service: str) -> set[str]:
    """Return the causes for which the service fails the command."""
    return {cause for (cause, name), finding in out.findings.items() if name == service and finding["fails"]}


@pytest.mark.parametrize(("constraints", "causes"), [((), {"no-manager"}), (("node.role == worker",), set())])
def test_a_service_that_may_run_on_the_only_manager_is_at_risk_wherever_it_runs(
    survive: Survive, constraints: tuple[str, ...], causes: set[str]
) -> None:
    out = survive({name: on(*constraints) for name in "abc"}, "--managers 1 --workers 2 --failure gone:m1")

    assert [verdicts(out, name) for name in "abc"] == [causes] * 3


@pytest.mark.parametrize("seed", nightly.first(1, [1, 2]))
def test_an_unrelated_service_changes_no_verdict_on_the_others(survive: Survive, seed: int) -> None:
    *names, added = random.Random(seed).sample(list(UNRELATED), 4)
    stack = {name: UNRELATED[name] for name in names}
    options = f"--managers 1 --workers 2 --seeds {seed}"

    before, after = survive(stack, options), survive({added: UNRELATED[added], **stack}, options)

    assert [verdicts(after, name) for name in names] == [verdicts(before, name) for name in names]


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(
    ("failures", "shown"),
    [
        ("clean-exit", "clean-exit"),
        ("unhealthy", "unhealthy"),
        ("unhealthy --failure oom", "unhealthy"),
        ("clean-exit --failure oom", "clean-exit"),
    ],
)
def test_the_table_shows_a_lasting_outage_before_one_that_ends(survive: Survive, failures: str, shown: str) -> None:
    web = {"image": "nginx", "deploy": {"restart_policy": {"condition": "on-failure"}}}

    out = survive({"web": web, "other": {"image": "nginx"}}, f"--managers 1 --workers 0 --failure {failures} --all")

    [row] = [line for line in out.lines if line.startswith("web ×1")]
    assert row.endswith(f"down forever ({shown})")


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize("failures", ["unhealthy --failure oom", "oom --failure unhealthy"])
def test_of_two_lasting_outages_the_table_shows_the_one_that_few_stacks_have(survive: Survive, failures: str) -> None:
    web = {"image": "nginx", "ports": ["80:80"], "deploy": {"restart_policy": {"condition": "none"}}}

    out = survive({"web": web}, f"--managers 1 --workers 0 --failure {failures}")

    [row] = [line for line in out.lines if line.startswith("web ×1")]
    assert row.endswith("down forever (oom)")
