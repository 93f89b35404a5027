"""A user's orchestrator on a fake leader: its commands, its outbox and `move` (docs/components.md)."""

from typing import Any

import pytest

from swarmsim.api.specs import (
    NetworkAttachmentConfig,
    Replicated,
    ReplicatedJob,
)
from swarmsim.api.states import Availability, TaskState
from swarmsim.errors import ApiError, ComponentMisuse
from swarmsim.machine import Outbox
from swarmsim.swarm.manager.orchestrator.component_outbox import MAX_UNUSED_SLEEPS, MAX_WAKEUPS
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.swarm.manager.orchestrator.signals import Work
from swarmsim.trace.events import DelayChosen, RequestRefused, RestartScheduled
from .world import (
    FAILED,
    RUNNING,
    SECOND,
    SHUTDOWN,
    Leader,
    cluster,
    node,
    service,
    task,
)

WEB = service("web", Replicated(1))
NODE = node("n1")
OLD = task(WEB, 1, RUNNING, node="n1")


class Actor(Orchestrator):
    """An orchestrator that lends its outbox to the test."""

    def begin(self, out: Outbox) -> None:
        self.out = out

    def perform(self, call: Any) -> list[Any]:
        """Start the call, and return a list that receives its result."""
        results: list[Any] = []

        def work() -> Work:
            results.append((yield from call))

        self.out.start(work())
        return results


@pytest.fixture
def leader() -> Leader:
    return Leader(cluster(), NODE, WEB, OLD)


@pytest.fixture
def actor(leader: Leader) -> Any:
    return leader.start(Actor)


# -- commands --
@pytest.mark.parametrize(
    ("command", "arguments", "subject"),
    [
        ("create", [WEB], "spec"),
        ("create", [WEB.spec.evolve(mode=Replicated().evolve(replicas=2.5))], "replicas"),
        ("create", [WEB.spec.evolve(mode=ReplicatedJob().evolve(total_completions=2.5))], "total_completions"),
        ("remove", ["web"], "service"),
        ("scale", ["web", 2], "service"),
        ("scale", [WEB, 2.5], "replicas"),
        ("update", ["web", WEB.spec], "service"),
        ("update", [WEB, WEB], "spec"),
        ("rollback", ["web"], "service"),
        ("set_availability", ["n1", Availability.DRAIN], "node"),
        ("set_availability", [NODE, "drain"], "availability"),
        ("set_labels", ["n1", {}], "node"),
        ("set_labels", [NODE, ["zone=a"]], "labels"),
        ("set_labels", [NODE, {1: "a"}], "a label's name"),
        ("set_labels", [NODE, {"zone": 1}], "the label zone"),
    ],
)
def test_an_argument_of_the_wrong_type_is_named(actor: Actor, command: str, arguments: list[Any], subject: str) -> None:
    with pytest.raises(TypeError, match=f"^{subject} must be of type"):
        getattr(actor.api, command)(*arguments, actor.out)


def test_an_unknown_network_is_refused_and_the_refusal_is_recorded(leader: Leader, actor: Actor) -> None:
    spec = service("db", networks=(NetworkAttachmentConfig("back"),)).spec

    with pytest.raises(ApiError):
        actor.perform(actor.api.create(spec, actor.out))

    assert leader.fake.events(RequestRefused) == [("m1", "CreateService", "network back not found")]


def test_a_command_returns_what_it_wrote_if_the_service_is_removed_right_after(leader: Leader, actor: Actor) -> None:
    call = actor.api.scale(leader.store.services["web"], 3, actor.out)
    written = leader.fake.commit(next(call).change)
    leader.fake.delete(WEB)

    with pytest.raises(StopIteration) as end:
        call.send(written)

    assert end.value.value.spec.mode == Replicated(3)


@pytest.mark.parametrize("waits", [False, True])
def test_a_call_without_yield_from_is_reported_when_the_handler_ends_or_waits(actor: Actor, waits: bool) -> None:
    def work() -> Work:
        actor.api.remove(WEB, actor.out)
        if waits:
            yield actor.out.sleep(SECOND)

    with pytest.raises(ComponentMisuse, match=r"yield from self\.api\.remove"):
        actor.perform(work())


