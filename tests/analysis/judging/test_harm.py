"""Lasting harm fails a run, unless its file accepts that harm."""

import json
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest
import yaml

import swarmsim
from swarmsim.analysis.history.writers import two_writers
from swarmsim.analysis.report.page import report_lines
from swarmsim.runner import run as runner
from tests.support.command import Command

Keys = dict[str, Any]
API = {"image": "api:1", "ports": ["80:80"], "deploy": {"replicas": 2, "restart_policy": {"max_attempts": 1}}}
KILLS = [{"at": "10s", "kill": "api.1"}, {"at": "30s", "kill": "api.1"}]
DB = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"], "x-sim": {"starts_on": "w1"}}
PINNED = {"placement": {"constraints": ["node.hostname == w1"]}}
CRASH = {"at": "10s", "crash": "w1"}
NEVER_RESTARTED = {"restart_policy": {"condition": "none"}}
LOOP = {"image": "web:1", "ports": ["80:80"], "x-sim": {"run": "2s", "exit": 1}}
WEB = {"image": "web:1", "ports": ["80:80"], "deploy": PINNED}
UPLOADS = {"image": "gallery:4", "volumes": ["data:/srv/uploads"]}
NO_NODE = {"image": "agent:1", "deploy": {"mode": "global", "placement": {"constraints": ["node.labels.a == b"]}}}


def keys_of(services: Keys, *timeline: Keys, **keys: Any) -> Keys:
    cluster = {"managers": 1, "workers": 2}
    return {"cluster": cluster, "services": services, "volumes": {"data": {}}, "timeline": list(timeline), **keys}


def run(services: Keys, *timeline: Keys, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**keys_of(services, *timeline, **keys)))


def harm_of(result: swarmsim.Result) -> list[tuple[str, str]]:
    return [(p.kind, p.service) for verdict in result.verdicts if verdict.name == "harm" for p in verdict.violations]


def job(mode: str = "replicated-job", exit: int = 1, run: str = "3s", **deploy: Any) -> Keys:
    deploy = {"mode": mode, "restart_policy": {"condition": "on-failure", "max_attempts": 1}, **deploy}
    return {"migrate": {"image": "migrate:1", "deploy": deploy, "x-sim": {"run": run, "exit": exit}}}


def blocked(port: int, **keys: Any) -> Keys:
    return {"at": "10s", "partition": [["w1"], ["w2"], ["m1"]], "port": port, **keys}


SLOW_STOP = DB | {"stop_grace_period": "3m", "deploy": PINNED, "x-sim": {"stop": "100s"}}
RELEASE = {"at": "10s", "update": "db", "image": "postgres:16.6"}
HARMFUL = {
    "attempts used up": ("too-few-replicas", keys_of({"api": API}, *KILLS)),
    "no node": ("too-few-replicas", keys_of({"agent": NO_NODE})),
    "crash loop": ("crash-loop", keys_of({"web": LOOP})),
    "slow crash loop": ("crash-loop", keys_of({"web": LOOP | {"x-sim": {"run": "9m", "exit": 1}}})),
    "failed job": ("too-few-completions", keys_of(job())),
    "lost global job": ("too-few-completions", keys_of(job("global-job", 0, "30s"), CRASH | {"for": "1m"})),
    "blocked overlay": ("unreachable", keys_of({"web": WEB}, blocked(4789))),
    "blocked gossip": ("unreachable", keys_of({"web": WEB}, blocked(7946))),
    "moved database": ("started-without-data", keys_of({"db": DB}, CRASH)),
    "no volume": ("started-without-data", keys_of({"db": {"image": "postgres:16"}}, {"at": "10s", "kill": "db"})),
    "slow stop": ("two-writers", keys_of({"db": SLOW_STOP}, RELEASE)),
    "start-first": (
        "two-writers",
        keys_of({"db": DB | {"deploy": PINNED | {"update_config": {"order": "start-first"}}}}, RELEASE),
    ),
    "scaled database": ("split-data", keys_of({"db": DB}, {"at": "10s", "scale": "db", "replicas": 2})),
    "shared volume": ("split-data", keys_of({"site": UPLOADS, "thumbnails": UPLOADS})),
}


