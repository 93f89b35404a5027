"""A broken release fails *convergence* while its update stays paused, and does not prolong the run."""

from typing import Any

import pytest

import swarmsim

Keys = dict[str, Any]
CRASH = {"run": "1s", "exit": 1}
RELEASE = {"at": "5s", "name": "first", "update": "web", "image": "web:2", "x-sim": CRASH}
SECOND_RELEASE = {"at": "40s", "name": "second", "update": "web", "image": "web:3", "x-sim": CRASH}
PAUSED = {"service": "web", "update": "paused"}
HOUR = 3_600_000_000


def run(*timeline: Keys, deploy: Keys | None = None, web: Keys | None = None, **keys: Any) -> swarmsim.Result:
    services = {"web": {"image": "web:1", "deploy": deploy or {"replicas": 4}, **(web or {})}, "db": {"image": "db:1"}}
    return swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, services=services, timeline=list(timeline), **keys))


def fails_convergence(result: swarmsim.Result) -> bool:
    return any(verdict.name == "convergence" and verdict.state == "FAIL" for verdict in result.verdicts)


@pytest.mark.parametrize("deploy", [{"replicas": 4}, {"replicas": 1}, {"mode": "global"}])
@pytest.mark.parametrize("code", [0, 1])
def test_a_release_that_crashes_fails(deploy: Keys, code: int) -> None:
    result = run(RELEASE | {"x-sim": {"run": "1s", "exit": code}}, deploy=deploy)

    assert fails_convergence(result)
    assert result.outcome.name in ("LIMITATION", "UNSATISFIABLE")


@pytest.mark.parametrize("duration", range(20, 27))
def test_a_broken_release_fails_at_any_point_of_its_crash_loop(duration: int) -> None:
    assert fails_convergence(run(RELEASE, deploy={"replicas": 1}, duration=f"{duration}s"))


def test_a_rollback_to_a_version_that_crashes_too_fails_unless_its_pause_is_expected() -> None:
    timeline = RELEASE, SECOND_RELEASE | {"deploy": {"update_config": {"failure_action": "rollback"}}}

    assert fails_convergence(run(*timeline))
    assert run(*timeline, expect=[PAUSED | {"update": "rollback_paused"}]).passed


@pytest.mark.parametrize(
    "expect",
    [
        PAUSED,
        PAUSED | {"at": "end"},
        PAUSED | {"within": "20s", "after": "first"},
        PAUSED | {"reached_within": "20s", "after": "first"},
        {"convergence": "waived"},
        {"convergence": "waived", "services": ["web"]},
    ],
)
def test_a_broken_release_passes_if_it_is_expected_or_waived(expect: Keys) -> None:
    assert run(RELEASE, expect=[expect]).passed


@pytest.mark.parametrize(
    "expect",
    [
        PAUSED | {"within": "20s", "after": "first"},
        PAUSED | {"at": "30s"},
        PAUSED | {"from": "30s", "until": "35s"},
        PAUSED | {"service": "db"},
        {"service": "web", "update": "updating", "reached_within": "5s", "after": "second"},
        {"convergence": "waived", "services": ["db"]},
    ],
)
def test_an_expectation_of_something_else_does_not_excuse_the_last_pause(expect: Keys) -> None:
    result = run(RELEASE, SECOND_RELEASE, expect=[expect])

    kinds = [problem.kind for verdict in result.verdicts if verdict.state == "FAIL" for problem in verdict.violations]
    assert "broken-release" in kinds


def test_the_last_of_two_pauses_can_be_expected() -> None:
    assert run(RELEASE, SECOND_RELEASE, expect=[PAUSED | {"reached_within": "20s", "after": "second"}]).passed


FAILURES = {
    "crash": {"x-sim": CRASH},
    "pull": {"x-sim": {"fail": "pull"}},
    "start": {"x-sim": {"fail": "start"}},
    "health": {"x-sim": {"health": "never"}, "healthcheck": {"test": ["CMD", "check"], "interval": "2s"}},
    "memory": {"x-sim": {"memory": "200M"}, "deploy": {"resources": {"limits": {"memory": "100M"}}}},
}


@pytest.mark.parametrize("failure", FAILURES)
@pytest.mark.parametrize("old", [{}, {"run": "24h"}], ids=["kept running", "ended by itself"])
@pytest.mark.parametrize(
    "deploy",
    [
        {"replicas": 1, "restart_policy": {"max_attempts": 2}},
        {"replicas": 2, "restart_policy": {"condition": "none"}},
        {"replicas": 2, "update_config": {"order": "start-first"}},
    ],
)
def test_a_broken_release_of_any_kind_passes_only_if_its_pause_is_expected(
    failure: str, old: Keys, deploy: Keys
) -> None:
    release = {"at": "5s", "update": "web", "image": "web:2", **FAILURES[failure]}

    assert fails_convergence(run(release, deploy=deploy, web={"x-sim": old}))
    assert run(release, deploy=deploy, web={"x-sim": old}, expect=[PAUSED]).passed


