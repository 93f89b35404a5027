"""The problems and steps of `why`, for small dumps that the tests write instead of simulating them."""

import json
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import pytest

from swarmsim.advice.findings.finding import Basis, Fix
from swarmsim.advice.why.diagnosis import Certainty, LiveFinding, force
from swarmsim.advice.why.pending import NOT_RETRIED
from swarmsim.advice.why.remedies import Remedies
from swarmsim.advice.why.services import Diagnosis, diagnose
from swarmsim.advice.why.swarm import ExaminedSwarm
from swarmsim.scenario.docker_import.inspect_output import InspectedObjects
from swarmsim.scenario.docker_import.present import read_present

Json = dict[str, Any]
NOW = 10_000  # in seconds since the service was created
GIB = 1 << 30
VOLUME = {"Mounts": [{"Type": "volume", "Source": "data", "Target": "/data"}]}


def at(seconds: int) -> str:
    return datetime.fromtimestamp(1_700_000_000 + seconds, UTC).isoformat()


def node(name: str, state: str = "ready", availability: str = "active", **labels: str) -> Json:
    resources = {"NanoCPUs": 10**9, "MemoryBytes": 2 * GIB}
    return {
        "ID": name,
        "Spec": {"Role": "manager" if name == "m1" else "worker", "Availability": availability, "Labels": labels},
        "Description": {"Hostname": name, "Platform": {"OS": "linux", "Architecture": "amd64"}, "Resources": resources},
        "Status": {"State": state},
        **({"ManagerStatus": {"Leader": True, "Reachability": "reachable"}} if name == "m1" else {}),
    }


def template(image: str = "app:1", container: Json | None = None, **keys: Any) -> Json:
    return {"ContainerSpec": {"Image": image, **(container or {})}, **keys}


def on(*constraints: str, **keys: Any) -> Json:
    return template(Placement={"Constraints": constraints}, **keys)


def task(state: str, node: str = "m1", slot: int = 1, created: int = 0, error: str = "", **keys: Any) -> Json:
    """Return a task. One that has ended did so at `ended`, or else at once."""
    changed = at(keys.pop("ended", created + 1))
    status = {
        "State": state,
        "Err": error,
        "Timestamp": changed,
        "ContainerStatus": {"ExitCode": 3 * (state == "failed")},
    }
    desired = "shutdown" if state in ("failed", "shutdown", "complete") else "running"
    times = {"CreatedAt": at(created), "UpdatedAt": changed}
    return {"Slot": slot, "NodeID": node, "Status": status, "DesiredState": desired, **times, **keys}


def waiting(slot: int = 1, created: int = 0, error: str = "no suitable node", **keys: Any) -> Json:
    return task("pending", "", slot, created, error, **keys)


def examined(
    spec: Json,
    tasks: Sequence[Json],
    nodes: Sequence[Json] = (),
    previous: Json | None = None,
    update: str = "",
    updated: int = 0,
    **keys: Any,
) -> ExaminedSwarm:
    """Read a dump with m1, the other nodes, and the service `app`. `keys` go into the spec of the service."""
    mode = {"Replicated": {"Replicas": len({each["Slot"] for each in tasks})}}
    own = {"Name": "app", "Mode": mode, "TaskTemplate": spec, **keys}
    service = {"ID": "s", "CreatedAt": at(0), "UpdatedAt": at(updated), "Spec": own}
    if previous:
        service["PreviousSpec"] = {**own, "TaskTemplate": previous}
    if update:
        service["UpdateStatus"] = {"State": update, "StartedAt": at(updated)}
    listed = [{"ID": f"t{n}", "ServiceID": "s", "Spec": spec, **each} for n, each in enumerate(tasks)]
    info = {"SystemTime": at(NOW), "Swarm": {"LocalNodeState": "active"}}
    inspected = InspectedObjects.of([("dump.json", json.dumps([node("m1"), *nodes, service, *listed, info]))])
    return ExaminedSwarm(inspected, read_present(inspected))


