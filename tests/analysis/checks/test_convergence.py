"""The convergence check: each failing clause of docs/checks.md, the exemptions, and the UNKNOWN cases."""

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.analysis.checks import (
    FAIL,
    PASS,
    UNKNOWN,
    BoundExpectation,
    Convergence,
    ConvergenceWatch,
    Verdict,
    dispatch_events,
)
from swarmsim.api.states import Availability, NodeState, TaskState, UpdateState
from swarmsim.trace.events import (
    BecameLeader,
    ContainerExited,
    ContainerStarted,
    HostCrashed,
    NodeChanged,
    RestartRefused,
    ServiceChanged,
    SteppedDown,
    SwarmReady,
    TaskChanged,
    TaskNotPlaced,
    TaskPlaced,
)
from tests.analysis.checks.story import SECOND, S, Story

LONG = 300.0  # longer than every bound


def judge(story: Story, end: float = LONG, expectation: BoundExpectation | None = None) -> Verdict:
    check = Convergence(expectation)
    return check.verdict(dispatch_events(story.end(end), [check]))


def reasons(story: Story) -> list[str]:
    watch = ConvergenceWatch()
    for recorded in story.trace:
        watch.on_event(recorded)
    assert watch.converged == (watch.reasons() == [])
    return watch.reasons()


def healthy() -> Story:
    """Return a story with one service whose only task runs on w1."""
    return Story().service().running()


def test_converged_swarm_passes() -> None:
    verdict = judge(healthy())

    assert (verdict.state, verdict.seen, verdict.details) == (PASS, "0.0 s after the start, bound 17.5 s", ())
    assert verdict.always


# ---- each clause fails ---------------------------------------------------------------------------------------
def job(**settings: Any) -> Story:
    return Story().service(mode="replicated-job", iteration=0, completions=2, **settings)


def global_service(**settings: Any) -> Story:
    """Return a story with a global service that runs on all five nodes."""
    story = Story().service(mode="global", replicas=0, **settings)
    for name in (*story.managers, *story.workers):
        story.running(f"t-{name}", name, slot=0, name=f"web.{name}")
    return story


