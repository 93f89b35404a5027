"""The findings of `plan`, for states and rollouts that the tests write instead of simulating them."""

import json
from collections.abc import Iterable
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.findings.finding import Basis, Finding, Level
from swarmsim.advice.impact.services import Impact
from swarmsim.advice.plan.already_broken import as_dropped_task, present_findings
from swarmsim.advice.plan.comparison import Options
from swarmsim.advice.plan.findings import all_findings, on_all_shapes
from swarmsim.advice.plan.host_paths import edited_since, is_relative, with_paths_as_in
from swarmsim.advice.plan.ignored import ignored_findings
from swarmsim.advice.plan.planner import Plan
from swarmsim.advice.plan.rollout import Refusal, Rollout
from swarmsim.advice.plan.running import from_files
from swarmsim.advice.plan.writers import writer_findings
from swarmsim.advice.why.diagnosis import Certainty, LiveFinding
from swarmsim.analysis.checks.harms import Harm, HarmKind
from swarmsim.analysis.history.writers import TwoWriters
from swarmsim.analysis.judging.data_harm import Overlap
from swarmsim.api.findings import Cause
from swarmsim.api.present import CURRENT, Activity, Failure, FailureKind, ServiceNow, TaskNow
from swarmsim.api.specs import Mount
from swarmsim.scenario.compose.loader import load_stack
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.shapes import Shape, ShapeGuess
from swarmsim.scenario.workload.writers import WriterCause
from .conftest import POSTGRES, on

Keys = dict[str, Any]
APP, S = "site_app", 1_000_000
NEW_IMAGE = {"image": "app:2"}
START_FIRST = {"update_config": {"order": "start-first"}}
HOST_PORT = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}
FILES = {"volumes": ["rows:/data"], "x-sim": {"role": "stateful"}}


@cache
def load(content: str, managers: int, workers: int) -> Scenario:
    stack = {"file": "site.yml", "name": "site", "content": json.loads(content)}
    return Scenario(cluster={"managers": managers, "workers": workers}, stack=stack)


def site(keys: Keys, workers: int = 0, name: str = "app", managers: int = 1, **top: Any) -> Scenario:
    content = {"services": {name: {"image": "app:1", **keys}}, "volumes": {"rows": {}}, **top}
    return load(json.dumps(content), managers, workers)


def planned(
    old: Scenario, new: Scenario, *rollouts: Keys, limit: int | None = None, prune: bool = False, **running: Any
) -> Plan:
    """Return the plan with these results of its seeds. `running` has what only a real swarm shows of `app`."""
    stack = from_files(old.stack, "old.yml", {})
    if running:
        stack = replace(stack, services={APP: replace(stack.services[APP], **running)})
    plan = Plan(stack, new, Options(max_downtime=limit, prune=prune))
    plan.rollouts = [Rollout(seed, old_tasks={APP: 0}, **fields) for seed, fields in enumerate(rollouts or [{}])]
    return plan


def change(old: Keys, new: Keys, *rollouts: Keys, workers: int = 0, **more: Any) -> Plan:
    """Return the plan for `app`, whose keys `old` are overridden by `new`."""
    return planned(site(old, workers), site(old | new, workers), *rollouts, **more)


def summary(findings: Iterable[Finding]) -> list[str]:
    return [f"{each.level} {each.code} {each.subject}".strip() for each in findings]


def of_rule(plan: Plan, rule: str) -> list[Finding]:
    return [finding for finding in all_findings(plan) if finding.code == rule]


def settings(finding: Finding) -> Keys:
    return {str(path[-1]): value for fix in finding.fixes for path, value in fix.settings}


# ---- shapes ----