def diagnosis(*args: Any, **keys: Any) -> Diagnosis:
    swarm = examined(*args, **keys)
    return diagnose(swarm, swarm.present.services["app"])


def problem(*args: Any, **keys: Any) -> LiveFinding:
    (only,) = diagnosis(*args, **keys).problems
    return only


def verbs(found: LiveFinding) -> list[str]:
    """Return the Docker command of each step without its arguments, or "" for a step without a command."""
    return [" ".join(step.command.split()[1:3]) for step in found.steps]


# ---- tasks without a node ----

SSD, WORKER = "node.labels.disk == ssd", "node.role == worker"


@pytest.mark.parametrize(
    ("constraints", "nodes", "command"),
    [
        ([WORKER], [node("w1", availability="drain")], "docker node update --availability active w1"),
        (
            [WORKER],
            [node("w1", "down"), node("w2", availability="pause")],
            "docker node update --availability active w2",
        ),
        ([WORKER], [node("w1", "down")], ""),
        ([SSD], [], "docker node update --label-add disk=ssd m1"),
        ([SSD], [node("w1")], "docker node update --label-add disk=ssd NODE"),
        ([SSD], [node("w1", disks="ssd")], "docker node update --label-add disk=ssd w1"),
        ([WORKER], [], "docker service inspect --format '{{json .Spec.TaskTemplate.Placement}}' app"),
        (
            ["node.labels.a != b", WORKER],
            [node("w1", a="b")],
            "docker service inspect --format '{{json .Spec.TaskTemplate.Placement}}' app",
        ),
    ],
)
def test_the_step_for_a_pending_task_changes_the_node_that_comes_closest(
    constraints: list[str], nodes: list[Json], command: str
) -> None:
    found = problem(on(*constraints), [waiting()], nodes)
    assert (found.code, found.certainty, found.limitation) == ("pending", Certainty.CERTAIN, "")
    assert [(step.command, step.is_conditional) for step in found.steps] == [(command, command.endswith("NODE"))]


@pytest.mark.parametrize(
    ("spec", "tasks", "command"),
    [
        (
            template(Resources={"Reservations": {"MemoryBytes": GIB}}),
            [task("running"), task("running", slot=2), waiting(3)],
            "service scale app=2",
        ),
        (template(Resources={"Reservations": {"MemoryBytes": 3 * GIB}}), [waiting()], "TaskTemplate.Resources"),
        (template(LogDriver={"Name": "loki"}), [waiting()], "plugin ls"),
        (template("app:1@sha256:0", Placement={"Platforms": [{"OS": "windows"}]}), [waiting()], "inspect app:1 "),
    ],
)
def test_a_task_without_room_gets_the_step_for_its_obstacle(spec: Json, tasks: list[Json], command: str) -> None:
    (step,) = problem(spec, tasks).steps
    assert command in f"{step.command} "


@pytest.mark.parametrize(
    ("error", "service", "certainty", "expected"),
    [
        ("no suitable node", {}, Certainty.UNKNOWN, ["service ps"]),
        ("no suitable node", {"updated": 60}, Certainty.CERTAIN, ["service update"]),
        ("no suitable node", {"update": "completed"}, Certainty.LIKELY, ["service ps", "service update"]),
        ("", {"update": "completed"}, Certainty.UNKNOWN, ["service ps"]),
        ("no suitable node (missing plugin)", {"updated": 60}, Certainty.UNKNOWN, ["service ps"]),
        ("no suitable node (cannot fulfill volumes)", {"updated": 60}, Certainty.UNKNOWN, ["service ps"]),
    ],
)
def test_a_task_that_a_node_could_take_needs_force_only_if_its_service_has_changed(
    error: str, service: Json, certainty: Certainty, expected: list[str]
) -> None:
    found = problem(template(), [waiting(error=error)], **service)
    assert (found.code, found.certainty, verbs(found)) == ("pending", certainty, expected)
    assert (found.limitation == NOT_RETRIED) is ("service update" in expected)