#: The expected reason, and a story that causes it.
FAILS: dict[str, Story] = {
    "no manager leads": healthy().add(SteppedDown("m1", 2, "no quorum")),
    # -- a slot is empty, or there are too many
    "web: 1 of 2 slots are filled": healthy().service(replicas=2),
    "web: 2 of 1 slots are filled": healthy().running("t2", "w2", slot=2),
    "web.w1: no task": global_service().task("t-w1", S.RUNNING, action="REMOVE").exits("t-w1", "w1"),
    # -- exactly one task
    "web.1: 2 tasks are desired": healthy().running("t2", "w2"),
    # -- up to date
    "web.1: its task is not up to date": healthy().service(template="t2"),
    # -- on a READY node
    "web.1: its task is on w1, which is DOWN": healthy().node("w1", state=NodeState.DOWN),
    "web.1: its task is on w1, which is UNKNOWN": healthy().node("w1", state=NodeState.UNKNOWN),
    "web.1: its task is on w1, which is DISCONNECTED": healthy().node("w1", state=NodeState.DISCONNECTED),
    "web.1: its task is on w1, which is gone": healthy().node("w1", action="REMOVE"),
    # -- its container really running
    "web.1: its container is not running on w1, though the managers report RUNNING": healthy().exits(),
    "web.1: its container is not running on w2, though the managers report RUNNING": Story()
    .service()
    .task(node="w2")
    .runs(),
    # -- and no other container of it on READY nodes
    "web: 1 more containers are running than desired, on w1, w2": healthy()
    .task("t0", S.SHUTDOWN, desired=S.SHUTDOWN)
    .runs("t0", "w2"),
    "web: 1 more containers are running than desired, on w1": healthy()
    .task("t1", S.SHUTDOWN, desired=S.REMOVE)
    .service(action="REMOVE"),
    # -- a task that is not running
    "web.1: its task is NEW": Story().service().task("t1", S.NEW),
    "web.1: its task is PENDING": Story().service().task("t1", S.PENDING),
    "web.1: its task is PREPARING": Story().service().task("t1", S.PREPARING),
    "web.1: its task is READY, to start later": Story().service().task("t1", S.READY, desired=S.READY),
    "web.1: its task is REJECTED: no such image": Story().service().task("t1", S.REJECTED, error="no such image"),
    "web.1: its task is FAILED: task: non-zero exit (1)": Story()
    .service()
    .task("t1", S.FAILED, error="task: non-zero exit (1)"),
    # -- no suitable node, with the scheduler's message
    "web.1: its task is PENDING: no suitable node (insufficient resources on 5 nodes)": Story()
    .service()
    .task("t1", S.PENDING)
    .add(TaskNotPlaced("t1", "web.1", "no suitable node (insufficient resources on 5 nodes)")),
    # -- jobs
    "web: 1 of 2 completed": job().task("t1", S.COMPLETE, desired=S.COMPLETE, iteration=0),
    "web: 0 of 2 completed": job().task("t1", S.COMPLETE, iteration=0).service(iteration=1),
    "web.2: its task is RUNNING": job()
    .task("t1", S.COMPLETE, iteration=0)
    .running("t2", "w2", slot=2, desired=S.COMPLETE, iteration=0),
    "web.w2: no task for the job's current run": Story(0, 0)
    .node("w2", action="CREATE")
    .service(mode="global-job", iteration=1)
    .task("t0", S.COMPLETE, slot=0, node="w2", iteration=0),
    # -- global services and their nodes
    "web.w1: its task is still desired on w1, which is drained": global_service().node(
        "w1", availability=Availability.DRAIN
    ),
    "web.w1: its task is still desired on w1, which is excluded by the constraints": global_service().service(
        constraints=("node.role == manager",)
    ),
}


@pytest.mark.parametrize("why", FAILS)
def test_each_failing_clause_gives_its_reason(why: str) -> None:
    assert why in reasons(FAILS[why])


@pytest.mark.parametrize("why", FAILS)
def test_after_the_bound_the_check_fails_with_the_reason(why: str) -> None:
    verdict = judge(FAILS[why])

    assert verdict.state is FAIL
    assert verdict.seen.startswith("not converged 300.0 s after the start, bound ")
    assert why in "\n".join((verdict.seen, *verdict.details))
    assert verdict.details[-1].startswith("bound ")


def test_removed_service_must_have_no_containers_even_if_its_task_is_still_desired() -> None:
    """The service is deleted first. Its task stays desired until the orchestrator handles the deletion."""
    assert reasons(healthy().service(action="REMOVE")) == ["web: 1 more containers are running than desired, on w1"]


def test_only_the_leftover_container_is_reported_when_the_slot_is_filled() -> None:
    story = healthy().task("t0", S.SHUTDOWN, desired=S.SHUTDOWN).runs("t0", "w2")

    assert reasons(story) == ["web: 1 more containers are running than desired, on w1, w2"]


def test_global_job_must_run_on_every_eligible_node() -> None:
    story = Story().service(mode="global-job", iteration=0)
    missing = len([r for r in reasons(story) if r.endswith("no task for the job's current run")])
    for name in (*story.managers, *story.workers):
        story.task(f"t-{name}", S.COMPLETE, slot=0, node=name, iteration=0)

    assert missing == 5
    assert reasons(story) == []


def test_global_job_need_not_run_on_a_node_that_joined_later() -> None:
    """SwarmKit's jobs orchestrator ignores node events (jobs/orchestrator.go `handleEvent`)."""
    story = Story(1, 0).service(mode="global-job", iteration=0, ends_alone=True)
    story.running("t1", "m1", slot=0, iteration=0).task("t1", S.COMPLETE).exits("t1", "m1")

    story.node("w9", action="CREATE")
    assert reasons(story) == []

    story.service(iteration=1)  # a new run must include all nodes
    assert reasons(story) == ["web.m1: no task for the job's current run", "web.w9: no task for the job's current run"]