@pytest.mark.parametrize(
    ("code", "levels", "expected"),
    [
        ("no-start", ("error", "error"), [("error", False, 2)]),
        ("no-start", ("error", "warning"), [("error", False, 2)]),
        ("no-start", ("error", None), [("error", False, 1)]),
        ("no-start", ("warning", "error"), [("error", False, 1)]),
        ("downtime", (None, "error"), [("error", False, 1)]),
        ("downtime", (None, "warning"), [("warning", True, 1)]),
    ],
)
def test_a_finding_that_is_new_or_worse_on_a_later_shape_is_folded_unless_it_is_an_error(
    code: str, levels: tuple[Level | None, ...], expected: list[tuple[str, bool, int]]
) -> None:
    plans = [planned(scenario, scenario) for scenario in (site({}), site({}, managers=3))]
    guess = ShapeGuess(Shape.ONE_NODE, "", plans[0].scenario)
    merged = on_all_shapes(plans, [[Finding(level, code, "")] if level else [] for level in levels], guess)
    assert [(each.level, each.is_folded, len(each.shapes)) for each in merged] == expected
    assert tuple(level for _, level in merged[-1].tried_on) == levels


def test_an_error_on_one_node_is_folded_if_the_stack_cannot_run_there() -> None:
    plans = [planned(scenario, scenario) for scenario in (site({}, managers=3), site({}))]
    (merged,) = on_all_shapes(plans, [[], [Finding("error", "downtime", "")]], ShapeGuess(Shape.SEVERAL, "", None))
    assert (merged.is_folded, merged.shapes) == (True, (Shape.ONE_NODE,))


# ---- the rollout ----


@pytest.mark.parametrize(
    ("role", "old", "down", "expected"),
    [
        ("stateless", {}, 5 * S, []),
        ("stateless", {}, 5 * S + 1, [{"order": "start-first"}]),
        ("stateless", HOST_PORT, 6 * S, [{}]),
        ("stateless", {"deploy": {"resources": {"reservations": {"memory": "1M"}}}}, 6 * S, [{}]),
        ("stateless", {"deploy": START_FIRST}, 6 * S, [{}]),
        ("singleton", {}, 6 * S, [{}]),
    ],
)
def test_downtime_above_the_limit_gets_start_first_if_a_second_task_can_run(
    role: str, old: Keys, down: int, expected: list[Keys]
) -> None:
    plan = change({**old, "x-sim": {"role": role}}, NEW_IMAGE, {}, {"impacts": {APP: Impact(down)}}, limit=5 * S)
    assert list(map(settings, of_rule(plan, "downtime"))) == expected


@pytest.mark.parametrize(
    ("new", "ends_down", "expected"),
    [(on(replicas=0), False, ["error downtime"]), (on(replicas=2), False, []), ({}, True, ["error downtime"])],
)
def test_a_service_that_stays_down_without_a_restart_breaks_the_limit(
    new: Keys, ends_down: bool, expected: list[str]
) -> None:
    impact = Impact(60 * S, ends_down=True, recovers=False) if ends_down else Impact()
    assert summary(of_rule(change({}, new, {"impacts": {APP: impact}}, limit=S), "downtime")) == expected


BLOCKED = {"blocked": {APP: "no suitable node"}}


@pytest.mark.parametrize(
    ("old", "new", "rollouts", "basis", "key"),
    [
        ({}, on("node.role == worker"), [BLOCKED], Basis.DOCKER, "constraints"),
        (HOST_PORT, {"deploy": {"replicas": 2}}, [BLOCKED], Basis.DOCKER, "replicas"),
        (HOST_PORT | {"deploy": START_FIRST}, NEW_IMAGE, [BLOCKED], Basis.DOCKER, "order"),
        (HOST_PORT | {"deploy": START_FIRST}, NEW_IMAGE, [BLOCKED, {}], Basis.SIMULATED, "order"),
        (HOST_PORT, NEW_IMAGE, [BLOCKED], Basis.SIMULATED, "ports"),
        ({}, on(resources={"reservations": {"memory": "1M"}}), [BLOCKED], Basis.SIMULATED, "reservations"),
    ],
)
def test_a_blocked_update_blames_its_key_and_is_certain_only_without_room(
    old: Keys, new: Keys, rollouts: list[Keys], basis: Basis, key: str
) -> None:
    (finding,) = of_rule(change(old, new, *rollouts), "update-stuck")
    assert (finding.level, finding.basis, finding.excerpts[0].text.partition(":")[0]) == ("error", basis, key)