def test_a_dropped_task_needs_both_a_node_and_force_so_neither_step_is_simulated() -> None:
    swarm = examined(on(SSD), [waiting()], updated=60)
    service = swarm.present.services["app"]
    (found,) = Remedies(swarm, service).tested(diagnose(swarm, service)).problems
    assert (verbs(found), found.limitation) == (["node update", "service update"], NOT_RETRIED)
    assert [(step.is_conditional, step.simulated, step.costs) for step in found.steps] == [(True, "", ())] * 2


@pytest.mark.parametrize(
    ("order", "old_is_desired", "code", "limitation"),
    [
        ("start-first", "running", "update-stuck", "update-waits-forever"),
        ("start-first", "shutdown", "starting", ""),
        ("stop-first", "shutdown", "starting", ""),
    ],
)
def test_an_update_is_stuck_only_if_the_old_task_keeps_the_place_of_the_new_one(
    order: str, old_is_desired: str, code: str, limitation: str
) -> None:
    old, new = (template(image, Resources={"Reservations": {"MemoryBytes": 2 * GIB}}) for image in ("app:1", "app:2"))
    tasks = [task("running", Spec=old, DesiredState=old_is_desired), waiting(created=60)]
    found = problem(new, tasks, previous=old, update="updating", updated=60, UpdateConfig={"Order": order})
    assert (found.code, found.limitation) == (code, limitation)
    assert found.steps[0].entry is None or found.steps[0].entry["force"] is True


@pytest.mark.parametrize(("earlier_nodes", "step_for"), [(["w2"], "w2"), (["w1", "w2"], "NODE")])
def test_a_pending_service_with_data_is_sent_to_the_node_that_has_it(earlier_nodes: list[str], step_for: str) -> None:
    earlier = [task("shutdown", name, created=1000 * n, ended=1000 * n + 900) for n, name in enumerate(earlier_nodes)]
    found = problem(on(SSD, container=VOLUME), [*earlier, waiting(created=5000)], [node("w1"), node("w2")])
    assert found.steps[0].command.split()[-1] == step_for
    assert ("w2" in found.caution) is (step_for == "w2")


@pytest.mark.parametrize(("mode", "expected"), [("Global", ["node update"]), ("GlobalJob", [])])
def test_a_later_label_helps_a_global_service_but_not_a_job(mode: str, expected: list[str]) -> None:
    found = problem(on(SSD), [], Mode={mode: {}})
    assert (found.code, verbs(found)) == ("no-node", expected)


# ---- tasks on their way ----


@pytest.mark.parametrize(("age", "code"), [(605, "starting"), (606, "stalled")])
def test_a_task_has_stalled_after_its_restart_delay_and_ten_minutes(age: int, code: str) -> None:
    assert problem(template(), [task("preparing", created=NOW - age)]).code == code


@pytest.mark.parametrize(("age", "code"), [(1800, "starting"), (1900, "stalled")])
def test_a_task_has_not_stalled_while_its_probes_may_be_timing_out(age: int, code: str) -> None:
    spec = template(container={"Healthcheck": {"Test": ["CMD", "probe"], "Retries": 20}})

    assert problem(spec, [task("starting", created=NOW - age)]).code == code


@pytest.mark.parametrize(("age", "text"), [(119, "119 seconds"), (120, "2 minutes"), (7200, "2 hours")])
def test_the_age_of_a_waiting_task_has_the_largest_unit_that_fits_twice(age: int, text: str) -> None:
    assert f"is {text} old" in problem(on(SSD), [waiting(created=NOW - age)]).details[-1]


def test_each_kind_of_fault_is_one_problem_and_the_worst_comes_first() -> None:
    tasks = [task("complete"), waiting(2), waiting(3), task("failed", slot=4, ended=5000), task("running", slot=5)]
    found = diagnosis(on(SSD, RestartPolicy={"Condition": "none"}), tasks).problems
    assert [each.code for each in found] == ["given-up", "pending", "finished"]
    assert not any(each.limitation for each in found)


