"""Each sentence and row of a report is true as it stands, in scenarios with a repair, a client or two faults."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.missing import outage_phases
from swarmsim.analysis.report.failures import failures_to_print, find_failures
from swarmsim.analysis.report.page import full_lines, report_lines
from swarmsim.cli.app import main
from swarmsim.errors import ScenarioError
from swarmsim.trace.events import VoteRefused

Data = dict[str, Any]

SMALL = {"managers": 1, "workers": 2}
RESTORED = {"service": "web", "restored_within": "10s"}
LEADER_BACK = {"leader": "any", "restored_within": "30s"}
NO_LOSS = {"service": "web", "lost": 0}
ON_WORKERS = {"placement": {"constraints": ["node.role == worker"]}}
ON_W1 = {"placement": {"constraints": ["node.hostname == w1"]}}


def run(timeline: list[Data], *expect: Data, web: Data | None = None, **keys: Any) -> swarmsim.Result:
    services = {"web": {"image": "web:1", "deploy": {"replicas": 6}} | (web or {})}
    data = {"cluster": {"managers": 3, "workers": 3}, "services": services} | keys
    return swarmsim.run(swarmsim.Scenario(**data, timeline=timeline, expect=list(expect)))


def report(result: swarmsim.Result) -> str:
    return " ".join(" ".join(line.text for line in report_lines(result)).split())


def cause(result: swarmsim.Result) -> Any:
    return result.find_causes()[find_failures(result)[0].verdict.name]


def sentences(result: swarmsim.Result) -> str:
    return " ".join(find_failures(result)[0].explanation.sentences)


def parts(result: swarmsim.Result) -> list[tuple[str, int]]:
    return [(p.phrase, round(p.length / 1e6)) for p in outage_phases(result.history, *result.history.worst_outage)]


# ---- the tested cause ----
def test_a_removal_that_helps_with_two_of_three_seeds_is_a_cause() -> None:
    found = cause(
        run([{"at": "20s", "crash": "m2", "for": "1m"}, {"at": "25s", "crash": "m3", "for": "1m"}], LEADER_BACK)
    )

    assert found.passes_without == [["crash 1"], ["crash 2"]]
    assert [removal.fails_with for removal in found.removals] == [(3,), (3,)]


def test_a_removal_that_helps_only_with_the_own_seed_is_luck() -> None:
    timeline = [{"at": "10s", "crash": "w1"}, {"at": "1m", "label": "w2", "labels": {"rack": "a"}}]
    result = run(timeline, {"node": "w1", "state": "ready"}, cluster=SMALL)
    runner = result.runner
    # With any other seed, the repetitions keep the crash.
    result.runner = lambda reduced, seed, **options: runner(reduced if seed == 1 else result.scenario, seed, **options)

    found = cause(result)

    assert found.passes_without == []
    assert [removal.entries[0].name for removal in found.lucky] == ["crash"]


def test_a_command_that_prepares_the_failure_is_a_cause() -> None:
    result = run([{"at": "10s", "demote": "m1"}, {"at": "40s", "crash": "m2", "for": "1m"}], LEADER_BACK)

    assert cause(result).passes_without == [["demote"], ["crash"]]


@pytest.mark.parametrize(
    ("harm", "other", "expect"),
    [
        (
            {"update": "web", "image": "web:2", "x-sim": {"run": "1s", "exit": 1}},
            {"when": {"service": "web", "update": "paused"}, "wait": "30s", "rollback": "web"},
            {"service": "web", "running": "5..", "from": "steady"},
        ),
        ({"crash": "w1"}, {"at": "1m", "remove_node": "w1"}, RESTORED),
        ({"crash": "w1", "for": "5s"}, {"when": {"node": "w1", "state": "down"}, "drain": "w1"}, RESTORED),
    ],
    ids=["rollback", "remove_node", "never fires"],
)
def test_an_entry_that_cannot_take_place_without_the_cause_goes_with_it(harm: Data, other: Data, expect: Data) -> None:
    [removal] = cause(run([{"name": "harm", "at": "10s", **harm}, {"name": "other", **other}], expect)).removals

    assert ([entry.name for entry in removal.entries], removal.repairs) == (["harm"], ("other",))


def test_a_passing_seed_is_given_with_the_verdicts_that_still_fail() -> None:
    timeline = [{"at": "10s", "update": "web", "image": "web:2"}, {"at": "1m", "drain": "w1"}]
    expect = {"service": "web", "running": "2..", "from": "steady"}

    found = cause(
        run(timeline, expect, web={"deploy": {"replicas": 3}}, cluster=SMALL | {"images": {"web:2": "missing"}})
    )

    assert (found.passing_seed, found.not_passed) == (2, ("convergence",))


def test_a_client_without_an_end_is_not_blamed_for_a_partition() -> None:
    client = {"at": "10s", "request": "web", "rate": "10/s", "to": "w1"}
    partition = {"at": "30s", "partition": "w1", "peers": "w2", "port": 4789, "for": "2m"}
    web = {"ports": ["80:80"], "deploy": {"replicas": 2} | ON_WORKERS}

    result = run([client, partition], NO_LOSS, web=web, cluster=SMALL)

    assert cause(result).passes_without == [["partition"]]
    assert cause(result).removals[0].duration == result.ended_at
    assert "web.1 and web.2 became unreachable from some nodes" in sentences(result)


def test_an_expectation_that_names_a_removed_entry_goes_with_it() -> None:
    drained = {"node": "w1", "running": 0, "within": "30s", "after": "drain"}
    refilled = {"node": "w1", "running": "1..", "within": "2m", "after": "activate"}
    timeline = [{"at": "20s", "drain": "w1"}, {"at": "2m", "activate": "w1"}]

    result = run(timeline, drained, refilled)

    assert cause(result).removals[0].expectations == (result.verdicts[0].name,)
    with pytest.raises(ScenarioError) as error:
        run(timeline[1:], drained, refilled)
    assert "availability" not in str(error.value)


def test_eight_kills_that_each_break_the_limit_get_their_cause() -> None:
    kills = [{"at": f"{10 * n}s", "kill": "web.1"} for n in range(1, 9)]

    found = cause(run(kills, RESTORED | {"restored_within": "2s"}, cluster=SMALL))

    assert found.passes_without == [[f"kill {n}" for n in range(1, 9)]]


def test_an_entry_from_an_option_has_no_line(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "case.yaml"
    services = {"web": {"image": "web:1", "deploy": {"replicas": 3}}}
    timeline = [{"at": "5s", "label": "w1", "labels": {"rack": "a"}}]
    file.write_text(json.dumps({"cluster": SMALL, "services": services, "timeline": timeline, "expect": [RESTORED]}))

    main(["run", str(file), "--crash", "w2@30s+1m", "--out", ""])

    assert "It passes without `crash w2`." in capsys.readouterr().out


# ---- the entries behind a period ----
def test_a_lost_quorum_is_due_to_every_manager_that_was_off() -> None:
    result = run([{"at": "10s", "crash": ["m1", "m2"]}, {"at": "2m", "recover": "m1"}], LEADER_BACK)

    assert "`crash m1` and `crash m2`" in sentences(result)


def test_the_time_after_a_second_crash_is_not_given_to_the_first() -> None:
    crashes = [{"at": "10s", "crash": "m1", "for": "3m"}, {"at": "45s", "crash": "m3", "for": "1m"}]

    early, late = (sentences(run(crashes, RESTORED | {"restored_within": limit})) for limit in ("30s", "60s"))

    assert "For 24.0 s of the time before 45.0 s" in early
    assert "m3" not in early
    assert re.search(r"`crash m1`.*`crash m3`. For 119.0 s there was no working leader", late)


def test_lost_requests_name_the_crash_although_the_first_was_sent_before_it() -> None:
    timeline = [{"at": "10s", "request": "web", "rate": "100/s", "for": "1m"}, {"at": "20s", "crash": "w1"}]

    text = sentences(run(timeline, NO_LOSS, web={"ports": ["80:80"]}, cluster=SMALL))

    assert "from 19.9 s" in text
    assert "lost at 20.0 s, because of `crash w1`" in text


# ---- three sentences ----
def test_a_wait_has_its_setting_only_where_the_table_of_times_is_missing() -> None:
    result = run([{"at": "10s", "crash": "w1"}], {"service": "web", "running": 6, "from": "steady"})

    (in_test,), (in_run,) = (failures_to_print(result, has_times) for has_times in (False, True))

    assert "dispatcher_heartbeat: 5s" in in_test.explanation.sentences[2]
    assert in_run.explanation.sentences == in_test.explanation.sentences[:2]
    assert len(in_test.explanation.sentences) == 3


def test_failures_with_the_same_explanation_share_it() -> None:
    result = run([{"at": "10s", "crash": "w1"}], RESTORED, RESTORED | {"restored_within": "12s"})
    result.find_causes()

    assert report(result).count("was lost at") == 1
    assert report(result).count("The cause is the same as for") == 1


# ---- times ----
@pytest.mark.parametrize("crash", [[], [{"at": "6s", "crash": "leader"}]], ids=["with a leader", "without"])
def test_a_pull_ends_when_the_node_has_the_image(crash: list[Data]) -> None:
    web = {"deploy": ON_WORKERS, "x-sim": {"pull": "2s", "start": "10s"}}

    text = report(run([{"at": "5s", "create": "web"}, *crash], web=web))

    assert "2.0 s pulling the image" in text
    assert "10.0 s starting the container" in text


def test_the_parts_are_in_the_order_in_which_they_held_up_the_recovery() -> None:
    web = {"deploy": {"restart_policy": {"delay": "30s"}} | ON_W1}

    assert parts(run([{"at": "10s", "crash": "w1", "for": "25s"}], web=web, cluster=SMALL))[:3] == [
        ("noticing that w1 was off", 15),
        ("waiting for a suitable node", 14),
        ("waiting for the restart delay", 16),
    ]


def test_the_managers_notice_by_its_heartbeats_that_a_node_has_left() -> None:
    assert parts(run([{"at": "10s", "leave": "w1"}]))[0] == ("noticing that w1 had left", 12)


def test_the_wait_for_a_node_to_register_is_not_part_of_the_start() -> None:
    second = {"when": {"node": "w1", "state": "down"}, "wait": "1s", "crash": "leader"}

    result = run([{"at": "10s", "crash": "w1"}, second], web={"deploy": {"replicas": 6} | ON_WORKERS})

    assert dict(parts(result))["starting the container"] <= 2


def test_the_states_of_unsuitable_nodes_have_a_time_if_they_change() -> None:
    crash, drain = (
        {"at": "15s", "crash": "w1", "for": "35s"},
        [{"at": "40s", "drain": "w1"}, {"at": "90s", "activate": "w1"}],
    )

    expect = RESTORED | {"restored_within": "30s"}

    steady, changing = (sentences(run([crash, *more], expect, web={"deploy": ON_W1})) for more in ([], drain))

    assert "as of" not in steady
    assert "as of" in changing


def test_a_time_that_reaches_beyond_the_run_says_so() -> None:
    result = run([{"at": "10s", "freeze": "m1", "for": "40s"}])
    overtime = result.history.unreachable["web"].degraded_periods[-1].until - result.history.end

    assert f"until {overtime / 1e6:.1f} s after the run's end" in report(result)


def test_an_outage_that_begins_in_a_start_says_from_when_it_counts() -> None:
    timeline = [{"at": "10s", "scale": "web", "replicas": 5}, {"at": "10.02s", "crash": "leader"}]

    assert "counted from 12.0 s" in report(run(timeline, web={"deploy": ON_WORKERS}))
    assert "counted from" not in report(run([{"at": "10s", "crash": "w1"}]))


# ---- votes ----
def raft(timeline: list[Data], duration: str, **cluster: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(cluster={"only": "raft", **cluster}, timeline=timeline, duration=duration))


@pytest.mark.parametrize(("entries", "rule"), [(0, "has leader"), (1, "older log")])
def test_a_refusal_has_the_rule_that_refused(entries: int, rule: str) -> None:
    rules = {"rules": "paper", "tick": "clock", "election": "5s..6s", "heartbeat": "50ms", "check_quorum": False}
    rules |= {"transport": "datagrams", "start": "empty", "elected": False}
    timeline = [
        {"at": "0s", "partition": "m1", "peers": "m2"},
        {"at": "0s", "partition": "m3", "for": "300ms"},
        {"at": "100ms", "campaign": "m1"},
        *[{"at": "600ms", "propose": "m1", "value": "x"}] * entries,
        {"at": "1s", "campaign": "m2"},
    ]

    result = raft(timeline, "1500ms", managers=5, raft=rules)

    rules_by_node = {refusal.event.node: refusal.event.rule for refusal in result.trace.of(VoteRefused)}
    assert rules_by_node == {"m3": rule, "m4": "voted", "m5": "voted"}
    assert ("log is older" in report(result)) is (rule == "older log")


def test_a_request_that_waits_for_a_partition_is_not_said_to_be_refused() -> None:
    timeline = [{"at": "1s", "partition": "m1", "for": "30s"}, {"at": "2s", "propose": "m1", "value": "x"}]

    result = raft(timeline, "1m", managers=3)

    assert min(refusal.at for refusal in result.trace.of(VoteRefused)) > 31e6
    assert "gets no majority: it is cut off from" in report(result)


# ---- rows ----
def test_merged_rows_give_their_last_time_and_end_at_a_step_down() -> None:
    partition = {"at": "10s", "partition": [["m1", "m2"], ["m3", "m4", "m5"]], "for": "50s"}
    scale = {"at": "11s", "scale": "web", "replicas": 9, "via": "m1", "refused": "lost leader status"}

    text = report(run([partition, scale], web={"deploy": {"replicas": 2}}, cluster={"managers": 5}))

    assert "m1 declares m3 and m4 dead (the last at 27.0 s)" in text
    assert text.index("in term 6") < text.index("m3 steps down") < text.index("terms 7, 9 and 10")


def test_a_container_starts_before_it_fails_its_requests() -> None:
    api = {"image": "api:1", "x-sim": {"needs": {"db": "fail"}, "starts_on": "w2"}}
    timeline = [{"at": "10s", "crash": "w1", "for": "1m"}, {"at": "20s", "kill": "api"}]

    text = report(run(timeline, services={"db": {"image": "db:1", "deploy": ON_W1}, "api": api}, cluster=SMALL))

    assert text.index("starts api.1") < text.rindex("api.1 fails its requests")


def test_the_rest_of_a_rolling_update_is_one_row() -> None:
    web = {"deploy": {"replicas": 10, "update_config": {"parallelism": 2}}}

    text = report(run([{"at": "10s", "update": "web", "image": "web:2"}], web=web))

    assert re.search(r"replace 8 more tasks, 2 at a time \(the last at [\d.]+ s", text)
    assert "in between" not in text


def test_changed_ports_are_written_as_in_a_compose_file() -> None:
    result = run([{"at": "5s", "update": "web", "ports": ["53:53/udp", "443"]}], web={"ports": ["53:53/tcp", "80"]})

    assert "ports: added 443, 53:53/udp; removed 80, 53:53" in report(result)


def test_the_task_of_a_replicated_job_has_one_name() -> None:
    job = {
        "x-sim": {"run": "1s", "exit": 1},
        "deploy": {"mode": "replicated-job", "restart_policy": {"condition": "none"}},
    }

    assert set(re.findall(r"web\.\w+", report(run([], {"service": "web", "completed": 1}, web=job)))) == {"web.0"}


def test_docker_lists_a_job_with_the_tasks_that_may_run_at_a_time() -> None:
    job = {"deploy": {"mode": "replicated-job", "replicas": 2}, "x-sim": {"run": "15s"}}

    lines = full_lines(run([{"at": "8s", "kill": "web.1"}], web=job))

    assert any("docker service ls: web 2 of 2" in line.text for line in lines)


@pytest.mark.parametrize("networks", [{"edge": {"driver": "overlay"}}, {}])
def test_an_external_network_is_assumed_only_if_the_scenario_does_not_define_it(networks: Data) -> None:
    stack = {"services": {"app": {"image": "app:1", "networks": ["edge"]}}, "networks": {"edge": {"external": True}}}
    deploy = {"at": "10s", "deploy": "site.yml", "stack": "site", "content": stack}

    result = run([deploy], web={"networks": list(networks)} if networks else {}, networks=networks)

    assert any("assumed to exist" in note for note in result.scenario.warnings) is not bool(networks)