@pytest.mark.parametrize(
    ("update", "run", "rollout", "expected"),
    [
        ({"monitor": "10s"}, "10s", {}, [("warning", Basis.NOT_KNOWN)]),
        ({"monitor": "10s"}, "11s", {}, []),
        ({"max_failure_ratio": 1}, "1s", {}, []),
        ({"failure_action": "continue"}, "1s", {}, []),
        ({"failure_action": "rollback"}, "1s", {}, [("warning", Basis.NOT_KNOWN)]),
        ({"failure_action": "rollback"}, "1s", {"rolled_back": (APP,)}, [("error", Basis.SIMULATED)]),
        ({}, "1s", {"paused": (APP,)}, [("warning", Basis.SIMULATED)]),
        ({}, "1s", {"failed": {APP: "paused"}}, []),
    ],
)
def test_a_one_off_task_that_ends_within_the_monitor_period_stops_its_update(
    update: Keys, run: str, rollout: Keys, expected: list[tuple[str, Basis]]
) -> None:
    old = {"x-sim": {"role": "job", "run": run}, **on(update_config=update, restart_policy={"condition": "none"})}
    found = of_rule(change(old, NEW_IMAGE, rollout), "one-off-update")
    assert [(finding.level, finding.basis) for finding in found] == expected


@pytest.mark.parametrize(("old", "new", "count"), [(3, 2, 0), (3, 1, 1), (4, 2, 1), (3, 0, 0)])
def test_a_cluster_is_down_if_only_a_minority_of_its_members_remains(old: int, new: int, count: int) -> None:
    plan = change({"x-sim": {"role": "member"}, **on(replicas=old)}, on(replicas=new))
    assert summary(of_rule(plan, "cluster-down")) == ["error cluster-down size"] * count


@pytest.mark.parametrize(("name", "next_name"), [("key", "key_v2"), ("key_v9", "key_v10")])
def test_a_config_whose_change_is_refused_gets_the_name_of_its_next_version(
    name: str, next_name: str, tmp_path: Path
) -> None:
    (tmp_path / "key.txt").write_text("text")
    scenario = site({"configs": ["key"]}, configs={"key": {"name": name, "file": str(tmp_path / "key.txt")}})
    plan = planned(scenario, scenario, {"refusals": (Refusal("config", name, "only labels can change"),)})
    assert list(map(settings, of_rule(plan, "refused"))) == [{"name": next_name}]


@pytest.mark.parametrize(("prune", "is_removed_by_hand"), [(False, True), (True, False)])
def test_an_orphan_that_holds_the_port_of_a_refused_service_is_to_be_removed(
    prune: bool, is_removed_by_hand: bool
) -> None:
    keys, refusal = {"ports": ["80:80"]}, Refusal("service", "site_renamed", "the port is in use")
    plan = planned(site(keys), site(keys, name="renamed"), {"refusals": (refusal,)}, prune=prune)
    (finding,) = of_rule(plan, "refused")
    assert (f"docker service rm {APP}" in finding.fixes[0].text) is is_removed_by_hand


# ---- two writers ----


def overlap(cause: WriterCause) -> Keys:
    names = ("app.1", "app.2" if cause is WriterCause.REPLICAS else "app.1")
    evidence = Overlap(TwoWriters(APP, "site_rows", names, ("m1", "m1"), 0, S, 0), cause)
    return {"harms": (Harm(HarmKind.TWO_WRITERS, APP, "", 0, (Cause.TWO_WRITERS,), evidence=evidence),)}


