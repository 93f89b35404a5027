"""The checks fail on real runs with one broken component, and pass on the same runs without the bug.

Each test breaks one class, runs a scenario, and asserts which check detects it. The bugs are realistic: a Raft core
that grants every vote, a disk that drops writes, an agent that reports an impossible state.
"""

import contextlib
from collections.abc import Callable
from typing import Any

import pytest
import simpy

import swarmsim
from swarmsim.analysis.checks import FAIL, PASS, RaftSafety, dispatch_events
from swarmsim.api.engine import Start
from swarmsim.api.messages import UpdateService
from swarmsim.api.states import TaskState
from swarmsim.errors import ApiError
from swarmsim.swarm.agent import controller
from swarmsim.swarm.agent.runtimes import StepResult
from swarmsim.swarm.manager import controlapi
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.swarm.manager.orchestrator import task as orchestrator_task
from swarmsim.swarm.manager.orchestrator.replicated import ReplicatedOrchestrator
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.scheduler import Scheduler
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.trace.recorder import Recorded
from swarmsim.world.sim.disk import HostDisk
from swarmsim.world.sim.engine import Engine

Timeline = list[dict[str, Any]]
S = TaskState


def scenario(*timeline: dict[str, Any], managers: int = 3, duration: str = "90s", **more: Any) -> swarmsim.Scenario:
    web = {"image": "nginx", "deploy": {"replicas": 2}, "x-sim": {"pull": "1s", "start": "200ms"}}
    return swarmsim.Scenario(
        cluster={"managers": managers, "workers": 2},
        services={"web": web},
        timeline=list(timeline),
        duration=duration,
        **more,
    )


def failed(setup: swarmsim.Scenario, seed: int = 1) -> dict[str, str]:
    """Return the message of each failed check, by name."""
    return {v.name: v.seen for v in swarmsim.run(setup, seed).verdicts if v.state is FAIL}


# ---- raft safety -------------------------------------------------------------------------------------------------
def raft_violations(setup: swarmsim.Scenario, seed: int = 1, stop_on: str = "") -> list[str]:
    """Return the violated Raft properties in order. The run stops as soon as `stop_on` is violated."""
    check = RaftSafety()

    def until(recorded: Recorded) -> bool:
        dispatch_events([recorded], [check])
        return any(violation.variant == stop_on for violation in check.violations)

    # An assertion in the Raft core or the store may detect the same bug later.
    with contextlib.suppress(AssertionError):
        swarmsim.run(setup, seed, until=until)
    return [violation.variant for violation in check.violations]


#: m2 and m3 reach everyone except each other, so the second candidate asks the voters of the first.
RIVALS = scenario(
    {"at": "8s", "crash": "m1", "how": "power"},
    {"at": "8s", "partition": "m2", "peers": ["m3"]},
    *({"at": f"{20 + i}s", "scale": "web", "replicas": 1 + i % 3, "name": f"s{i}", "via": "m4"} for i in range(25)),
    managers=5,
)
#: m3 is partitioned for a while and misses committed entries. Afterwards it may campaign.
LEFT_BEHIND = scenario(
    {"at": "8s", "partition": "m3", "for": "25s"},
    *({"at": f"{9 + i}s", "scale": "web", "replicas": 1 + i % 3, "name": f"s{i}", "via": "m1"} for i in range(20)),
)
#: m2 loses power after several entries have been committed.
POWER_CUTS = scenario(
    *({"at": f"{5 + i}s", "scale": "web", "replicas": 1 + i % 3, "name": f"s{i}", "via": "m1"} for i in range(5)),
    {"at": "12s", "crash": "m2", "how": "power", "for": "2s"},
)


def never_refuses(patch: pytest.MonkeyPatch) -> None:
    """Make the core grant every vote, however often it has voted and however old the candidate's log is."""
    patch.setattr(RawNode, "in_lease", lambda self: False)
    patch.setattr(RawNode, "may_vote_for", lambda self, m: True)
    patch.setattr(RawNode, "log_is_up_to_date", lambda self, m: True)


def forgets_the_lease(patch: pytest.MonkeyPatch) -> None:
    """Disable the leader lease, which costs stability but not safety."""
    patch.setattr(RawNode, "in_lease", lambda self: False)


def votes_for_old_logs(patch: pytest.MonkeyPatch) -> None:
    """Grant votes to candidates with outdated logs, which violates section 5.4.1 of the Raft paper."""
    patch.setattr(RawNode, "in_lease", lambda self: False)
    patch.setattr(RawNode, "log_is_up_to_date", lambda self, m: True)


def commits_alone(patch: pytest.MonkeyPatch) -> None:
    """Make the leader treat its own copy of an entry as a majority."""
    patch.setattr(RawNode, "quorum_committed", lambda self: self.log.last_index)


