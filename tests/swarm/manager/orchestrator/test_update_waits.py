"""What a rolling update waits for, and what ends each wait (SwarmKit's update/updater.go, docs/components.md)."""

from typing import Any

import pytest

from swarmsim.api.objects import TaskStatus, UpdateStatus
from swarmsim.api.specs import (
    FailureAction,
    Replicated,
    UpdateConfig,
    UpdateOrder,
)
from swarmsim.api.states import TaskState, UpdateState
from swarmsim.errors import ApiError, ComponentError
from swarmsim.machine import Micros
from swarmsim.swarm.manager.orchestrator import (
    ReplicatedOrchestrator,
)
from swarmsim.swarm.manager.orchestrator.update import WIN_PROBABILITY, Updater, shut_down
from swarmsim.trace.events import DelayChosen
from .world import (
    FAILED,
    READY,
    RUNNING,
    SECOND,
    SHUTDOWN,
    Agents,
    Leader,
    node,
    service,
    task,
)

OLD = service("web")
ROLL_BACK = UpdateConfig(failure_action=FailureAction.ROLLBACK)


class Rollout(Leader):
    """A leader that takes over an update from v:1 to v:2. Old tasks run, and slots are updated by number."""

    def __init__(self, config: UpdateConfig, replicas: int = 1, **methods: Any) -> None:
        self.web = service("web", Replicated(replicas), "v:2", update=config, spec_version=1).evolve(
            previous_spec=OLD.spec, previous_spec_version=0, update_status=UpdateStatus(UpdateState.UPDATING, "")
        )
        super().__init__(self.web, *(task(OLD, slot + 1, RUNNING) for slot in range(replicas)))
        methods.setdefault("order", lambda self, slots: sorted(slots, key=lambda slot: slot[0].slot))

        class Custom(ReplicatedOrchestrator):
            updater = type("CustomUpdater", (Updater,), methods)

        self.orchestrator = Custom("m1", self.store)

    def begin(self, with_agents: bool = True) -> Rollout:
        self.out = self.fake.add_machine(self.orchestrator)
        if with_agents:
            self.fake.add_machine(Agents(self))
        self.run_for(0)
        return self

    def state_at(self, time: Micros) -> UpdateState:
        self.run(time)
        status = self.status("web")
        assert status is not None
        return status[0]


# -- the monitor period --
def test_a_delay_that_equals_the_monitor_period_extends_it_by_a_second() -> None:
    rollout = Rollout(UpdateConfig(delay=5 * SECOND, monitor=5 * SECOND)).begin()

    assert rollout.state_at(11 * SECOND - 1) is UpdateState.UPDATING
    assert rollout.state_at(11 * SECOND) is UpdateState.COMPLETED


@pytest.mark.parametrize(("time", "state"), [(SECOND, UpdateState.PAUSED), (SECOND + 1, UpdateState.UPDATING)])
def test_a_failure_counts_until_the_very_end_of_the_monitor_period(time: Micros, state: UpdateState) -> None:
    rollout = Rollout(UpdateConfig(delay=5 * SECOND, monitor=SECOND), replicas=2).begin()
    rollout.run(time)

    rollout.report(rollout.tasks("web")[-1], FAILED)

    assert rollout.state_at(time) is state


# -- canceling --
@pytest.mark.parametrize(("replicas", "delay"), [(1, 0), (2, SECOND), (2, 0)], ids=["monitor", "delay", "extra delay"])
def test_a_new_spec_ends_the_wait_of_an_update_and_stops_its_timer(replicas: int, delay: Micros) -> None:
    rollout = Rollout(UpdateConfig(delay=delay), replicas, delay_after=lambda self, slot: SECOND).begin()
    (timer,) = rollout.out.timers

    rollout.update("web", image="v:3")

    assert "v:3" in rollout.images("web")
    assert timer not in rollout.out.timers


def test_a_late_timer_of_a_canceled_update_does_not_complete_the_next_one() -> None:
    rollout = Rollout(UpdateConfig()).begin()
    (timer,) = rollout.out.timers
    rollout.update("web", image="v:3")
    rollout.run(SECOND)

    rollout.orchestrator.on_timer(timer, rollout.out)

    assert rollout.state_at(SECOND) is UpdateState.UPDATING