@pytest.mark.parametrize(
    ("old", "new", "rollout", "expected"),
    [
        ({}, NEW_IMAGE, {}, []),
        (
            {"deploy": START_FIRST},
            NEW_IMAGE,
            overlap(WriterCause.START_FIRST),
            [("error", Basis.SIMULATED, {"order": "stop-first"})],
        ),
        ({"deploy": START_FIRST}, NEW_IMAGE, {}, [("error", Basis.DOCKER, {"order": "stop-first"})]),
        ({"deploy": START_FIRST}, NEW_IMAGE, BLOCKED, []),
        ({"deploy": START_FIRST, "x-sim": {"role": "stateless"}}, NEW_IMAGE, overlap(WriterCause.START_FIRST), []),
        ({}, on(replicas=2), overlap(WriterCause.REPLICAS), [("error", Basis.SIMULATED, {"max_replicas_per_node": 1})]),
        ({"stop_grace_period": "60s"}, NEW_IMAGE, {}, []),
        ({"stop_grace_period": "61s"}, NEW_IMAGE, {}, [("warning", Basis.NOT_KNOWN, {})]),
        ({"stop_grace_period": "61s"}, NEW_IMAGE, overlap(WriterCause.SLOW_STOP), [("error", Basis.SIMULATED, {})]),
    ],
)
def test_two_writers_get_the_level_and_the_fix_of_their_cause(
    old: Keys, new: Keys, rollout: Keys, expected: list[tuple[str, Basis, Keys]]
) -> None:
    found = writer_findings(change(FILES | old, new, rollout))
    assert [(finding.level, finding.basis, settings(finding)) for finding in found] == expected


@pytest.mark.parametrize(
    ("old", "new", "workers", "expected"),
    [
        (FILES, {"deploy": START_FIRST}, 0, ["warning two-writers later"]),
        (FILES, {"deploy": {**START_FIRST, "replicas": 0}}, 0, []),
        (FILES | HOST_PORT, {"deploy": START_FIRST}, 0, []),
        (POSTGRES | on(replicas=1), on(replicas=2), 0, ["error two-writers replicas"]),
        (POSTGRES | on(replicas=2), on(replicas=3), 0, []),
        ({"volumes": ["rows:/data"], **on()}, on(replicas=2), 1, ["warning empty-volume replicas"]),
        ({"volumes": ["rows:/data"], **on()}, on(replicas=2), 0, []),
    ],
)
def test_a_change_that_allows_a_second_writer_is_reported_without_an_overlap(
    old: Keys, new: Keys, workers: int, expected: list[str]
) -> None:
    assert summary(writer_findings(change(old, new, workers=workers))) == expected


@pytest.mark.parametrize(("replicas", "prune", "count"), [(1, False, 1), (1, True, 1), (0, False, 0)])
def test_a_renamed_service_writes_beside_its_predecessor_even_with_prune(
    replicas: int, prune: bool, count: int
) -> None:
    plan = planned(site(FILES), site(FILES | on(replicas=replicas), name="renamed"), prune=prune)
    assert summary(writer_findings(plan)) == [f"error two-writers {APP}"] * count


# ---- changes that Docker ignores ----

SPREAD = {"deploy": {"replicas": 2, "placement": {"preferences": [{"spread": "node.labels.zone"}]}}}


def at_most(count: int) -> Keys:
    return {"deploy": {"replicas": 2, "placement": {"max_replicas_per_node": count}}}


@pytest.mark.parametrize(
    ("new", "nodes", "workers", "count"),
    [
        (at_most(1), ("m1", "m1"), 1, 1),
        (at_most(1), ("m1", "w1"), 1, 0),
        (at_most(2), ("m1", "m1"), 1, 0),
        (at_most(1) | NEW_IMAGE, ("m1", "m1"), 1, 0),
        (SPREAD, ("m1", "m1"), 1, 1),
        (SPREAD, ("m1", "m1"), 0, 0),
    ],
)
def test_a_new_placement_is_ignored_if_it_would_move_a_task_that_stays(
    new: Keys, nodes: tuple[str, ...], workers: int, count: int
) -> None:
    assert len(list(ignored_findings(change(on(replicas=2), new, workers=workers, nodes=nodes)))) == count


