"""Tests the failure case `fail-tasks`, and baselines that are older than a failure case."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from swarmsim.scenario.stack_file import load_stack_file
from swarmsim.scenario.survival.failure_cases import default_cases
from tests.advice.survive.conftest import STATELESS, Survive, on, write_stack

NODES = "--managers 1 --workers 2"
BROKEN = f"{NODES} --failure fail-tasks:w2"
GIVES_UP = ("restart-policy", "mail")


def mail(*constraints: str, deploy: dict[str, Any] | None = None, **policy: Any) -> dict[str, Any]:
    return {"mail": STATELESS | on(*constraints, restart_policy=policy, **(deploy or {}))}


def test_a_service_that_uses_up_its_attempts_is_an_error_with_a_tested_fix(survive: Survive) -> None:
    out = survive(mail(max_attempts=3), BROKEN)

    assert (out.code, list(out.findings)) == (1, [GIVES_UP])
    assert "mail does not come back if a container dies while w2 cannot start new ones" in out.text
    assert "The failed tasks use up max_attempts: 3." in out.text
    [fix] = out.findings[GIVES_UP]["fixes"]
    assert fix["removes"] is True
    assert fix["written"] is True
    assert "max_attempts" in fix["changes"][0]["change"]


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(
    ("policy", "gives_up"),
    [
        ({"max_attempts": 1}, True),
        ({"max_attempts": 4, "condition": "on-failure", "window": "120s"}, True),
        ({"max_attempts": 3, "delay": "0s"}, True),
        ({"max_attempts": 2, "delay": "45s"}, True),
        pytest.param({"max_attempts": 6, "delay": "80s"}, True, marks=pytest.mark.slow),  # the scheduler forgets
        ({"condition": "none"}, True),
        ({"max_attempts": 6}, False),
        ({"max_attempts": 6, "delay": "0s"}, False),
        ({"max_attempts": 3, "window": "5s"}, False),
        ({}, False),
    ],
    ids=str,
)
def test_the_result_does_not_depend_on_luck(survive: Survive, policy: Any, gives_up: bool) -> None:
    """Five idle nodes are as good a choice for the scheduler as the broken one."""
    out = survive(mail(**policy), "--failure fail-tasks:w2 --seeds 1..3")

    [row] = out.data["failures"]
    assert (row["median"] is None, row["worst"] is None, out.code) == (gives_up, gives_up, int(gives_up))
    assert list(out.findings) == [GIVES_UP] * gives_up


def test_a_long_wait_for_one_service_does_not_use_up_the_attempts_of_another(survive: Survive) -> None:
    fast = STATELESS | on(restart_policy={"max_attempts": 6, "delay": "1s"})

    assert list(survive(mail(max_attempts=3, delay="20s") | {"web": fast}, BROKEN).findings) == [GIVES_UP]


def test_the_default_restart_policy_gets_no_finding(survive: Survive) -> None:
    """On Docker 29.7.2, a single replica was back after five failures and 29.4 s."""
    services = {
        "web": {"ports": ["80:80"], "x-sim": {"needs": "db"}},
        "db": {"image": "postgres:16", "volumes": ["store:/var/lib/postgresql/data"]},
        "pinned": on("node.hostname == w2"),
        "agent": {"deploy": {"mode": "global"}},
    }

    out = survive(services, BROKEN)

    assert list(out.findings) == [("empty-volume", "db")]  # it comes back on another node
    assert 23 < out.impact("fail-tasks:w2", "db")["down"] < 40


def test_a_limit_applies_to_the_five_attempts(survive: Survive) -> None:
    assert [survive(mail(), f"{BROKEN} --within {limit}").code for limit in ("15s", "45s")] == [1, 0]


@pytest.mark.parametrize(
    "services",
    [
        mail("node.hostname == w2", max_attempts=3),
        mail(deploy={"mode": "global"}, max_attempts=3),
        mail(deploy={"replicas": 2}, max_attempts=3),
    ],
    ids=["pinned", "global", "two replicas"],
)
def test_giving_up_fails_also_without_another_node_or_with_another_replica(survive: Survive, services: Any) -> None:
    out = survive(services, BROKEN)

    assert (out.code, list(out.findings)) == (1, [GIVES_UP])
    assert out.findings[GIVES_UP]["fixes"][0]["removes"]


def test_a_cluster_loses_only_one_member(survive: Survive) -> None:
    member = {"image": "ledger:1", "x-sim": {"role": "member"}} | on(restart_policy={"max_attempts": 3})

    out = survive({f"n{n}": member for n in (1, 2, 3)}, BROKEN)

    assert (out.code, list(out.findings)) == (1, [("restart-policy", "n1")])


def test_a_service_that_exits_with_its_database_is_still_judged(survive: Survive) -> None:
    out = survive(
        {"db": {}, "mail": mail(max_attempts=1)["mail"] | {"x-sim": {"needs": "db", "role": "stateless"}}}, BROKEN
    )

    assert (out.code, list(out.findings)) == (1, [GIVES_UP])


def test_run_repeats_the_case(run: Callable[..., str]) -> None:
    text = run(mail(max_attempts=3), BROKEN)

    assert "fail_tasks w2" in text
    assert "max attempts 3 used up" in text


@pytest.mark.parametrize(("policy", "nodes"), [({}, ["w3"]), ({"max_attempts": 3}, ["m1", "w3"])])
def test_another_node_is_tried_only_for_max_attempts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, policy: Any, nodes: list[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    web = on("node.role == worker", restart_policy=policy)
    file = write_stack(mail("node.role == manager", **policy) | {"web": web})

    assert [case.subject for case in default_cases(load_stack_file(file)) if case.prefix == "fail-tasks"] == nodes


# ---- baselines ----------------------------------------------------------------------------------------------

BOTH = f"{BROKEN} --failure gone:w1 --failure oom --baseline known.json"
NOT_COMPARED = "the failure case fail-tasks was not compared"


def write_old_baseline(survive: Survive, services: dict[str, Any], options: str = "") -> None:
    """Write the baseline of a version that did not know `fail-tasks`, and did not list the kinds that it knew."""
    survive(services, f"{NODES} --failure gone:w1 --failure oom --baseline known.json --update-baseline {options}")
    data = json.loads(Path("known.json").read_text())
    del data["failure_kinds"]
    Path("known.json").write_text(json.dumps(data))


@pytest.mark.usefixtures("without_fixes")
def test_an_older_baseline_does_not_fail_for_the_case_until_it_is_updated(survive: Survive) -> None:
    write_old_baseline(survive, mail(max_attempts=3))

    old = survive(mail(max_attempts=3), BOTH)
    survive(mail(max_attempts=3), f"{BOTH} --update-baseline")
    updated = survive(mail(max_attempts=3), BOTH)
    another = survive(mail(max_attempts=3) | {"web": mail(max_attempts=3)["mail"]}, BOTH)

    assert old.code == 0
    assert NOT_COMPARED in old.text
    assert "warning[restart-policy]" in old.text
    assert old.findings[GIVES_UP]["fails"] is False
    assert "baseline" not in old.findings[GIVES_UP]
    assert updated.code == 0
    assert updated.findings[GIVES_UP]["baseline"] == "unchanged"
    assert NOT_COMPARED not in updated.text
    assert (another.code, another.findings["restart-policy", "web"]["baseline"]) == (1, "new")


def test_the_case_does_not_make_a_finding_of_an_older_baseline_worse(survive: Survive) -> None:
    write_old_baseline(survive, mail(), "--within 3s")

    out = survive(mail(), f"{BOTH} --within 3s")

    assert out.impact("fail-tasks:w2", "mail")["down"] > 1.2 * out.impact("oom", "mail")["down"] + 1
    assert out.code == 0
    assert NOT_COMPARED in out.text


def test_a_known_case_still_fails_with_an_older_baseline(survive: Survive) -> None:
    write_old_baseline(survive, mail())

    out = survive(mail(condition="none"), BOTH)

    assert (out.code, out.findings[GIVES_UP]["baseline"]) == (1, "new")
    assert out.findings[GIVES_UP]["failure"] != "fail-tasks:w2"


@pytest.mark.parametrize("failure", ["gone:w2", "fail-tasks:w2"])
def test_a_known_kind_is_compared_on_a_node_that_was_added(survive: Survive, failure: str) -> None:
    survive(mail(), "--managers 1 --workers 1 --failure gone:w1 --baseline known.json --update-baseline")
    policy = {"condition": "none"} if failure == "gone:w2" else {"max_attempts": 3}
    services = {"mail": mail(**policy)["mail"] | {"x-sim": {"role": "stateless", "starts_on": "w2"}}}

    out = survive(services, f"{NODES} --failure {failure} --baseline known.json")

    assert out.code == 1
    assert out.findings[GIVES_UP]["baseline"] == "new"
    assert "not compared" not in out.text


@pytest.mark.parametrize("release", ["0.2.0", "0.3.0"])
def test_the_baseline_of_a_release_does_not_know_the_case(survive: Survive, release: str) -> None:
    Path("known.json").write_text(
        (Path(__file__).parents[1] / f"agreement/testdata/baseline-{release}.json").read_text()
    )

    out = survive(mail(max_attempts=3), f"{BROKEN} --baseline known.json")

    assert out.code == 0
    assert NOT_COMPARED in out.text