def wins_alone(patch: pytest.MonkeyPatch) -> None:
    """Make a candidate treat its own vote as a majority."""
    from swarmsim.swarm.raft.quorum import VoteResult

    patch.setattr(RawNode, "election_result", lambda self: VoteResult.WON)


def has_a_lying_disk(patch: pytest.MonkeyPatch) -> None:
    """Make the disk acknowledge writes without storing them, like a cache without a battery."""
    patch.setattr(HostDisk, "_settle", lambda self, last: None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("broken", "setup", "property"),
    [
        (never_refuses, RIVALS, "one vote a term"),
        (votes_for_old_logs, LEFT_BEHIND, "voted for a log that is behind"),
        (votes_for_old_logs, LEFT_BEHIND, "leader completeness"),
        (commits_alone, LEFT_BEHIND, "committed is on a majority"),
        (wins_alone, LEFT_BEHIND, "a leader has a majority"),
        (has_a_lying_disk, POWER_CUTS, "committed is durable"),
    ],
    ids=lambda case: case.__name__ if callable(case) else None,
)
def test_raft_safety_detects_a_member_that_breaks_a_rule(
    monkeypatch: pytest.MonkeyPatch, broken: Callable[[pytest.MonkeyPatch], None], setup: Any, property: str
) -> None:
    """Several seeds are tried, because election timeouts are random and not every run triggers the bug."""
    broken(monkeypatch)

    assert any(property in raft_violations(setup, seed, property) for seed in (1, 2, 3, 4))


@pytest.mark.slow
@pytest.mark.parametrize("setup", [RIVALS, LEFT_BEHIND, POWER_CUTS], ids=["rivals", "left behind", "power cuts"])
@pytest.mark.parametrize("weaken", [None, forgets_the_lease], ids=["whole", "without the lease"])
def test_correct_raft_is_safe_in_the_same_scenarios(monkeypatch: pytest.MonkeyPatch, setup: Any, weaken: Any) -> None:
    if weaken is not None:
        weaken(monkeypatch)

    assert [raft_violations(setup, seed) for seed in (1, 2)] == [[], []]


# ---- task transitions --------------------------------------------------------------------------------------------
def test_task_transitions_detects_an_agent_that_reports_an_illegal_state(monkeypatch: pytest.MonkeyPatch) -> None:
    """REMOVE is valid only as a desired state."""
    advance = controller._advance

    def faulty(*args: Any) -> Any:
        step = yield from advance(*args)
        return StepResult(S.REMOVE, "removed") if step is not None and step.state is S.RUNNING else step

    monkeypatch.setattr(controller, "_advance", faulty)

    failures = failed(scenario(duration="30s"))

    assert (
        "the dispatcher set its state to REMOVE, which is valid only as a desired state" in failures["task transitions"]
    )