@pytest.mark.parametrize("gossip", [True, False])
@pytest.mark.parametrize("case", HARMFUL)
def test_lasting_harm_fails_until_the_printed_line_is_added(case: str, gossip: bool) -> None:
    kind, keys = deepcopy(HARMFUL[case])

    result = runner.run(swarmsim.Scenario(**keys), gossip=gossip)

    [(found, service)] = harm_of(result)
    assert (result.exit_code, found) == (1, kind)
    line = yaml.safe_load(result.verdicts[-1].explanation.remarks[-1])
    if isinstance(line, list):
        keys["expect"] = line
    else:
        spec = keys["services"][service]
        keys["services"][service] = spec | {"x-sim": spec.get("x-sim", {}) | line["x-sim"]}
    assert runner.run(swarmsim.Scenario(**keys), gossip=gossip).passed


@pytest.mark.parametrize("case", HARMFUL)
def test_a_waiver_accepts_all_harm_except_to_data_and_invariants_accept_all(case: str) -> None:
    kind, keys = HARMFUL[case]

    waived = swarmsim.run(swarmsim.Scenario(**keys, expect=[{"convergence": "waived"}]))

    assert waived.passed == (kind not in ("started-without-data", "two-writers", "split-data"))
    assert not harm_of(swarmsim.run(swarmsim.Scenario(**keys, checks="invariants")))


def test_invariants_accept_no_harm_if_all_checks_are_kept() -> None:
    assert harm_of(run(job(), checks="all")) == [("too-few-completions", "migrate")]


def test_a_missing_replica_is_stated_in_its_verdict_and_the_last_line_only() -> None:
    lines = [line.text for line in report_lines(run({"api": API}, *KILLS))]

    assert lines[-1] == "FAIL: api ends with 1 of 2 replicas, as `max_attempts: 1` is used up · exit 1"
    assert sum("1 of 2 replicas" in line for line in lines) == 2
    assert "   = - {service: api, running: 1..}" in lines


@pytest.mark.parametrize(
    ("expect", "is_harm"),
    [
        ({"service": "api", "running": 1}, False),
        ({"service": "api", "running": "1..", "from": "steady"}, False),
        ({"service": "api", "running": 2}, False),  # it fails instead
        ({"service": "api", "restored_within": "10s"}, False),
        ({"convergence": "waived", "services": ["api"]}, False),
        ({"convergence": "waived", "services": ["web"]}, True),
        ({"service": "web", "running": 1}, True),
        ({"service": "api", "running": 2, "at": "25s"}, True),
        ({"service": "api", "running": 0, "at": "25s"}, True),  # it fails, but for something else
        ({"service": "api", "running": "1..", "from": "steady", "until": "25s"}, True),
        ({"service": "api", "running": "..2"}, True),
        ({"service": "api", "running": "0..", "per": "node"}, True),
        ({"service": "api", "running": "0..", "nodes": "w1"}, True),
        ({"service": "api", "starts_without_data": "0.."}, True),
    ],
)
def test_only_a_limit_on_the_last_number_of_replicas_accepts_or_reports_too_few(expect: Keys, is_harm: bool) -> None:
    result = run({"api": API, "web": {"image": "web:1"}}, *KILLS, expect=[expect])

    assert harm_of(result) == ([("too-few-replicas", "api")] if is_harm else [])


@pytest.mark.parametrize(
    ("name", "x_sim", "is_harm"),
    [("init", {"run": "1s"}, False), ("init", {}, False), ("init", {"run": "1s", "exit": 1}, True), ("web", {}, True)],
)
def test_a_one_off_task_that_has_finished_is_not_missing(name: str, x_sim: Keys, is_harm: bool) -> None:
    service = {"image": "tool:1", "deploy": NEVER_RESTARTED, "x-sim": {"starts_on": "w1", **x_sim}}

    assert harm_of(run({name: service}, CRASH)) == ([("too-few-replicas", name)] if is_harm else [])


def test_a_server_that_has_exited_with_code_0_for_good_is_missing() -> None:
    service = {"image": "worker:1", "deploy": {"restart_policy": {"condition": "on-failure"}}}

    assert harm_of(run({"worker": service}, {"at": "10s", "exit": "worker"})) == [("too-few-replicas", "worker")]


def test_a_global_service_needs_no_replica_on_a_node_that_is_down_unless_it_has_no_other() -> None:
    agent = {"image": "agent:1", "deploy": {"mode": "global"}}

    assert run({"agent": agent}, CRASH).passed
    assert not run({"agent": agent | {"deploy": agent["deploy"] | PINNED}}, CRASH).passed