def test_global_job_need_not_run_on_a_node_that_went_down_and_came_back() -> None:
    story = Story(1, 1).service(mode="global-job", iteration=0, ends_alone=True)
    story.task("t1", S.COMPLETE, slot=0, node="m1", iteration=0, name="web.m1")
    assert reasons(story) == ["web.w1: no task for the job's current run"]

    story.node("w1", state=NodeState.DOWN).node("w1", state=NodeState.READY)

    assert reasons(story) == []


def test_job_with_max_concurrent_zero_is_reported_with_that_reason() -> None:
    assert reasons(job(replicas=0)) == ["web: 0 of 2 completed, because its max-concurrent is 0"]


def test_job_waits_for_the_node_of_its_task_when_the_node_goes_down() -> None:
    """Nothing replaces the task: the jobs orchestrator ignores node events (jobs/orchestrator.go `handleEvent`)."""
    story = job().task("t1", S.COMPLETE, iteration=0).task("t2", S.ASSIGNED, slot=2, node="w1", iteration=0)

    story.node("w1", state=NodeState.DOWN)

    assert reasons(story) == ["web.2: its task is ASSIGNED on w1, which is DOWN, and a job waits for its node"]


def test_global_task_on_a_paused_node_is_left_unchanged() -> None:
    """The task is neither updated nor evicted (global.go `reconcileServicesOneNode`, constraint_enforcer.go)."""
    story = global_service().node("w1", availability=Availability.PAUSE)

    story.service(template="t2")
    assert [why.partition(":")[0] for why in reasons(story)] == ["web.m1", "web.m2", "web.m3", "web.w2"]

    story.service(template="t1", constraints=("node.role == manager",)).node("w2", availability=Availability.PAUSE)
    assert reasons(story) == []


def test_a_task_that_was_pending_when_its_service_changed_will_not_be_tried_again() -> None:
    """SwarmKit scheduler.go `noSuitableNode`: a task of an older spec version is not queued again."""
    story = Story().service(spec_version=1).task("t1", S.PENDING).add(TaskNotPlaced("t1", "web.1", "no suitable node"))
    assert reasons(story) == ["web.1: its task is PENDING: no suitable node"]

    story.service(spec_version=2)

    reason = "PENDING and will not be retried, because its service has changed since: no suitable node"
    assert reasons(story) == [f"web.1: its task is {reason}"]


def test_reason_for_a_restarting_task_includes_how_the_previous_task_ended() -> None:
    story = Story().service().task("t1", S.REJECTED, desired=S.SHUTDOWN, error="No such image: nope:1")

    story.task("t2", S.PREPARING, desired=S.READY)

    before = "the previous task was REJECTED: No such image: nope:1"
    assert reasons(story) == [f"web.1: its task is PREPARING, to start later: {before}"]

    story.task("t2", S.PREPARING, desired=S.RUNNING)

    assert reasons(story) == [f"web.1: its task is PREPARING: {before}"]


def test_reason_names_the_dead_node_that_an_update_waits_for() -> None:
    """A rolling update waits without limit for each new task (update/updater.go `updateTask`)."""
    story = Story().service(replicas=2).running("t1", "w1").running("t2", "w2", slot=2)
    story.service(template="t2", spec_version=2, update=UpdateState.UPDATING)
    story.task("t1", S.SHUTDOWN, desired=S.SHUTDOWN).exits("t1")
    story.task("t3", S.NEW, template="t2", spec_version=2).task("t3", S.ASSIGNED)

    story.node("w1", state=NodeState.DOWN)

    awaited = "the update waits indefinitely for web.1, assigned to w1, which is DOWN"
    assert reasons(story) == [
        "web.1: its task is ASSIGNED on w1, which is DOWN",
        f"web.2: its task is not up to date; {awaited}",
    ]

    story.task("t3", S.ASSIGNED, desired=S.SHUTDOWN)  # its successor runs elsewhere, but the update keeps waiting
    assert reasons(story) == [f"web.2: its task is not up to date; {awaited}"]

    story.task("t3", S.ASSIGNED, desired=S.RUNNING, action="REMOVE")
    assert reasons(story) == [
        "web.2: its task is not up to date; the update waits indefinitely for web.1, which was deleted"
    ]