@pytest.mark.parametrize(("last", "attempts", "remarks"), [("failed", 1, 0), ("running", 1, 2), ("running", 2, 1)])
def test_used_up_attempts_are_a_limitation_once_the_task_has_failed_and_a_remark_before(
    last: str, attempts: int, remarks: int
) -> None:
    tasks = [task("failed", ended=4000), task(last, created=4000, ended=8000)]
    found = diagnosis(template(RestartPolicy={"Condition": "any", "MaxAttempts": attempts}), tasks)
    assert [each.limitation for each in found.problems] == ["attempts-used-up"] * (last == "failed")
    assert len(found.remarks) == remarks


@pytest.mark.parametrize(
    ("former", "container", "codes", "remarks"),
    [
        (node("w1", "down"), VOLUME, ["data-left-behind"], 1),
        (node("w1", availability="drain"), VOLUME, ["data-left-behind"], 1),
        (node("w1"), VOLUME, [], 1),
        (node("w1", "down"), {}, [], 0),
    ],
)
def test_a_move_away_from_a_volume_is_a_problem_while_its_node_is_unavailable(
    former: Json, container: Json, codes: list[str], remarks: int
) -> None:
    tasks = [task("shutdown", "w1", ended=900), task("running", created=900)]
    found = diagnosis(template(container=container), tasks, [former])
    assert [each.code for each in found.problems] == codes
    assert ["from w1 to m1" in remark for remark in found.remarks] == [True] * remarks
    assert all(each.cause.startswith("It runs on m1") for each in found.problems)


# ---- updates ----

OLD, NEW = template("app:1"), template("app:2")
CRASHES = [task("failed", created=NOW - 20), task("failed", created=NOW - 10), task("ready", created=NOW - 2)]


@pytest.mark.parametrize(
    ("new", "other", "update", "rollback_at"),
    [
        (CRASHES, OLD, "paused", 0),
        (CRASHES, template("app:0"), "paused", None),
        (CRASHES, None, "paused", 0),
        (CRASHES, None, "rollback_paused", None),
        ([task("preparing", created=100)], OLD, "updating", 1),
    ],
)
def test_a_rollback_is_offered_if_it_is_safe_and_comes_first_if_the_new_spec_fails(
    new: list[Json], other: Json | None, update: str, rollback_at: int | None
) -> None:
    others = [task("running", slot=2, Spec=other)] if other else []
    found = problem(NEW, [*new, *others], previous=OLD, update=update, updated=100)
    steps = verbs(found)
    assert (steps.index("service rollback") if "service rollback" in steps else None) == rollback_at
    assert ("--force" in found.caution) is (other is not None)
    assert found.limitation == ("update-waits-forever" if update == "updating" else "update-paused")


@pytest.mark.parametrize(
    ("age", "other", "expected"),
    [(121, OLD, ["service update"]), (120, OLD, ["service rollback"]), (120, template("app:0"), []), (121, NEW, [])],
)
def test_a_paused_update_is_resumed_only_if_a_new_task_has_run_for_minutes(
    age: int, other: Json, expected: list[str]
) -> None:
    tasks = [task("running", created=NOW - age), task("running", slot=2, Spec=other)]
    found = problem(NEW, tasks, previous=OLD, update="paused", updated=100)
    assert (found.code, verbs(found)) == ("update-paused", ["service logs", *expected])


@pytest.mark.parametrize(
    ("order", "action", "limitation"),
    [
        ("start-first", "continue", "start-first-retries-forever"),
        ("stop-first", "continue", ""),
        ("start-first", "pause", ""),
    ],
)
def test_a_failing_update_retries_forever_only_with_start_first_and_continue(
    order: str, action: str, limitation: str
) -> None:
    config = {"Order": order, "FailureAction": action}
    assert problem(NEW, CRASHES, previous=OLD, update="updating", UpdateConfig=config).limitation == limitation