@pytest.mark.parametrize("duration", range(58, 66))
@pytest.mark.parametrize(("image", "exit", "state"), [("a:1", 0, "PASS"), ("a:1", 1, "FAIL"), ("nginx:1", 0, "FAIL")])
def test_a_loop_is_judged_by_its_exit_code_and_not_by_the_last_instant(
    image: str, exit: int, state: str, duration: int
) -> None:
    web = {"image": image, "x-sim": {"run": "2s", "exit": exit}}

    assert run({"web": web}, duration=f"{duration}s").state == state


@pytest.mark.parametrize(("run_time", "state"), [("5m", "UNKNOWN"), ("11m", "PASS")])
def test_a_duration_that_cuts_off_the_first_crash_decides_nothing(run_time: str, state: str) -> None:
    assert run({"web": LOOP | {"x-sim": {"run": run_time, "exit": 1}}}, duration="1m").state == state


@pytest.mark.parametrize("gossip", [True, False])
@pytest.mark.parametrize("keys", [{}, {"checks": "all"}, {"duration": "8m"}, {"duration": "85s"}])
def test_routes_that_gossip_restores_are_no_harm_however_soon_the_run_ends(keys: Keys, gossip: bool) -> None:
    scenario = swarmsim.Scenario(**keys_of({"web": WEB}, {"at": "10s", "crash": "nodes", "for": "15s"}, **keys))

    result = runner.run(scenario, gossip=gossip)

    assert result.passed
    if gossip and keys == {"duration": "85s"}:
        assert not result.history.unreachable["web"].recovered


MANAGERS_CHANGE = [
    {"at": "10s", "demote": "m2"},
    {"at": "15s", "demote": "m3"},
    {"at": "20s", "stop_engine": "m1", "for": "5s"},
]


@pytest.mark.parametrize("gossip", [True, False])
@pytest.mark.parametrize(
    ("timeline", "keys"),
    [
        (MANAGERS_CHANGE, {}),
        (MANAGERS_CHANGE, {"duration": "90s"}),
        pytest.param([{"at": "10s", "partition": "m3", "port": 2377, "for": "25h"}], {}, marks=pytest.mark.slow),
    ],
)
def test_routes_that_stay_lost_after_the_faults_have_ended_are_harm(
    timeline: list[Keys], keys: Keys, gossip: bool
) -> None:
    services = {"web": {"image": "web:1", "ports": ["80:80"], "deploy": {"mode": "global"}}}
    scenario = swarmsim.Scenario(cluster={"managers": 3, "workers": 0}, services=services, timeline=timeline, **keys)

    assert harm_of(runner.run(scenario, gossip=gossip)) == [("unreachable", "web")]


@pytest.mark.parametrize(
    ("limit", "state", "is_harm"),
    [
        ({"starts_without_data": 0}, "FAIL", False),
        ({"starts_without_data": 1}, "PASS", False),
        ({"starts_without_data": 0, "until": "10s"}, "FAIL", True),
        ({"restored_within": "60s"}, "FAIL", True),
    ],
)
def test_a_start_without_data_can_be_expected(limit: Keys, state: str, is_harm: bool) -> None:
    result = run({"db": DB}, CRASH, expect=[{"service": "db", **limit}])

    assert (result.state, result.starts_without_data["db"]) == (state, 1)
    assert harm_of(result) == ([("started-without-data", "db")] if is_harm else [])


def test_a_database_that_restarts_on_its_node_keeps_its_data() -> None:
    result = run({"db": DB | {"deploy": PINNED}}, CRASH | {"for": "30s"})

    assert result.passed
    assert not result.starts_without_data


@pytest.mark.parametrize("is_pinned", [False, True])
def test_latest_is_the_newest_version_unless_the_file_pins_the_image(is_pinned: bool) -> None:
    """PostgreSQL 18 refuses a mount at the data folder of earlier versions. The registry adds a digest to the tag."""
    image = f"postgres:latest@sha256:{'a' * 64}" if is_pinned else "postgres:latest"

    result = run({"db": DB | {"image": image}}, cluster={"managers": 1, "workers": 2, "digests": True})

    assert all("@" in spec.image for spec in result.container_specs.values())
    assert harm_of(result) == ([] if is_pinned else [("no-start", "db")])