def test_reason_names_the_unplaceable_task_that_an_update_waits_for() -> None:
    """With start-first the old task may hold what the new one needs (github:moby/moby#40797)."""
    story = healthy().running("t2", "w2", slot=2)
    story.service(replicas=2, template="t2", spec_version=2, update=UpdateState.UPDATING)
    story.task("t3", S.PENDING, template="t2", spec_version=2, node="")

    story.add(TaskNotPlaced("t3", "web.1", "no suitable node", (), "w1"))

    held = "the old web.1 on w1 holds what it needs, and with start-first stays until it runs"
    awaited = f"the update waits indefinitely for web.1, which is PENDING: no suitable node; {held}"
    assert reasons(story)[:2] == [
        f"web.1: 2 tasks are desired; {awaited}",
        f"web.2: its task is not up to date; {awaited}",
    ]


def test_reason_mentions_a_paused_update() -> None:
    story = healthy().service(
        template="t2", update=UpdateState.PAUSED, message="update paused due to failure of task x"
    )

    reason = "its task is not up to date; the update is paused (update paused due to failure of task x)"
    assert reasons(story) == [f"web.1: {reason}"]


def test_node_that_becomes_eligible_through_a_label_needs_a_global_task() -> None:
    story = Story().service(mode="global", replicas=0, constraints=("node.labels.zone == a",))
    before = reasons(story)
    story.node("w2", labels=(("zone", "a"),))
    after = reasons(story)
    story.running("t1", "w2", slot=0, name="web.w2")

    assert (before, after, reasons(story)) == ([], ["web.w2: no task"], [])


def test_long_list_of_slot_problems_is_truncated() -> None:
    story = Story().service(replicas=20)
    for i in range(1, 21):
        story.task(f"t{i}", S.PENDING, slot=i, name=f"web.{i}")

    lines = reasons(story)

    assert len(lines) == 9
    assert lines[0] == "web.1: its task is PENDING"
    assert lines[-1] == "web: 12 more slots have problems"


def test_placed_task_is_no_longer_reported_as_unplaceable() -> None:
    story = Story().service().task("t1", S.PENDING).add(TaskNotPlaced("t1", "web.1", "no suitable node"))
    story.add(TaskPlaced("t1", "web.1", "w1", 1, 0, "", "")).task("t1", S.ASSIGNED)

    assert reasons(story) == ["web.1: its task is ASSIGNED"]


# ---- exemptions ----
def left_empty() -> Story:
    """Return a story whose task has failed with no restart attempts left."""
    story = Story().service(condition="on-failure", max_attempts=1).task("t1", S.FAILED, desired=S.SHUTDOWN)
    return story.add(RestartRefused("t1", "web.1", "max attempts reached"))