def test_task_transitions_detects_an_orchestrator_that_writes_the_observed_state(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The orchestrator may change only the desired state."""
    original = orchestrator_task.set_desired_state

    def set_both_states(task_id: str, desired: TaskState, cause: int) -> Any:
        change = original(task_id, desired, cause)

        def change_and_shut_down(tx: Any) -> None:
            change(tx)
            from swarmsim.api.objects import Task

            task = tx.get(Task, task_id)
            if task is not None:
                tx.update(task.evolve(status=task.status.evolve(state=S.SHUTDOWN)))

        return change_and_shut_down

    for module in ("replicated", "task"):
        monkeypatch.setattr(f"swarmsim.swarm.manager.orchestrator.{module}.set_desired_state", set_both_states)

    failures = failed(scenario({"at": "10s", "scale": "web", "replicas": 1}, duration="40s"))

    assert (
        "the orchestrator moved it from RUNNING to SHUTDOWN, a transition that belongs to another component"
        in failures["task transitions"]
    )


# ---- convergence -------------------------------------------------------------------------------------------------
def two_tasks_a_slot(patch: pytest.MonkeyPatch) -> None:
    """Make the orchestrator create each new task twice."""
    add_task = ReplicatedOrchestrator._add_task

    def twice(self: Any, service: Any, number: int, cause: int, out: Any) -> Any:
        first, second = add_task(self, service, number, cause, out), add_task(self, service, number, cause, out)
        return lambda tx: (first(tx), second(tx))

    patch.setattr(ReplicatedOrchestrator, "_add_task", twice)


def forgets_dead_tasks(patch: pytest.MonkeyPatch) -> None:
    """Make the orchestrator ignore tasks that have ended."""
    patch.setattr(ReplicatedOrchestrator, "_check_task", lambda self, task, cause: None)


def never_starts_again(patch: pytest.MonkeyPatch) -> None:
    """Make the restart supervisor create a replacement but never start it."""
    patch.setattr(RestartSupervisor, "_release", lambda self, start, out: None)


def never_places(patch: pytest.MonkeyPatch) -> None:
    """Make the scheduler do nothing."""
    patch.setattr(Scheduler, "on_message", lambda self, src, message, out: None)
    patch.setattr(Scheduler, "on_start", lambda self, saved, out: None)


def never_expires(patch: pytest.MonkeyPatch) -> None:
    """Make the dispatcher ignore expired heartbeats."""
    patch.setattr(Dispatcher, "_on_heartbeat_expired", lambda self, session, out: None)


def starts_nothing(patch: pytest.MonkeyPatch) -> None:
    """Make the engine report a successful start without starting a container."""
    perform = Engine._perform

    def faulty(self: Any, driver: Any, effect: Any) -> simpy.Event:
        if type(effect.command) is Start:
            return simpy.Event(self.env).succeed()
        return perform(self, driver, effect)

    patch.setattr(Engine, "_perform", faulty)


def stops_nothing(patch: pytest.MonkeyPatch) -> None:
    """Make the engine report that a container was stopped or removed while it keeps running."""

    def faulty(self: Any, driver: Any, command: Any) -> simpy.Event:
        return simpy.Event(self.env).succeed(143)

    patch.setattr(Engine, "_stop", faulty)
    patch.setattr(Engine, "_remove", faulty)


def never_leads(patch: pytest.MonkeyPatch) -> None:
    """Refuse every vote."""
    patch.setattr(RawNode, "may_vote_for", lambda self, m: False)


CRASH = {"at": "10s", "crash": "w1", "how": "power"}
KILL = {"at": "10s", "kill": "web.1"}
LEADER = {"at": "10s", "crash": "m1"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("broken", "entries", "duration", "seen"),
    [
        (two_tasks_a_slot, [], "60s", "web.1: 2 tasks are desired"),
        (forgets_dead_tasks, [KILL], "60s", "web.1: its task is FAILED: task: non-zero exit (137)"),
        (never_starts_again, [KILL], "60s", "web.1: its task is READY, to start later"),
        (never_places, [], "60s", "web.1: its task is PENDING"),
        (never_expires, [CRASH], "120s", "its container is not running on w1, though the managers report RUNNING"),
        (starts_nothing, [], "60s", "its container is not running on"),
        (
            stops_nothing,
            [{"at": "10s", "scale": "web", "replicas": 1}],
            "60s",
            "web: 1 more containers are running than desired, on",
        ),
        (never_leads, [LEADER], "300s", "no manager leads"),
    ],
    ids=lambda case: case.__name__ if callable(case) else None,
)
def test_convergence_detects_a_component_that_leaves_work_undone(
    monkeypatch: pytest.MonkeyPatch,
    broken: Callable[[pytest.MonkeyPatch], None],
    entries: Timeline,
    duration: str,
    seen: str,
) -> None:
    broken(monkeypatch)

    failures = failed(scenario(*entries, duration=duration))

    assert seen in failures["convergence"]


@pytest.mark.parametrize("entry", [CRASH, KILL, LEADER, {"at": "10s", "scale": "web", "replicas": 1}], ids=str)
def test_correct_swarm_converges_in_the_same_scenarios(entry: dict[str, Any]) -> None:
    result = swarmsim.run(scenario(entry, duration="300s"), 1)

    assert [v.seen for v in result.verdicts if v.state is not PASS] == []


# ---- timeline ----------------------------------------------------------------------------------------------------
SCALE = {"at": "10s", "scale": "web", "replicas": 3}


def test_timeline_detects_a_control_api_that_refuses_a_valid_request(monkeypatch: pytest.MonkeyPatch) -> None:
    handle = controlapi.ControlApi.on_call

    def refuses(self: Any, call: Any, out: Any) -> Any:
        request = getattr(call.request, "request", call.request)
        if isinstance(request, UpdateService):
            return out.fail(call, ApiError("Unknown", "update out of sequence"))
        return handle(self, call, out)

    monkeypatch.setattr(controlapi.ControlApi, "on_call", refuses)

    failures = failed(scenario(SCALE, duration="40s"))

    assert failures["timeline"] == (
        "`scale web` was refused at 10.0 s: web: Error response from daemon: "
        "rpc error: code = Unknown desc = update out of sequence"
    )


def test_timeline_detects_an_accepted_request_that_should_have_been_refused() -> None:
    """Here the scenario is wrong rather than the API, but the check cannot distinguish the two."""
    failures = failed(scenario({**SCALE, "refused": "out of sequence"}, duration="40s"))

    assert failures["timeline"].startswith(
        "`scale web` was accepted at 10.0 s, but was expected to be refused with `out of sequence`"
    )


def test_timeline_is_unknown_if_the_control_api_never_answers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(controlapi.ControlApi, "on_call", lambda self, call, out: None)

    result = swarmsim.run(scenario(SCALE, duration="15s"), 1)

    (timeline,) = [v for v in result.verdicts if v.name == "timeline"]
    assert str(timeline.state) == "UNKNOWN"
    assert timeline.seen == "`create web` was sent at 0.0 s and not answered before the end"