def test_a_stale_writer_behind_a_partition_is_harm() -> None:
    nfs = {"driver_opts": {"type": "nfs", "device": ":/export", "o": "addr=10.0.0.9"}}

    result = run({"db": DB}, {"at": "10s", "partition": "w1", "for": "40s"}, volumes={"data": nfs})

    assert [overlap.names for overlap in two_writers(result.history, result.container_specs)] == [("db.1", "db.1")]
    assert harm_of(result) == [("two-writers", "db")]


@pytest.mark.parametrize("replicas", [1, 2])
def test_a_database_is_split_by_a_second_replica_and_not_by_an_earlier_duplicate(replicas: int) -> None:
    partition = {"at": "10s", "partition": "w1", "for": "40s"}

    result = run({"db": DB}, partition, {"at": "90s", "scale": "db", "replicas": replicas})

    assert (("split-data", "db") in harm_of(result)) == (replicas == 2)


def test_a_service_that_an_update_turns_into_a_database_is_split_by_a_second_replica() -> None:
    update = {"at": "10s", "update": "app", "image": "postgres:16"}

    result = run({"app": {"image": "app:1"}}, update, {"at": "60s", "scale": "app", "replicas": 2})

    assert ("split-data", "app") in harm_of(result)


def test_data_that_only_may_matter_is_no_harm() -> None:
    result = run({"app": {"image": "app:1", "volumes": ["/srv/app:/opt/x"], "x-sim": {"starts_on": "w1"}}}, CRASH)

    assert (result.state, result.starts_without_data["app"]) == ("PASS", 1)


def test_lost_requests_pass_without_a_limit() -> None:
    client = {"at": "8s", "request": "api", "rate": "5/s", "for": "20s"}

    result = run({"api": API}, client, {"at": "10s", "kill": "api"})

    assert result.passed
    assert not result.unused


@pytest.mark.parametrize(("first", "second", "is_harm"), [(0, 1, True), (1, 0, False), (0, 0, False)])
def test_only_the_last_iteration_of_a_job_can_be_harm(first: int, second: int, is_harm: bool) -> None:
    update = {"at": "40s", "update": "migrate", "image": "migrate:2", "x-sim": {"exit": second}}

    assert bool(harm_of(run(job(exit=first), update))) == is_harm


@pytest.mark.parametrize(("limit", "is_harm"), [(0, False), (1, False), ("0..", False), ("..1", True)])
def test_a_file_can_accept_or_report_a_failed_job(limit: int | str, is_harm: bool) -> None:
    assert bool(harm_of(run(job(), expect=[{"service": "migrate", "completed": limit}]))) == is_harm


@pytest.mark.parametrize("keys", [{}, {"duration": "95s"}, {"duration": "100s"}, {"duration": "105s"}])
@pytest.mark.parametrize("ports", [[], ["80:80"]])
def test_a_release_that_keeps_exiting_with_0_fails_whenever_the_run_ends(ports: list[str], keys: Keys) -> None:
    update = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"run": "20s", "exit": 0}}

    result = run({"web": {"image": "web:1", "ports": ports}}, update, **keys)

    assert [violation.kind for violation in result.violations] == ["release-crashes"]


def test_a_release_may_exit_with_0_if_no_version_kept_running() -> None:
    update = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"run": "20s"}}

    assert run({"web": {"image": "web:1", "x-sim": {"run": "30s"}}}, update, duration="100s").passed


def test_harm_reaches_every_output(command: Command) -> None:
    Path("db.yaml").write_text(json.dumps(keys_of({"db": DB}, CRASH)), encoding="utf-8")
    harm = "db started without its data"

    quiet = command("run db.yaml -q --out= --json run.json --junit run.xml")
    tested = command("test db.yaml -q --seeds 1")

    assert (quiet.code, tested.code) == (1, 1)
    assert quiet.out.splitlines()[-1].count(harm) == 1
    assert all(harm in text for text in (tested.text, Path("run.xml").read_text(), Path("run.json").read_text()))