PASSES: dict[str, tuple[Story, tuple[str, ...]]] = {
    "a slot whose attempts are used up": (left_empty(), ("web.1 left empty: max attempts reached",)),
    "a slot that the restart condition none leaves empty": (
        Story().service(condition="none").task("t1", S.COMPLETE, desired=S.SHUTDOWN),
        ("web.1 left empty: restart condition none",),
    ),
    "a service whose containers exit by themselves": (
        Story().service(ends_alone=True).task("t1", S.COMPLETE, desired=S.SHUTDOWN),
        ("web is not required to keep running: its containers exit by themselves",),
    ),
    "a job that is done, though its containers exit by themselves": (
        job(ends_alone=True).task("t1", S.COMPLETE, iteration=0).task("t2", S.COMPLETE, slot=2, iteration=0),
        (),
    ),
    "no services at all": (Story(), ()),
    "a service that was removed, its containers gone": (
        healthy().task("t1", S.SHUTDOWN, desired=S.REMOVE).exits().service(action="REMOVE"),
        (),
    ),
    "a container of the past on a node that is not READY": (
        healthy()
        .task("t0", S.RUNNING, desired=S.SHUTDOWN, node="w2")
        .runs("t0", "w2")
        .node("w2", state=NodeState.DOWN),
        (),
    ),
    "no task of a global service on a node that is DOWN": (
        global_service()
        .task("t-w1", S.RUNNING, desired=S.SHUTDOWN)
        .exits("t-w1", "w1")
        .node("w1", state=NodeState.DOWN),
        (),
    ),
    "no task of a global service on a drained node": (
        global_service()
        .task("t-w1", S.SHUTDOWN, desired=S.SHUTDOWN)
        .exits("t-w1", "w1")
        .node("w1", availability=Availability.DRAIN),
        (),
    ),
    "a paused node keeps its task of a global service": (
        global_service().node("w1", availability=Availability.PAUSE),
        (),
    ),
    "and needs none": (
        global_service()
        .task("t-w1", S.FAILED, desired=S.SHUTDOWN)
        .exits("t-w1", "w1")
        .node("w1", availability=Availability.PAUSE),
        (),
    ),
    "no task of a global service where a constraint excludes the node": (
        Story().service(mode="global", replicas=0, constraints=("node.role == none",)),
        (),
    ),
    "scaled to nothing": (healthy().task("t1", S.SHUTDOWN, desired=S.REMOVE).exits().service(replicas=0), ()),
    "the dead tasks of a slot's past": (healthy().task("t0", S.FAILED, desired=S.SHUTDOWN), ()),
}


@pytest.mark.parametrize("what", PASSES)
def test_exempt_state_passes_with_the_expected_notes(what: str) -> None:
    story, notes = PASSES[what]

    verdict = judge(story)

    assert (verdict.state, verdict.details) == (PASS, notes)


def test_job_must_reach_its_completions_even_though_its_containers_exit() -> None:
    assert judge(job(ends_alone=True)).state is FAIL


def test_slot_that_was_left_empty_must_run_again_once_it_has_a_new_task() -> None:
    story = left_empty().task("t2", S.PENDING)

    assert reasons(story) == ["web.1: its task is PENDING"]


def test_too_many_filled_slots_fail_even_if_another_slot_was_left_empty() -> None:
    story = left_empty().running("t2", "w2", slot=2).running("t3", "w2", slot=3)

    assert reasons(story) == ["web: 2 of 1 slots are filled"]


# ---- the time of convergence ----
def test_convergence_time_is_measured_from_the_last_disturbance() -> None:
    story = Story().service().at(5).fault("crash", "w1").at(30).running()

    verdict = judge(story)

    assert (verdict.state, verdict.seen) == (PASS, "25.0 s after the last disturbance, bound 64.0 s")


def test_convergence_after_the_bound_fails() -> None:
    story = Story().service().at(5).step("pause", "w2").at(23).running()

    verdict = judge(story)

    assert (verdict.state, verdict.seen) == (
        FAIL,
        "converged too late, 18.0 s after the last disturbance, bound 17.5 s",
    )


def test_failure_after_an_earlier_convergence_counts() -> None:
    """A container exits at 100 s without any disturbance."""
    assert judge(healthy().at(100).exits()).state is FAIL
    assert (
        judge(healthy().at(100).exits().at(120).runs()).seen
        == "converged too late, 120.0 s after the start, bound 17.5 s"
    )


def test_only_the_last_state_of_each_microsecond_counts() -> None:
    """A task that is replaced within one microsecond was never missing."""
    story = healthy().at(100).exits().task("t1", S.FAILED, desired=S.SHUTDOWN).running("t2", "w2")

    assert judge(story).seen == "0.0 s after the start, bound 17.5 s"