def test_a_call_without_yield_from_is_reported_in_a_handle_that_is_no_generator(leader: Leader) -> None:
    class Forgetful(Orchestrator):
        def handle(self, changes: Any, out: Outbox) -> None:
            self.api.remove(WEB, out)

    leader.start(Forgetful)

    with pytest.raises(ComponentMisuse, match=r"yield from self\.api\.remove"):
        leader.report(OLD, FAILED)


# -- the outbox --
def test_a_timer_takes_a_duration_with_a_unit(leader: Leader) -> None:
    fired = []

    class Timed(Actor):
        def on_timer(self, name: Any, out: Outbox) -> None:
            fired.append((name, out.now))

    leader.start(Timed).out.set_timer("check", "2s")
    leader.run_for(5 * SECOND)

    assert fired == [("check", 2 * SECOND)]


def test_an_event_has_the_cause_that_the_component_sets(leader: Leader, actor: Actor) -> None:
    event = DelayChosen("web", "", SECOND)
    first = actor.out.emit(event)
    actor.out.emit(event)

    actor.out.cause = first
    actor.out.emit(event)

    assert list(leader.fake.trace)[-1].cause == first


def test_only_more_unused_sleeps_than_the_limit_are_an_error(actor: Actor) -> None:
    for _ in range(MAX_UNUSED_SLEEPS):
        actor.out.sleep(SECOND)

    with pytest.raises(ComponentMisuse, match=r"yield out\.sleep"):
        actor.out.sleep(SECOND)


@pytest.mark.parametrize(("sleeps", "is_busy"), [(MAX_WAKEUPS, False), (MAX_WAKEUPS + 1, True)])
def test_too_many_sleeps_in_a_second_are_a_busy_loop(leader: Leader, actor: Actor, sleeps: int, is_busy: bool) -> None:
    actor.perform(actor.out.sleep(1) for _ in range(sleeps))

    leader.run_for(SECOND)

    assert actor.api.has_busy_loop == is_busy


def test_a_handler_runs_its_cleanup_when_the_component_stops(leader: Leader, actor: Actor) -> None:
    steps = []

    def work() -> Work:
        try:
            yield actor.out.sleep(SECOND)
            steps.append("continued")
        finally:
            steps.append("cleaned up")

    handler = work()  # this reference keeps the garbage collector from closing it
    actor.out.start(handler)

    leader.fake.stop("actor")
    leader.run_for(SECOND)

    assert steps == ["cleaned up"]


# -- moving a task --
def test_move_stops_the_task_first_and_returns_its_replacement_once_that_runs(leader: Leader, actor: Actor) -> None:
    results = actor.perform(actor.move(OLD, actor.out))
    assert leader.pairs("web") == ["NEW/READY", "RUNNING/SHUTDOWN"]

    leader.report(OLD, SHUTDOWN)
    leader.run_for(SECOND)
    (new,) = leader.tasks("web", RUNNING)
    assert results == []

    leader.report(new, RUNNING)
    leader.run_for(SECOND)
    assert results == leader.live("web")
    assert leader.fake.events(RestartScheduled) == [(OLD.id, new.id, "web.1", 0, "moved by Actor")]


def test_move_waits_at_most_a_minute_for_the_old_task(leader: Leader, actor: Actor) -> None:
    actor.perform(actor.move(OLD, actor.out))

    leader.run_for(60 * SECOND)

    assert leader.pairs("web") == ["NEW/RUNNING", "RUNNING/SHUTDOWN"]


def test_move_does_not_wait_for_a_replacement_that_was_shut_down(leader: Leader, actor: Actor) -> None:
    results = actor.perform(actor.move(OLD, actor.out))
    (new,) = leader.live("web")

    leader.fake.write(new.evolve(desired_state=SHUTDOWN))
    leader.run_for(SECOND)

    assert results == [leader.store.tasks[new.id]]


@pytest.mark.parametrize(("state", "desired"), [(RUNNING, SHUTDOWN), (FAILED, RUNNING)])
def test_move_ignores_a_task_that_was_stopped_or_has_ended_since(
    leader: Leader, actor: Actor, state: TaskState, desired: TaskState
) -> None:
    leader.fake.write(task(WEB, 1, state, desired, "n1"))

    assert actor.perform(actor.move(OLD, actor.out)) == [None]
    assert len(leader.tasks("web")) == 1