@pytest.mark.parametrize(
    ("services", "cause"), [({"agent": NO_NODE}, "no-start"), ({"site": UPLOADS, "worker": UPLOADS}, "split-data")]
)
def test_harm_that_rests_on_made_up_nodes_is_unknown(services: Keys, cause: str, tmp_path: Path) -> None:
    file = tmp_path / "stack.yml"
    services = {name: spec | {"deploy": spec.get("deploy", {})} for name, spec in services.items()}
    if "agent" in services:  # no node can be made up for these
        services["agent"]["deploy"] = {"mode": "global", "placement": {"constraints": ["node.role == nothing"]}}
    file.write_text(json.dumps({"services": services, "volumes": {"data": {}}}), encoding="utf-8")

    guessed, given = swarmsim.run(swarmsim.load(file)), swarmsim.run(swarmsim.load(file, managers=1, workers=2))

    assert (guessed.state, given.state) == ("UNKNOWN", "FAIL")
    assert "--managers and --workers" in guessed.verdicts[-1].seen
    assert given.verdicts[-1].explanation.remarks[-1] == f"x-sim: {{accept: {cause}}}"
    accepting = {name: spec | {"x-sim": {"accept": cause}} for name, spec in services.items()}
    file.write_text(json.dumps({"services": accepting, "volumes": {"data": {}}}), encoding="utf-8")
    assert swarmsim.run(swarmsim.load(file)).passed


@pytest.mark.parametrize(("volumes", "state"), [(DB["volumes"], "UNKNOWN"), ([], "FAIL")])
def test_replicas_of_a_database_without_a_volume_are_split_on_any_nodes(
    volumes: list[str], state: str, tmp_path: Path
) -> None:
    file, db = tmp_path / "stack.yml", {"image": "postgres:16", "volumes": volumes, "deploy": {"replicas": 2}}
    file.write_text(json.dumps({"services": {"db": db}, "volumes": {"data": {}}}), encoding="utf-8")

    verdict = swarmsim.run(swarmsim.load(file)).verdicts[-1]

    assert (verdict.name, verdict.state) == ("harm", state)


def test_a_limitation_is_a_caveat_and_so_fails_only_a_strict_run() -> None:
    lenient, strict = (swarmsim.run("update-paused", strict=is_strict) for is_strict in (False, True))

    assert (lenient.state, strict.state) == ("PASS", "FAIL")
    assert "1 caveat" in report_lines(lenient)[-1].text


@pytest.mark.parametrize("fault", [{"kill": "web"}, {"crash": "w1", "for": "5s"}])
def test_a_run_waits_for_the_first_crash_of_a_container_that_replaces_a_killed_one(fault: Keys) -> None:
    result = run({"web": WEB | {"x-sim": {"run": "70s", "exit": 1}}}, {"at": "10s", **fault})

    assert harm_of(result) == [("crash-loop", "web")]


def test_a_replica_on_a_node_whose_loss_is_not_noticed_yet_is_no_lasting_harm() -> None:
    web = {"image": "web:1", "deploy": {"replicas": 3}}

    assert run({"web": web}, {"at": "10s", "partition": "w1"}, duration="14s").state == "UNKNOWN"


@pytest.mark.parametrize(("keys", "state"), [({}, "FAIL"), ({"for": "100s"}, "UNKNOWN")])
@pytest.mark.parametrize("fault", [blocked(4789), blocked(7946), {"at": "10s", "freeze": "m1"}])
def test_a_fault_that_is_due_to_end_after_the_run_is_no_lasting_harm(fault: Keys, keys: Keys, state: str) -> None:
    assert run({"web": WEB}, fault | keys, duration="90s").state == state


def test_a_fail_also_states_the_harm_in_doubt_and_its_lines_accept_both() -> None:
    services, fault = {"web": WEB, **job()}, blocked(4789, **{"for": "100s"})

    result = run(services, fault, duration="90s")

    explanation = result.verdicts[-1].explanation
    lines = yaml.safe_load("\n".join(explanation.remarks[1:]))
    assert harm_of(result) == [("too-few-completions", "migrate")]
    assert [fact.split()[0] for fact in explanation.facts] == ["web"]
    assert [line["service"] for line in lines] == ["migrate", "web"]
    assert run(services, fault, duration="90s", expect=lines[:1]).state == "UNKNOWN"
    assert run(services, fault, duration="90s", expect=lines).state == "PASS"


@pytest.mark.parametrize(("until", "harm"), [("25s", [("leader-cannot-commit", "")]), ("80s", [])])
def test_a_frozen_leader_is_reported_once_if_an_expectation_has_seen_it(until: str, harm: list[Any]) -> None:
    earlier = [{"at": "10s", "crash": "m1", "for": "5s"}] if harm else []
    expect = [{"leader": "any", "uptime": "95%", "from": "9s", "until": until}]

    result = run({"web": WEB}, *earlier, {"at": "60s", "freeze": "m1"}, expect=expect, duration="130s")

    assert result.verdicts[0].state == "FAIL"
    assert harm_of(result) == harm