@pytest.mark.parametrize(
    ("end", "state", "seen"),
    [
        (20.0, UNKNOWN, "the run ended 15.0 s after the last disturbance, bound 64.0 s: no manager leads"),
        (68.9, UNKNOWN, "the run ended 63.9 s after the last disturbance, bound 64.0 s: no manager leads"),
        (69.0, FAIL, "not converged 64.0 s after the last disturbance, bound 64.0 s: no manager leads"),
    ],
)
def test_verdict_is_unknown_if_the_run_ends_before_the_bound(end: float, state: object, seen: str) -> None:
    story = healthy().at(5).fault("crash", "w1").add(SteppedDown("m1", 2, "no quorum"))

    verdict = judge(story, end)

    assert (verdict.state, verdict.seen) == (state, seen)


@pytest.mark.parametrize(
    ("end", "state", "seen"),
    [
        (40.0, UNKNOWN, "the run ended 10.0 s after convergence, which must last 17.0 s"),
        (46.9, UNKNOWN, "the run ended 16.9 s after convergence, which must last 17.0 s"),
        (47.0, PASS, "25.0 s after the last disturbance, bound 64.0 s"),
    ],
)
def test_verdict_is_unknown_if_the_run_ends_before_the_quiet_time(end: float, state: object, seen: str) -> None:
    """Convergence must last, because a dead node may not have been detected yet."""
    story = Story().service().at(5).fault("crash", "w1").at(30).running()

    verdict = judge(story, end)

    assert (verdict.state, verdict.seen) == (state, seen)


def test_quiet_time_starts_at_the_last_disturbance_if_the_swarm_stayed_converged() -> None:
    story = healthy().at(50).fault("crash", "w2")

    assert judge(story, 66).state is UNKNOWN
    assert judge(story, 67).state is PASS


# ---- overrides in the scenario ----
def test_scenario_can_set_its_own_bound() -> None:
    story = Story().service().at(5).step("pause", "w2").at(23).running()
    expectation = BoundExpectation("convergence", text="convergence 20s", line=9, bound=20 * SECOND)

    verdict = judge(story, expectation=expectation)

    assert (verdict.state, verdict.name, verdict.line) == (PASS, "convergence 20s", 9)
    assert verdict.seen.endswith("bound 20.0 s")


def test_failure_says_that_the_bound_was_set_by_the_scenario() -> None:
    story = Story().service().at(5).step("pause", "w2")

    verdict = judge(story, 20, BoundExpectation("convergence", bound=3 * SECOND))

    assert verdict.state is FAIL
    assert verdict.details[-1] == "bound 3.0 s, set by the scenario"


def test_waived_check_passes_and_still_reports_what_happened() -> None:
    verdict = judge(Story().service(), expectation=BoundExpectation("convergence", waived=True))

    assert verdict.state is PASS
    assert verdict.seen.startswith("waived by the scenario; not converged 300.0 s after the start")