@pytest.mark.parametrize(
    ("old", "new", "count"),
    [
        ({}, {"container_name": "a"}, 1),
        ({"container_name": "a"}, {}, 0),
        ({}, {"x-note": "a", "restart": "always"}, 0),
        (on(restart_policy={"delay": "1s"}), {"restart": "always"}, 1),
        ({}, {"ports": ["127.0.0.1:80:80"]}, 1),
        ({}, {"ports": ["0.0.0.0:80:80"]}, 0),
    ],
)
def test_a_key_that_never_reaches_the_swarm_is_reported_when_it_changes(old: Keys, new: Keys, count: int) -> None:
    assert summary(ignored_findings(change(old, new))) == ["warning ignored"] * count


@pytest.mark.parametrize(
    ("mode", "in_file", "count"), [("never", "app:1", 1), ("always", "app:1", 0), ("never", "app:2", 0)]
)
def test_an_image_that_was_set_by_hand_stays_until_it_is_resolved_or_the_file_names_another(
    mode: str, in_file: str, count: int
) -> None:
    deployed = site({}).services[APP]
    labels = {**deployed.labels, "com.docker.stack.image": "app:1"}
    spec = replace(deployed.with_container(image="app:hotfix"), labels=labels)
    plan = change({}, {"image": in_file}, spec=spec, task_specs=(spec.task,))
    plan.options = Options(resolve_image=mode)
    assert summary(ignored_findings(plan)) == ["warning ignored image"] * count


@pytest.mark.parametrize(("is_edited", "new", "count"), [(True, {}, 1), (False, {}, 0), (True, NEW_IMAGE, 0)])
def test_an_edited_file_is_ignored_unless_its_service_restarts(is_edited: bool, new: Keys, count: int) -> None:
    plan = change({"volumes": ["/etc/app.conf:/app.conf:ro"]}, new)
    plan.running = replace(plan.running, edited_paths=frozenset(["/etc/app.conf" if is_edited else "/other"]))
    assert summary(ignored_findings(plan)) == ["warning ignored volumes"] * count


SUBNET = {"ipam": {"config": [{"subnet": "10.7.0.0/24"}]}}


@pytest.mark.parametrize(
    ("old", "new", "keys"),
    [({}, {"attachable": True}, ["attachable"]), ({}, SUBNET, ["ipam"]), (SUBNET, {"driver": "overlay"}, [])],
)
def test_a_network_that_exists_keeps_its_settings(old: Keys, new: Keys, keys: list[str]) -> None:
    plan = planned(site({}, networks={"default": old}), site({}, networks={"default": new}))
    assert [finding.excerpts[0].text.partition(":")[0] for finding in ignored_findings(plan)] == keys


# ---- services that are not well before the deploy ----

RUNS, WAITS = TaskNow(1, "m1"), TaskNow(2, "", Activity.WAITING)
FINISHED = TaskNow(1, "m1", Activity.FINISHED)


def sick(code: str, *tasks: TaskNow, certainty: Certainty = Certainty.CERTAIN, **state: Any) -> Keys:
    return {"state": ServiceNow(tasks, **state), "problem": LiveFinding(code, certainty, "The cause.", "")}


def ends_at(available: int, desired: int) -> Keys:
    return {"lacking": {APP: (available, desired)}}