@pytest.mark.parametrize(
    ("update", "codes"), [("completed", []), ("updating", ["updating"]), ("rollback_completed", ["rolled-back"])]
)
def test_the_status_of_an_update_is_a_problem_even_if_all_tasks_run(update: str, codes: list[str]) -> None:
    assert [each.code for each in diagnosis(NEW, [task("running")], update=update).problems] == codes


@pytest.mark.parametrize(("specs", "count"), [([NEW], 0), ([OLD], 1), ([OLD, NEW], 0)])
def test_the_listed_image_gets_a_remark_if_no_task_runs_it(specs: list[Json], count: int) -> None:
    tasks = [task("running", slot=slot, Spec=spec) for slot, spec in enumerate(specs, 1)]
    runs = diagnosis(NEW, tasks, previous=OLD, update="paused").runs
    assert (len(runs), sum("shows app:2" in text for text in runs)) == (len(specs), count)


@pytest.mark.parametrize(
    ("container", "new", "warns"),
    [(VOLUME, CRASHES, True), ({}, CRASHES, False), (VOLUME, [task("preparing", created=100)], False)],
)
def test_a_rollback_does_not_undo_what_a_new_container_has_written(
    container: Json, new: list[Json], warns: bool
) -> None:
    old, spec = template("app:1", container), template("app:2", container)
    found = problem(spec, [*new, task("running", slot=2, Spec=old)], previous=old, update="updating", updated=100)
    (rollback,) = (step for step in found.steps if step.entry == {"rollback": "app"})
    assert ("volumes" in rollback.text) is warns


# ---- the simulation of steps ----


def simulated(swarm: ExaminedSwarm, *steps: Fix) -> LiveFinding:
    """Return a problem with these steps, after they have been tested."""
    service = swarm.present.services["app"]
    untested = LiveFinding("pending", Certainty.CERTAIN, "", "", steps=steps)
    return Remedies(swarm, service).tested(replace(diagnose(swarm, service), problems=(untested,))).problems[0]


def label(value: str) -> Fix:
    return Fix.run(f"label {value}", "", {"label": "m1", "labels": {"disk": value}})


def test_a_step_that_starts_the_task_is_kept_and_costs_nothing() -> None:
    (step,) = simulated(examined(on(SSD), [waiting()]), label("ssd")).steps
    assert "1/1 after" in step.simulated and "assumed" in step.simulated
    assert "down" not in step.simulated and step.costs == ()


@pytest.mark.parametrize(
    ("step", "flaw"), [(label("hdd"), "left at 0/1"), (Fix.run("demote", "", {"demote": "m1"}), "refuses")]
)
def test_a_step_that_never_works_is_dropped_with_its_reason(step: Fix, flaw: str) -> None:
    found = simulated(examined(on(SSD), [waiting()]), step)
    assert found.steps == ()
    assert "no remedy" in found.details[0] and flaw in found.details[0]


@pytest.mark.parametrize(("order", "costs"), [("stop-first", [("downtime", Basis.SIMULATED)]), ("start-first", [])])
def test_a_restart_costs_the_downtime_that_a_run_shows(order: str, costs: list[tuple[str, Basis]]) -> None:
    swarm = examined(template(), [task("running")], UpdateConfig={"Order": order})
    (step,) = simulated(swarm, force("app", "")).steps
    assert [(cost.rule, cost.basis) for cost in step.costs or ()] == costs
    assert ("without downtime" in step.simulated) is (not costs)


def test_a_step_that_runs_a_job_again_comes_after_one_that_only_looks() -> None:
    mode = {"ReplicatedJob": {"MaxConcurrent": 1, "TotalCompletions": 1}}
    swarm = examined(template(RestartPolicy={"Condition": "none"}), [task("failed", slot=0)], Mode=mode)
    look, again = simulated(swarm, force("app", ""), Fix("Look.")).steps
    assert (look.costs, [cost.rule for cost in again.costs or ()]) == ((), ["two-instances"])
    assert "a task starts" in again.simulated