@pytest.mark.parametrize(
    ("failure", "policy", "reason"),
    [("crash", {}, "keeps-exiting"), ("pull", {}, "cannot-start"), ("pull", {"max_attempts": 1}, "restart-policy")],
)
def test_the_outcome_says_how_the_release_fails(failure: str, policy: Keys, reason: str) -> None:
    result = run(RELEASE | FAILURES[failure], deploy={"replicas": 1, "restart_policy": policy})

    assert [f.name for f in result.judgement.findings if f.problem.kind == "broken-release"] == [reason]


def test_an_expected_pause_excuses_a_registry_fault() -> None:
    timeline = {"at": "4s", "registry": "nodes", "is": "unreachable"}, RELEASE | {"x-sim": {}}

    assert fails_convergence(run(*timeline))
    assert run(*timeline, expect=[PAUSED]).passed


@pytest.mark.parametrize("failure", ["crash", "pull"])
def test_an_expected_pause_does_not_excuse_a_lack_of_nodes(failure: str) -> None:
    assert fails_convergence(run(RELEASE | FAILURES[failure], {"at": "30s", "drain": "m1"}, expect=[PAUSED]))


def test_an_expected_pause_does_not_excuse_another_service() -> None:
    other = {"at": "5s", "update": "db", "image": "db:2", **FAILURES["pull"]}

    assert fails_convergence(run(RELEASE, other, expect=[PAUSED]))


def test_a_file_that_expects_both_the_pause_and_a_violation_passes() -> None:
    assert run(RELEASE | FAILURES["start"], expect=[PAUSED, {"violates": "convergence"}]).passed


def test_a_release_that_works_after_the_kill_that_paused_it_passes() -> None:
    result = run(RELEASE | {"x-sim": {}}, {"at": "11s", "kill": "web"}, deploy={"replicas": 1})

    assert result.history.services.by_name["web"].update.now.name == "PAUSED"
    assert result.passed


@pytest.mark.parametrize(
    ("new", "duration", "state"),
    [
        ({"run": "20s", "exit": 1}, "2m", "FAIL"),
        ({"run": "20s", "exit": 1}, "15s", "UNKNOWN"),
        ({"run": "20s", "exit": 0}, "2m", "PASS"),
    ],
)
def test_a_late_crash_counts_although_the_old_version_ended_too(new: Keys, duration: str, state: str) -> None:
    result = run(RELEASE | {"x-sim": new}, deploy={"replicas": 1}, web={"x-sim": {"run": "24h"}}, duration=duration)

    assert next((verdict.state for verdict in result.verdicts if verdict.name == "applications"), "PASS") == state


def test_an_expected_pause_accepts_the_replicas_that_it_leaves_down() -> None:
    deploy = {"replicas": 1, "restart_policy": {"max_attempts": 1}}

    assert run(RELEASE, deploy=deploy, expect=[PAUSED]).passed
    assert not run(RELEASE, deploy=deploy, expect=[PAUSED, {"service": "web", "running": "1.."}]).passed


def test_a_broken_release_that_is_rolled_back_passes() -> None:
    assert run(RELEASE, {"at": "30s", "rollback": "web"}).passed


def test_a_service_that_has_used_up_its_attempts_converges_only_without_a_release() -> None:
    deploy = {"replicas": 1, "restart_policy": {"max_attempts": 1}}

    assert [v.name for v in run(deploy=deploy, web={"x-sim": CRASH}).verdicts if not v.passed] == ["harm"]
    assert fails_convergence(run(RELEASE, deploy=deploy))


def test_a_service_that_has_always_finished_and_been_restarted_passes() -> None:
    result = run({"at": "5s", "update": "web", "image": "web:2"}, web={"x-sim": {"run": "1s"}}, duration="40s")

    assert result.passed


@pytest.mark.parametrize("run_time", ["5d", "1000d"])
@pytest.mark.parametrize("expect", [[], [{"service": "web", "restored_within": "30s"}]])
def test_a_run_does_not_wait_for_the_exit_of_a_replaced_version(run_time: str, expect: list[Keys]) -> None:
    result = run(RELEASE | {"x-sim": {"run": run_time, "exit": 1}}, SECOND_RELEASE, expect=expect)

    assert result.ended_at < HOUR
    assert fails_convergence(result)


def test_a_run_does_not_wait_for_years_while_another_release_crashes() -> None:
    result = run(RELEASE | {"update": "db", "x-sim": {"run": "1000d", "exit": 1}}, SECOND_RELEASE)

    assert result.ended_at < HOUR
    assert fails_convergence(result)


@pytest.mark.parametrize("later", [[], [SECOND_RELEASE, {"at": "60s", "rollback": "web"}]])
def test_a_run_waits_for_the_exit_of_the_current_version(later: list[Keys]) -> None:
    result = run(RELEASE | {"x-sim": {"run": "2h", "exit": 1}}, *later)

    assert result.ended_at > 2 * HOUR
    assert not result.passed