@pytest.mark.parametrize(
    ("running", "rollouts", "expected"),
    [
        (sick("pending", RUNS, WAITS), [ends_at(1, 2)], ["warning already-broken present"]),
        (sick("pending", RUNS, WAITS), [ends_at(1, 2), ends_at(0, 2)], ["error already-broken present"]),
        (sick("pending", WAITS), [ends_at(0, 1)], ["warning already-broken present"]),
        (sick("starting", RUNS, WAITS), [ends_at(0, 2)], []),
        (sick("pending", RUNS, WAITS), [], ["warning update-stuck present"]),
        (sick("update-stuck", RUNS, WAITS), [], ["error update-stuck present"]),
        (sick("pending", RUNS, replace(WAITS, node="m1")), [], []),
        (sick("pending", WAITS, certainty=Certainty.UNKNOWN), [], ["warning already-broken doubt"]),
        (sick("finished", FINISHED), [], ["warning already-broken present"]),
        (
            sick("exit", RUNS, failures={CURRENT: Failure(FailureKind.EXIT)}),
            [ends_at(0, 1)],
            ["error no-start present"],
        ),
        ({"may_hide_a_fault": True}, [], ["warning already-broken dump"]),
    ],
)
def test_a_broken_service_is_an_error_only_if_the_deploy_stops_a_task_that_serves(
    running: Keys, rollouts: list[Keys], expected: list[str]
) -> None:
    assert summary(present_findings(change({}, {}, *rollouts, **running))) == expected


@pytest.mark.parametrize(
    ("running", "rollout", "bases"),
    [
        (sick("pending", WAITS), {}, []),
        (sick("pending", WAITS), ends_at(0, 1), [Basis.SIMULATED]),
        (sick("pending", WAITS, certainty=Certainty.LIKELY), {}, [Basis.NOT_KNOWN]),
        (sick("stalled", WAITS), {}, [Basis.NOT_KNOWN]),
        (sick("stalled", RUNS, WAITS), {}, []),
        ({"may_hide_a_fault": True}, {}, [Basis.NOT_KNOWN]),
    ],
)
def test_a_service_that_is_down_passes_the_limit_only_if_dockers_rules_repair_it(
    running: Keys, rollout: Keys, bases: list[Basis]
) -> None:
    found = present_findings(change({}, NEW_IMAGE, rollout, limit=S, **running))
    assert [each.basis for each in found if (each.level, each.code) == ("error", "downtime")] == bases


@pytest.mark.parametrize(
    ("keys", "activity", "is_clean", "count"),
    [
        ({"x-sim": {"role": "job"}}, Activity.FINISHED, True, 0),
        ({"x-sim": {"role": "job"}}, Activity.GIVEN_UP, False, 1),
        (on(restart_policy={"condition": "none"}), Activity.FINISHED, True, 0),
        (on(restart_policy={"delay": "60s"}), Activity.RESTARTING, True, 0),
        (on(restart_policy={"delay": "60s"}), Activity.RESTARTING, False, 1),
        (on(restart_policy={"delay": "59s"}), Activity.RESTARTING, True, 1),
    ],
)
def test_a_service_that_is_meant_to_end_is_not_down(keys: Keys, activity: Activity, is_clean: bool, count: int) -> None:
    running = sick("restarting", TaskNow(1, "m1", activity))
    plan = change(keys, {}, limit=S, last_exit_is_clean=is_clean, **running)
    assert summary(present_findings(plan)) == ["error downtime present"] * count


@pytest.mark.parametrize(
    ("code", "is_dropped", "available", "needs_force", "takes_a_task"),
    [
        ("update-stuck", False, 0, True, True),
        ("update-stuck", False, 1, False, False),
        ("pending", False, 0, False, False),
        ("pending", True, 1, True, False),
    ],
)
def test_a_blocked_update_needs_force_if_the_scheduler_drops_its_waiting_task(
    code: str, is_dropped: bool, available: int, needs_force: bool, takes_a_task: bool
) -> None:
    plan = change({}, {}, ends_at(available, 1), **sick(code, RUNS, replace(WAITS, slot=1, is_dropped=is_dropped)))
    finding = as_dropped_task(plan, APP, Finding("error", "update-stuck", "it never finishes"))
    assert ("--force" in str(finding.details), "1/1 to 0/1" in finding.message) == (needs_force, takes_a_task)