# -- failures --
@pytest.mark.parametrize(("rollback_wins", "image"), [(1, "v:1"), (0, "v:2")])
def test_a_failed_task_is_restarted_with_the_old_spec_if_the_rollback_wins(
    rollback_wins: int, image: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(WIN_PROBABILITY, "rollback", rollback_wins)
    rollout = Rollout(ROLL_BACK).begin()

    rollout.report(rollout.live("web")[0], FAILED)

    assert rollout.tasks("web")[2].spec.container.image == image
    assert rollout.state_at(20 * SECOND) is UpdateState.ROLLBACK_COMPLETED


@pytest.mark.parametrize(
    ("is_new", "state", "desired", "races"),
    [
        (True, FAILED, RUNNING, True),
        (True, RUNNING, RUNNING, False),
        (True, FAILED, SHUTDOWN, False),
        (False, FAILED, RUNNING, False),
    ],
)
def test_a_rollback_races_only_with_the_restart_of_a_new_task(
    is_new: bool, state: TaskState, desired: TaskState, races: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(WIN_PROBABILITY, "rollback", 1)
    rollout = Rollout(ROLL_BACK).begin()
    old, new = rollout.tasks("web")
    elsewhere = Leader(old, new)
    elsewhere.fake.write((new if is_new else old).evolve(status=TaskStatus(state), desired_state=desired))
    _, changes = elsewhere.fake.commits[-1]

    assert ("web" in rollout.orchestrator.updates.ahead_of_restarts(changes, rollout.out)) == races


def test_the_failures_in_one_commit_share_one_race() -> None:
    def winners(failures: int) -> list[set[str]]:
        rollout = Rollout(ROLL_BACK, replicas=2).begin()
        new = rollout.live("web")[:failures]
        elsewhere = Leader(*new)
        elsewhere.fake.write(*(each.evolve(status=TaskStatus(FAILED)) for each in new))
        _, changes = elsewhere.fake.commits[-1]
        return [rollout.orchestrator.updates.ahead_of_restarts(changes, rollout.out) for _ in range(20)]

    assert winners(2) == winners(1)


def test_shutting_down_a_deleted_task_fails_with_swarmkits_error() -> None:
    with pytest.raises(ApiError) as raised:
        Leader().fake.commit(lambda tx: shut_down(tx, [task(OLD)]))

    assert raised.value.text == "task web.1 not found while trying to shut it down"


# -- tasks that exist already --
def imported(state: TaskState, replicas: int) -> Rollout:
    """Return a start-first update that was already waiting for the task `new` when the simulation began."""
    rollout = Rollout(UpdateConfig(delay=SECOND, order=UpdateOrder.START_FIRST), replicas)
    rollout.fake.create(task(rollout.web, 1, state, id="new"))
    rollout.orchestrator.updates.in_flight.add("new")
    return rollout


def test_an_imported_update_waits_for_its_new_task_before_it_takes_the_next_slot() -> None:
    rollout = imported(TaskState.STARTING, replicas=2).begin(with_agents=False)
    rollout.run_for(10 * SECOND)
    assert rollout.images("web") == {"v:1": 2, "v:2": 1}

    rollout.report("new", RUNNING)
    rollout.run_for(SECOND)

    assert rollout.images("web") == {"v:1": 1, "v:2": 2}


def test_an_imported_update_stops_the_old_task_if_the_new_one_already_runs() -> None:
    rollout = imported(RUNNING, replicas=1).begin(with_agents=False)

    assert rollout.images("web") == {"v:2": 1}


def test_an_imported_update_with_nothing_left_to_replace_completes_after_the_monitor_period() -> None:
    rollout = Rollout(UpdateConfig())
    rollout.fake.write(task(rollout.web, 1, RUNNING))
    rollout.orchestrator.updates.in_flight.add("web.1")

    rollout.begin()

    assert rollout.state_at(5 * SECOND - 1) is UpdateState.UPDATING
    assert rollout.state_at(5 * SECOND) is UpdateState.COMPLETED


def test_a_waiting_task_whose_node_meets_the_new_constraints_by_its_turn_is_released() -> None:
    rollout = Rollout(UpdateConfig(delay=SECOND), replicas=2)
    rollout.fake.create(node("n1"))
    rollout.fake.write(task(rollout.web, 2, READY, READY, "n1"))
    rollout.update("web", constraints=("node.labels.disk==ssd",))
    rollout.begin()

    rollout.fake.write(node("n1", disk="ssd"))
    rollout.run(SECOND)

    assert rollout.task_desired("web.2") == "RUNNING"


# -- a user's updater --
@pytest.mark.parametrize(("chosen", "recorded"), [("3s", [3 * SECOND]), ("1s", [])])
def test_a_delay_is_recorded_only_if_it_differs_from_the_spec(chosen: str, recorded: list[Micros]) -> None:
    rollout = Rollout(UpdateConfig(delay=SECOND), delay_after=lambda self, slot: chosen).begin()

    assert [event.delay for event in rollout.fake.events(DelayChosen)] == recorded


def test_an_extra_delay_ends_when_another_worker_takes_the_last_slot() -> None:
    delays = {1: "60s", 2: "1s", 3: "60s"}
    rollout = Rollout(UpdateConfig(parallelism=2), 3, delay_after=lambda self, slot: delays[slot[0].slot]).begin()

    assert rollout.state_at(6 * SECOND - 1) is UpdateState.UPDATING
    assert rollout.state_at(6 * SECOND) is UpdateState.COMPLETED


def test_an_order_that_returns_nothing_is_an_error_of_the_component() -> None:
    with pytest.raises(ComponentError, match="must return each of the slots"):
        Rollout(UpdateConfig(), order=lambda self, slots: None).begin()


@pytest.mark.parametrize(("method", "image"), [("run", "v:1"), ("cancel", "v:3")])
def test_an_overriding_method_need_not_be_a_generator(method: str, image: str) -> None:
    rollout = Rollout(UpdateConfig(), 1, **{method: lambda *arguments: None}).begin()

    rollout.update("web", image="v:3")

    assert rollout.images("web") == {image: 1}