# ---- the incremental watch agrees with a full evaluation ----
class ReferenceWatch:
    """A slow reference implementation that keeps all state and evaluates it from scratch on every call."""

    def __init__(self) -> None:
        self.nodes: dict[str, NodeChanged] = {}
        self.services: dict[str, ServiceChanged] = {}
        self.tasks: dict[str, TaskChanged] = {}
        self.slots: dict[str, tuple[str, Any]] = {}  # for every task that ever existed
        self.containers: set[tuple[str, str]] = set()
        self.refused: dict[tuple[str, Any], None] = {}
        self.ended: dict[tuple[str, Any], None] = {}
        self.leader = True

    def on_event(self, e: Any) -> None:
        if isinstance(e, NodeChanged | ServiceChanged):
            table: Any = self.nodes if isinstance(e, NodeChanged) else self.services
            key = e.node if isinstance(e, NodeChanged) else e.service
            table.pop(key, None) if e.action == "REMOVE" else table.update({key: e})
        elif isinstance(e, TaskChanged):
            slot = (e.service, e.slot or e.node)
            if e.task not in self.slots:
                self.slots[e.task] = slot
                self.refused.pop(slot, None)
            if e.now > S.RUNNING:
                self.ended[slot] = None
            self.tasks.pop(e.task, None) if e.action == "REMOVE" else self.tasks.update({e.task: e})
        elif isinstance(e, ContainerStarted):
            self.containers.add((e.task, e.node))
        elif isinstance(e, ContainerExited):
            self.containers.discard((e.task, e.node))
        elif isinstance(e, RestartRefused):
            self.refused[self.slots[e.task]] = None
        else:
            self.leader = isinstance(e, BecameLeader)

    def converged(self) -> bool:
        return self.leader and all(map(self._service, {**self.services, **dict(self.slots.values())}))

    def _service(self, name: str) -> bool:
        service = self.services.get(name)
        filled = excused = 0
        keys = list(dict.fromkeys(slot for slot in self.slots.values() if slot[0] == name))
        if service is not None and service.mode == "global":
            keys += [(name, node) for node in self.nodes if (name, node) not in keys]
        for slot in keys:
            desired_tasks = [t for t in self.tasks.values() if self.slots[t.task] == slot and t.desired < S.SHUTDOWN]
            expected_container = (
                (desired_tasks[0].task, desired_tasks[0].node)
                if len(desired_tasks) == 1 and service is not None
                else None
            )
            containers = [(task, node) for task, node in self.containers if self.slots[task] == slot]
            if any(self._ready(node) and (task, node) != expected_container for task, node in containers):
                return False
            if service is None:
                continue
            if len(desired_tasks) > 1 or (desired_tasks and not self._is_healthy(service, desired_tasks[0], slot)):
                return False
            filled += len(desired_tasks)
            if desired_tasks:
                continue
            if slot in self.refused or (service.condition == "none" and slot in self.ended):
                excused += 1
            elif service.mode == "global" and self._eligible(slot[1]):
                return False
        return service is None or service.mode == "global" or filled <= service.replicas <= filled + excused

    def _is_healthy(self, service: ServiceChanged, task: TaskChanged, slot: tuple[str, Any]) -> bool:
        here = service.mode != "global" or self._availability(slot[1]) not in (None, Availability.DRAIN)
        running = task.now is S.RUNNING and (task.task, task.node) in self.containers
        return running and here and task.template == service.template and self._ready(task.node)

    def _ready(self, name: str) -> bool:
        return name in self.nodes and self.nodes[name].state is NodeState.READY

    def _availability(self, name: str) -> Availability | None:
        return self.nodes[name].availability if name in self.nodes else None

    def _eligible(self, name: str) -> bool:
        return self._ready(name) and self._availability(name) is Availability.ACTIVE


NODES = ("m1", "w1", "w2")
ACTIONS = st.one_of(
    st.tuples(st.just("node"), st.sampled_from(NODES), st.sampled_from(list(NodeState)[1:3])),
    st.tuples(st.just("availability"), st.sampled_from(NODES), st.sampled_from(list(Availability))),
    st.tuples(st.just("remove node"), st.sampled_from(NODES)),
    st.tuples(st.just("replicas"), st.integers(0, 2)),
    st.tuples(st.just("template"), st.sampled_from(["a", "agent"]), st.sampled_from(["t1", "t2"])),
    st.tuples(st.just("condition"), st.sampled_from(["any", "none"])),
    st.tuples(st.just("remove service"), st.sampled_from(["a", "agent"])),
    st.tuples(st.just("task"), st.integers(1, 2), st.sampled_from(NODES), st.sampled_from(["t1", "t2"])),
    st.tuples(st.just("global task"), st.sampled_from(NODES)),
    st.tuples(st.just("state"), st.integers(0, 9), st.sampled_from([S.RUNNING, S.FAILED, S.SHUTDOWN])),
    st.tuples(st.just("desired"), st.integers(0, 9), st.sampled_from([S.RUNNING, S.SHUTDOWN, S.REMOVE])),
    st.tuples(st.just("remove task"), st.integers(0, 9)),
    st.tuples(st.just("starts"), st.integers(0, 9), st.sampled_from(["", *NODES])),
    st.tuples(st.just("exits"), st.integers(0, 9)),
    st.tuples(st.just("refused"), st.integers(0, 9)),
    st.tuples(st.just("leader"), st.booleans()),
)