@pytest.mark.parametrize(("rollout", "count"), [({}, 1), ({"failed": {APP: "paused"}}, 0), (BLOCKED, 0)])
def test_a_broken_service_is_left_to_the_rule_that_reports_its_new_tasks(rollout: Keys, count: int) -> None:
    plan = change({}, NEW_IMAGE, ends_at(0, 1) | rollout, **sick("pending", WAITS))
    assert summary(present_findings(plan)) == ["warning already-broken present"] * count


@pytest.mark.parametrize(
    ("mode", "new", "nodes", "count"),
    [
        ("global", NEW_IMAGE, ("m1", "w1"), 1),
        ("global", NEW_IMAGE, ("m1",), 0),
        ("global", {}, ("m1", "w1"), 0),
        ("replicated", NEW_IMAGE, ("w1",), 0),
    ],
)
def test_only_a_global_service_keeps_its_old_task_on_a_paused_node(
    mode: str, new: Keys, nodes: tuple[str, ...], count: int
) -> None:
    plan = change(on(mode=mode), new, workers=1, nodes=nodes)
    plan.scenario = plan.scenario.but(cluster={"nodes": {"w1": {"availability": "pause"}}})
    assert summary(present_findings(plan)) == ["warning update-stuck paused"] * count


# ---- host paths ----


@pytest.mark.parametrize(
    ("kind", "source", "expected"),
    [("bind", "./a", True), ("bind", "/a", False), ("bind", "C:\\a", False), ("volume", "a", False)],
)
def test_only_a_bind_mount_without_a_root_or_a_drive_is_relative(kind: str, source: str, expected: bool) -> None:
    assert is_relative(Mount(type=kind, source=source, target="/a")) is expected


def test_a_mounted_path_is_edited_if_a_file_in_it_differs_apart_from_the_stack_file(tmp_path: Path) -> None:
    files = {
        "old": {"same/a": "1", "same/site.yml": "1", "text/a": "1", "text/b": "1", "names/a": "1", "file": "1"},
        "new": {"same/a": "1", "same/site.yml": "22", "text/a": "1", "text/b": "22", "names/b": "1", "file": "22"},
    }
    files["new"]["only-new"] = "1"
    volumes = [f"./{name}:/{name}" for name in ("same", "text", "names", "file", "only-new")]
    stack = json.dumps({"services": {"app": {"image": "app:1", "volumes": volumes}}})
    for version, own in files.items():
        for name, text in {**own, "site.yml": stack}.items():
            (tmp_path / version / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / version / name).write_text(text)
    old, new = (load_stack([str(tmp_path / version / "site.yml")], name="site", env={}) for version in files)
    assert sorted(Path(source).name for source in edited_since(old, new) or ()) == ["file", "names", "text"]
    assert edited_since(new, new) is None


@pytest.mark.parametrize(
    ("volume", "may_be_elsewhere", "is_respelled", "assumptions"),
    [
        ("{here}/conf:/other", False, True, 0),
        ("/srv/conf:/conf", False, False, 0),
        ("/srv/conf:/conf", True, True, 1),
        ("/srv/conf:/other", True, False, 0),
        ("/srv/myconf:/conf", True, False, 0),
    ],
)
def test_a_running_path_gets_the_files_spelling_if_the_deploy_leaves_it_as_it_is(
    volume: str, may_be_elsewhere: bool, is_respelled: bool, assumptions: int
) -> None:
    old, new = (site({"volumes": [each]}).stack for each in (volume.format(here=Path.cwd()), "./conf:/conf"))
    running = with_paths_as_in(new, from_files(old, "the swarm", {}), may_be_elsewhere)
    tasks = running.services[APP].spec.task, *running.services[APP].task_specs
    assert [is_relative(task.container.mounts[0]) for task in tasks] == [is_respelled] * 2
    assert len(running.assumptions) == assumptions
