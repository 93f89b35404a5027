"""A command is judged by comparing the state that it leaves with that of its run without faults."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

import swarmsim
from swarmsim.tools.explore.script_search import cause_of
from swarmsim.tools.scripts.swarm_state import Fact, State, differences, find_patterns
from swarmsim.tools.scripts.testing import ServedSwarm
from swarmsim.tools.serve import processes
from tests.tools.scripts.runs import CRASHING, UPDATE, keys, printed_command, sh
from tests.tools.serve.clients import needs_cli

pytestmark = pytest.mark.skipif(not processes.AVAILABLE, reason="needs /proc")
#: The command's manager is away at its second write, which comes after `sleep 60`.
AWAY = {"at": "steady + 50s", "crash": "m1", "how": "process", "for": "30s"}
SECRET = "echo $RANDOM | docker secret create"


def losing(write: str, effect: str = "lose_request", number: int = 1, **command: Any) -> dict[str, Any]:
    return keys(command={"fault": {"write": write, "effect": effect, "number": number}, **command})


def secrets(*names: str) -> frozenset[Fact]:
    return frozenset(Fact("secret", name) for name in names)


def compare(initial: list[str], first: list[str], second: list[str], actual: list[str]) -> list[str]:
    """Return the differences for a command that leaves the secrets `first` and `second` in its runs without faults."""
    patterns = find_patterns(secrets(*first), secrets(*second))
    state, goal = (State(secrets(*initial), secrets(*names)) for names in (actual, first))
    return [text for _, text in differences(state, goal, patterns)]


@given(st.lists(st.uuids() | st.integers(0, 10**12) | st.datetimes(), min_size=4, max_size=4, unique_by=str))
def test_a_new_name_may_contain_any_time_or_id_but_the_old_name_is_not_new(parts: list[object]) -> None:
    old, *names = (f"key_{str(part).replace('-', '').replace(' ', '').replace(':', '')}_a" for part in parts)

    assert not compare([old], [names[0]], [names[1]], [names[2]])
    assert len(compare([old], [names[0]], [names[1]], [old])) == 2
    assert len(compare([old], [names[0]], [names[1]], names[1:])) == 1


@pytest.mark.parametrize(
    "names",
    [
        ("at-00:00:03Z", "at-01:01:03Z", "at-00:00:41Z"),
        ("1735689602.100000000", "1770166863.100000000", "1735689650.235000000"),
        ("MTIzNDUK==", "NDU2NzgK==", "OTk5OTk5"),
    ],
)
def test_an_ending_that_two_times_or_ids_share_by_chance_is_not_required(names: tuple[str, str, str]) -> None:
    assert not compare([], *([name] for name in names))


def test_a_name_that_is_the_same_in_both_runs_must_match_exactly() -> None:
    assert compare([], ["v2", "17"], ["v2", "23"], ["v1", "99"]) == [
        "secret * exists; without faults it does not",
        "secret v2 is missing; without faults it exists",
    ]


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize(
    ("first", "second", "difference"),
    [
        ("docker service update -d --env-add A=1 web", UPDATE, "has Image shop:1; without faults it has shop:2"),
        ("docker service scale -d web=0", "docker service scale -d web=2", "has Replicas 0; without faults it has 2"),
        (UPDATE, "docker node update --availability drain w1", "node w1 has Availability active"),
        ("docker service create -d --name new shop:2", "docker service rm web", "service web exists"),
        (UPDATE, "docker service update -d --force web", "service web is not restarted"),
        (UPDATE, "docker service update -d --env-add PASSWORD=hunter2 web", "lacks Env PASSWORD=…,"),
        (f"{UPDATE}; docker network create -d overlay n", "docker network rm n", "network n exists"),
        (UPDATE, "date | docker config create c_$(date +%F_%H%M%S) -", "config c_* is missing"),
        (f"{UPDATE}; echo a | docker secret create s -", f"docker secret rm s; {SECRET} s -", "has Data with another"),
        (UPDATE, "docker swarm join-token -q --rotate worker", "is not given new keys or tokens"),
        (
            UPDATE,
            "docker service create --mode replicated-job --name j a:1; docker service rm j",
            "j is never created",
        ),
    ],
)
def test_exit_code_0_is_wrong_after_a_lost_request_and_another_code_is_true(
    first: str, second: str, difference: str
) -> None:
    ignoring = sh(f"{first}; sleep 60; {second}; sleep 90", keys(AWAY), "bash")
    reporting = sh(f"set -e; {first}; sleep 55; {second}", keys(AWAY), "bash")

    assert cause_of(ignoring) == "false-success/not-deployed", ignoring
    assert difference in ignoring.verdict.seen, ignoring
    cause = "own-damage/service" if "Replicas 0" in difference else ""
    assert (reporting.returncode, cause_of(reporting), reporting.passed) == (1, cause, not cause), reporting
    assert "hunter2" not in ignoring.verdict.seen


@pytest.mark.slow
@needs_cli
def test_a_retry_passes_although_its_names_and_labels_contain_other_times_and_ids() -> None:
    script = f"""{UPDATE}; sleep 60
    until name=key_$(date +%s)_$RANDOM; {SECRET} $name -; do sleep 7; done
    docker service update -d --secret-add $name --label-add "at=$(date)" --env-add ID=$(mktemp -u) --force web
    sleep 90"""

    assert (done := sh(script, keys(AWAY), "bash")).passed, done


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize(
    ("script", "scenario", "cause"),
    [
        (f"{UPDATE} && sleep 60", losing("update service web", "lose_answer"), "false-failure"),
        (f"{UPDATE} && sleep 60", losing("update service web"), ""),
        ("docker node ls; sleep 60; docker node ls", keys(AWAY), ""),
        (f"until {UPDATE} --force; do sleep 1; done; sleep 60", losing("update service web", "lose_answer"), ""),
        (f"{UPDATE}; sleep 60", losing("update service web", "fail_rollout"), "false-success/incomplete"),
        (f"{UPDATE} --force; sleep 60; {UPDATE} --force; sleep 60", losing("update service web", "fail_rollout"), ""),
        (f"{UPDATE}; sleep 60; exit 1", keys({**AWAY, "at": "steady + 20s"}), "false-failure"),
        (
            "for a in drain active; do docker node update --availability $a w1 || exit; done",
            losing("update node *"),
            "",
        ),
        (f"{UPDATE}; sleep 60; exit 1", losing("update service web", "lose_answer", images=CRASHING), ""),
        (
            f"{UPDATE} || exit 0; sleep 60; exit 1",
            losing("update service web", images=CRASHING),
            "false-success/not-deployed",
        ),
    ],
)
def test_a_failure_is_wrong_only_if_the_whole_goal_is_reached(script: str, scenario: Any, cause: str) -> None:
    done = sh(script, scenario)

    assert (cause_of(done), done.passed) == (cause, not cause), done


@pytest.mark.slow
@needs_cli
def test_a_reported_failure_that_leaves_a_node_drained_fails() -> None:
    script = "for a in drain active; do docker node update --availability $a w1 || exit; done"

    done = sh(script, losing("update node w1", number=2))

    assert [problem.signature for problem in done.verdict.violations] == ["own-damage/node"], done


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize("retries", [False, True])
@pytest.mark.parametrize(
    ("write", "stop", "resume"),
    [
        ("update node w1", "node update --availability drain w1", "node update --availability active w1"),
        ("update service web", "service scale -d web=0", "service update -d --replicas 2 --image web:2 web"),
    ],
)
def test_a_temporary_stop_must_not_be_skipped(write: str, stop: str, resume: str, retries: bool) -> None:
    script = f"docker {stop} || {f'docker {stop}' if retries else 'true'}; sleep 20; docker {resume}; sleep 60"

    done = sh(f"{script}; {script}", losing(write))

    assert (done.passed, "at a step" in done.verdict.seen) == (retries, not retries), done


@pytest.mark.slow
@needs_cli
def test_a_lost_write_that_leaves_no_trace_passes_with_a_warning() -> None:
    script = "for a in pause drain active; do docker node update --availability $a w1; done"

    done = sh(script, losing("update node w1"))

    assert done.passed is True, done
    assert "did not repeat the lost request" in "".join(done.notes), done


@pytest.mark.slow
@needs_cli
def test_a_fault_on_a_write_that_is_never_sent_is_unknown() -> None:
    assert sh(f"{UPDATE}; sleep 60", losing("remove service web")).verdict.state == "UNKNOWN"


@pytest.mark.slow
@needs_cli
def test_a_step_that_a_fault_stops_is_not_blamed_on_the_command() -> None:
    step = {"at": "crash + 1s", "label": "w1", "labels": {"a": "b"}}

    assert (done := sh(f"{UPDATE}; sleep 60", keys(AWAY, step))).verdict.passed, done


@pytest.mark.slow
@needs_cli
def test_a_scenario_that_an_earlier_release_saved_is_judged_by_the_state() -> None:
    saved = keys(AWAY, command={"changes": {"web": 1}, "drains": []})

    assert (
        cause_of(sh(f"{UPDATE}; sleep 60; docker service scale -d web=3; sleep 60", saved))
        == "false-success/not-deployed"
    )


@pytest.mark.slow
@needs_cli
def test_the_fixture_says_that_it_cannot_compare_a_run_with_faults() -> None:
    with ServedSwarm(swarmsim.Scenario(**keys())) as swarm:
        swarm.step("30s")
        swarm.inject("kill", "web.1")
        succeeded = swarm.run(["sh", "-c", f"{UPDATE}; sleep 60"])
        failed = swarm.run(["sh", "-c", f"{UPDATE} --force; sleep 60; exit 1"])

    assert succeeded.passed is True
    assert "not compared" in "".join(succeeded.notes)
    assert failed.verdict.state == "UNKNOWN"


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize(("run_time", "state"), [("50s", "FAIL"), ("5m", "PASS")])
def test_a_crash_counts_until_a_minute_after_the_exit(run_time: str, state: str) -> None:
    done = sh(f"{UPDATE}; sleep 20", keys(command={"images": {"shop:2": {"run": run_time, "exit": 1}}}))

    assert done.verdict.state == state, done


@pytest.mark.slow
@needs_cli
def test_the_fixtures_report_shows_the_verdict_on_its_last_command() -> None:
    with ServedSwarm(swarmsim.Scenario(**keys())) as swarm:
        swarm.run(UPDATE)

        assert f"FAIL     `{UPDATE}` exited with code 0 before" in swarm.report("failed.yaml")


@pytest.mark.slow
@needs_cli
def test_serve_repeats_a_failure_that_run_would_accept(cli: Any) -> None:
    script = "docker service update -d --image shop:2 shop_web; sleep 55; docker node update --label-add a=b w1"

    _, output = cli(f"serve shop.yml --crash m1@50s+30s -- sh -c '{script}'")

    assert cli(printed_command(output))[0] == 1


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize("kind", ["config", "secret"])
def test_the_text_around_a_time_in_a_file_is_compared_and_not_shown(kind: str) -> None:
    create = f'printf \'# %s\\n%s\\n\' "$(date)" "$hosts" | docker {kind} create c -'
    read = "hosts=$(docker node ls --format 'host-{{.Hostname}}')"

    unchecked = sh(f"sleep 60; {read}; sleep 60; {create}", keys(AWAY))
    checked = sh(f"sleep 60; until {read}; do sleep 7; done; sleep 60; {create}", keys(AWAY))

    assert unchecked.verdict.seen.endswith(f"{kind} c has Data with another value than without faults"), unchecked
    assert checked.passed, checked