def apply_action(story: Story, action: tuple[Any, ...]) -> None:
    """Apply one generated action. An action on a task does nothing if there are no tasks."""
    what, *args = action
    alive = [id for id, t in story.tasks.items() if t.action != "REMOVE"]
    if what == "node":
        story.node(args[0], state=args[1])
    elif what == "availability":
        story.node(args[0], availability=args[1])
    elif what == "remove node":
        story.node(args[0], action="REMOVE")
    elif what == "replicas":
        story.service("a", replicas=args[0])
    elif what == "template":
        story.service(args[0], template=args[1])
    elif what == "condition":
        story.service("a", condition=args[0])
    elif what == "remove service":
        story.service(args[0], action="REMOVE")
    elif what == "task":
        id = f"t{len(story.tasks)}"
        story.task(id, S.RUNNING, service="a", slot=args[0], node=args[1], template=args[2]).runs(id, args[1])
    elif what == "global task":
        id = f"t{len(story.tasks)}"
        story.task(id, S.RUNNING, service="agent", slot=0, node=args[0]).runs(id, args[0])
    elif what == "leader":
        story.add(BecameLeader("m1", 9) if args[0] else HostCrashed("m1", "power"))
    elif alive:
        _apply_task_action(story, what, alive[args[0] % len(alive)], args)


def _apply_task_action(story: Story, what: str, id: str, args: list[Any]) -> None:
    task = story.tasks[id]
    if what == "state":
        story.task(id, args[1])
    elif what == "desired":
        story.task(id, task.now, desired=args[1])
    elif what == "remove task":
        story.task(id, task.now, action="REMOVE")
    elif what == "starts":
        story.runs(id, args[1] or task.node)
    elif what == "exits":
        story.exits(id, task.node)
    elif what == "refused":
        story.add(RestartRefused(id, task.name, "max attempts reached"))


@pytest.mark.slow
@settings(max_examples=250, deadline=None)
@given(st.lists(ACTIONS, max_size=25), st.integers(0, 2**40))
def test_incremental_watch_agrees_with_the_reference_after_each_event(
    script: list[tuple[Any, ...]], query_mask: int
) -> None:
    """The bits of `query_mask` select the events after which the watch is queried, which must not matter."""
    story = Story(1, 2).service("a", replicas=1).service("agent", mode="global", replicas=0)
    for node in NODES:
        story.running(f"g-{node}", node, service="agent", slot=0)
    story.running("r", "w1", service="a")
    for action in script:
        apply_action(story, action)
    watch, reference = ConvergenceWatch(), ReferenceWatch()

    for recorded in story.trace:
        watch.on_event(recorded)
        if not isinstance(recorded.event, SwarmReady):
            reference.on_event(recorded.event)
        if query_mask >> recorded.seq & 1:
            assert watch.converged == reference.converged(), recorded

    assert watch.converged == reference.converged()


def test_task_states_include_new_rejected_and_orphaned() -> None:
    assert {S.NEW, S.REJECTED, S.ORPHANED} < set(TaskState)


def test_verdict_names_the_slowly_stopping_container_that_delayed_convergence() -> None:
    """The new task may have been running all along, for example after a stack was removed and deployed again."""
    story = healthy().at(5).fault("kill", "w1").task("t1", S.RUNNING, desired=S.SHUTDOWN).running("t2", "w2")

    verdict = judge(story.at(20).add(ContainerExited("w1", "t1", "web.1", "web", 0, "stopped")), 90.0)

    assert verdict.seen.startswith("15.0 s after the last disturbance, when the old web.1 on w1 had stopped, bound ")