ROUTED = {"traefik.http.routers.web.rule": "Host(`a`)", "traefik.docker.network": "edge"}
SKIPPED = ROUTED | {"traefik.swarm.network": "edge"}


@pytest.mark.parametrize(
    ("image", "labels", "later", "accept", "is_harm"),
    [
        ("traefik:v3.4", SKIPPED, {}, [], True),
        ("traefik:v3.4", ROUTED, SKIPPED, [], True),
        ("traefik:v3.4", ROUTED, {}, [], False),
        ("traefik:v2.11", SKIPPED, {}, [], False),
        ("traefik:v3.4", SKIPPED, {}, ["no-route"], False),
    ],
)
def test_a_service_that_traefik_skips_at_the_end_is_harm(
    image: str, labels: Keys, later: Keys, accept: list[str], is_harm: bool
) -> None:
    web = {"image": "web:1", "networks": ["edge"], "deploy": {"labels": labels}, "x-sim": {"accept": accept}}
    timeline = [{"at": "10s", "update": "web", "deploy": {"labels": later}}] if later else []

    result = run({"proxy": {"image": image, "networks": ["edge"]}, "web": web}, *timeline, networks={"edge": {}})

    assert harm_of(result) == [("broken-call", "web")] * is_harm


@pytest.mark.parametrize(("other", "harm"), [(DB, []), (DB | {"image": "backup:1"}, [("split-data", "db")])])
def test_two_databases_are_not_told_to_share_a_volume(other: Keys, harm: list[tuple[str, str]]) -> None:
    assert harm_of(run({"a": other | {"x-sim": {"starts_on": "w2"}}, "db": DB})) == harm


LOCKED = {"cluster": {"managers": 3, "workers": 0, "swarm": {"autolock": True}}}
EXPIRING = {"cluster": {"managers": 3, "workers": 0, "swarm": {"cert_expiry": "2h"}}}
REBOOT = {"at": "10s", "crash": "m2", "for": "10s"}


@pytest.mark.parametrize(
    ("keys", "timeline", "state"),
    [
        (LOCKED, [REBOOT], "FAIL"),
        (LOCKED, [REBOOT, {"at": "40s", "unlock_swarm": "m2"}], "PASS"),
        (LOCKED, [REBOOT, {"at": "40s", "crash": "m2"}], "PASS"),
        (LOCKED | {"expect": [{"node": "m2", "state": "down"}]}, [REBOOT], "PASS"),
        (LOCKED | {"expect": [{"node": "m2", "state": "down", "at": "40s"}]}, [REBOOT], "FAIL"),
        (EXPIRING, [REBOOT | {"for": "3h"}], "FAIL"),
        (EXPIRING, [REBOOT], "PASS"),
        (EXPIRING, [{"at": "10s", "partition": "m2", "for": "3h"}], "FAIL"),
        (EXPIRING, [{"at": "10s", "partition": "m2", "for": "10m"}], "PASS"),
        (EXPIRING | {"duration": "3h"}, [{"at": "10s", "partition": "m2"}], "FAIL"),
        (EXPIRING | {"duration": "3h"}, [{"at": "10s", "partition": "m2", "for": "4h"}], "FAIL"),
        (EXPIRING | {"duration": "10m"}, [{"at": "10s", "partition": "m2"}], "PASS"),
        (LOCKED, [REBOOT, {"at": "60s", "partition": "m2"}], "FAIL"),
        (LOCKED | {"duration": "100s"}, [REBOOT, {"at": "60s", "partition": "m2", "for": "1m"}], "FAIL"),
        (LOCKED | {"duration": "22s"}, [REBOOT], "FAIL"),
        (LOCKED, [REBOOT, {"at": "40s", "demote": "m2"}, {"at": "80s", "remove_node": "m2"}], "PASS"),
    ],
)
def test_a_node_that_is_on_but_cannot_return_is_harm(keys: Keys, timeline: list[Keys], state: str) -> None:
    result = run({"web": {"image": "web:1"}}, *timeline, **keys)

    assert result.state == state
    assert harm_of(result) == [("node-stays-down", "")] * (state == "FAIL")
    assert all(harm.at >= 10_000_000 for harm in result.harms)  # not before the first fault
