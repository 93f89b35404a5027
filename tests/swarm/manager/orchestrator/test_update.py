"""Rolling updates and rollbacks (SwarmKit orchestrator/update/updater_test.go)."""

from dataclasses import replace

import pytest

from swarmsim.api.objects import UpdateStatus
from swarmsim.api.specs import (
    ContainerSpec,
    Driver,
    EndpointSpec,
    FailureAction,
    PortConfig,
    Replicated,
    UpdateConfig,
    UpdateOrder,
    monitor_period,
)
from swarmsim.api.states import UpdateState
from swarmsim.swarm.manager.orchestrator.task import PULL_OPTIONS
from swarmsim.swarm.manager.orchestrator.update import WIN_PROBABILITY
from swarmsim.swarm.store.actions import CREATE
from .world import (
    ANY,
    FAILED,
    MS,
    NEW,
    NONE,
    ON_FAILURE,
    READY,
    RUNNING,
    SECOND,
    SHUTDOWN,
    Agents,
    Leader,
    cluster,
    policy,
    service,
    task,
)

PAUSE, CONTINUE, ROLLBACK = FailureAction.PAUSE, FailureAction.CONTINUE, FailureAction.ROLLBACK
UPDATING, PAUSED, COMPLETED = UpdateState.UPDATING, UpdateState.PAUSED, UpdateState.COMPLETED
ROLLBACK_STARTED, ROLLBACK_PAUSED = UpdateState.ROLLBACK_STARTED, UpdateState.ROLLBACK_PAUSED
ROLLBACK_COMPLETED = UpdateState.ROLLBACK_COMPLETED
DONE = (COMPLETED, "update completed")
FAILURE_MESSAGE = "update {} due to failure or early termination of task {}"


def failing(image: str):
    """Return an outcome function under which tasks with this image fail instead of running."""
    return lambda t: FAILED if t.spec.container.image == image else RUNNING


def rolled_out(replicas: int = 3, agents: dict | None = None, **spec) -> Leader:
    """Return a leader whose service's tasks all run v:1. By default the agents act instantly."""
    spec = {"restart": policy(NONE), **spec}
    leader = Leader(service("web", Replicated(replicas), **spec))
    leader.orchestrator = leader.start()
    leader.agents = Agents(leader, **(agents or {}))
    leader.fake.add_machine(leader.agents)
    leader.run_for(SECOND)
    assert leader.pairs("web") == ["RUNNING/RUNNING"] * replicas
    return leader


def states(leader: Leader, since: int = 0) -> list[tuple[int, UpdateState]]:
    """Return each change of the update state with its time, in milliseconds after `since`."""
    seen: list[tuple[int, UpdateState]] = []
    for when, changes in leader.fake.commits:
        for change in changes:
            status = getattr(change.new, "update_status", None)
            if status is not None and (not seen or seen[-1][1] is not status.state):
                seen.append(((when - since) // MS, status.state))
    return seen


def created(leader: Leader, image: str, since: int = 0) -> list[int]:
    """Return the times at which tasks with this image were created, in milliseconds after `since`."""
    return [
        (when - since) // MS
        for when, changes in leader.fake.commits
        for change in changes
        if change.kind is CREATE and hasattr(change.new, "slot") and change.new.spec.container.image == image
    ]


# -- what is updated --
def test_an_update_replaces_every_task_and_records_its_status():
    """The status changes from UPDATING to COMPLETED and records when the update started and ended."""
    leader = rolled_out(update=UpdateConfig(monitor=100 * MS))

    leader.update("web", image="v:2")
    assert leader.status("web") == (UPDATING, "update in progress")
    leader.run_for(SECOND)

    assert leader.images("web") == {"v:2": 3}
    assert leader.status("web") == DONE
    status = leader.store.services["web"].update_status
    assert status.started_at == SECOND
    assert status.completed_at == SECOND + 100 * MS


def test_updated_tasks_keep_the_tasks_log_driver_or_fall_back_to_the_clusters():
    """The cluster's log driver is used only if the task spec names none (SwarmKit TestUpdater)."""
    own, default = Driver("mine"), Driver("default")
    leader = Leader(cluster(log_driver=default), service("web", Replicated(3), log_driver=own))
    leader.start()
    leader.fake.add_machine(Agents(leader))
    leader.run_for(SECOND)

    leader.update("web", image="v:3")
    leader.run_for(10 * SECOND)
    assert [t.log_driver for t in leader.live("web")] == [own] * 3
    leader.update("web", image="v:4", log_driver=None, update=UpdateConfig(1, 10 * MS))
    leader.run_for(10 * SECOND)

    assert [t.log_driver for t in leader.live("web")] == [default] * 3
    assert leader.images("web") == {"v:4": 3}


def test_an_update_of_the_endpoint_replaces_tasks():
    """The service publishes a port that its old tasks do not have."""
    leader = rolled_out()
    before = {t.id for t in leader.live("web")}

    leader.update("web", endpoint=EndpointSpec(ports=(PortConfig(target_port=80),)))
    leader.run_for(10 * SECOND)

    assert before.isdisjoint(t.id for t in leader.live("web"))
    assert len(leader.live("web")) == 3


def test_new_credentials_alone_replace_only_tasks_that_have_ended():
    """Only the credentials for the registry change (SwarmKit TestUpdater)."""
    leader = rolled_out(update=UpdateConfig(0))
    before = [t.id for t in leader.live("web")]

    leader.update("web", options={PULL_OPTIONS: "a"})
    leader.run_for(10 * SECOND)
    assert [t.id for t in leader.live("web")] == before
    assert leader.status("web") is None
    for t in leader.live("web"):
        leader.report(t, SHUTDOWN)
    assert not leader.live("web")
    leader.update("web", options={PULL_OPTIONS: "b"})
    leader.run_for(10 * SECOND)

    assert len(leader.live("web")) == 3


def test_scaling_or_relabeling_alone_starts_no_update():
    """No task is outdated after such a change, so no update status appears either."""
    leader = rolled_out()

    leader.update("web", replicas=5, labels={"a": "b"})
    leader.run_for(10 * SECOND)

    assert len(leader.live("web")) == 5
    assert leader.status("web") is None


# -- pace --
@pytest.mark.parametrize(
    ("replicas", "parallelism", "stop", "delay", "monitor", "batches", "took"),
    [
        (3, 1, 50, 200, 100, [0, 250, 500], 3 * 250 + 1200),
        (3, 1, 50, 100, 400, [0, 150, 300], 3 * 150 + 400),
        (4, 2, 50, 200, 300, [0, 0, 250, 250], 2 * 250 + 300),
        (4, 0, 50, 0, 300, [0, 0, 0, 0], 50 + 300),
    ],
)
def test_update_duration_is_batches_times_stop_and_delay_plus_one_monitor_period(
    replicas, parallelism, stop, delay, monitor, batches, took
):
    """If the delay is not shorter than the monitor period, that period lasts the delay plus 1 second."""
    config = UpdateConfig(parallelism, delay * MS, monitor=monitor * MS)
    leader = rolled_out(replicas, {"stop": stop * MS}, update=config)

    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)

    assert created(leader, "v:2", SECOND) == batches
    assert states(leader, SECOND) == [(0, UPDATING), (took, COMPLETED)]


def test_the_restart_delay_is_not_applied_to_updates():
    """The restart delay is one hour here, and the update is over within seconds."""
    leader = rolled_out(restart=policy(ANY, 3600 * SECOND), update=UpdateConfig(monitor=0))

    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)

    assert leader.pairs("web").count("RUNNING/RUNNING") == 3
    assert leader.status("web") == DONE


def test_old_tasks_that_never_stop_delay_an_update_by_the_stop_timeout():
    """The timeout is lowered from 60 s to 100 ms here (SwarmKit TestUpdaterTaskTimeout)."""
    leader = rolled_out(agents={"stop": None}, update=UpdateConfig(0, monitor=MS))
    leader.orchestrator.restarts.task_timeout = 100 * MS

    leader.update("web", image="v:2")
    leader.run_for(100 * MS - 1)
    assert {t.desired_state for t in leader.live("web")} == {READY}
    leader.run_for(10 * MS)

    assert leader.images("web") == {"v:2": 3}
    assert {t.desired_state for t in leader.live("web")} == {RUNNING}
    assert leader.status("web") == DONE


def test_start_first_starts_the_new_task_before_it_stops_the_old_one():
    """The old tasks take an hour to stop, so six tasks run for three slots (SwarmKit TestUpdaterOrder)."""
    config = UpdateConfig(0, order=UpdateOrder.START_FIRST)
    leader = rolled_out(agents={"stop": 3600 * SECOND, "start": 50 * MS}, update=config)

    leader.update("web", image="v:2")
    leader.run_for(49 * MS)
    assert leader.images("web") == {"v:1": 3, "v:2": 3}
    leader.run_for(10 * SECOND)

    assert leader.pairs("web") == ["RUNNING/RUNNING"] * 3 + ["RUNNING/SHUTDOWN"] * 3
    assert leader.images("web") == {"v:2": 3}


def test_start_first_leaves_the_old_task_alone_if_the_new_one_never_ran():
    """The new tasks fail before they are RUNNING."""
    leader = rolled_out(agents={"start_outcome": failing("v:2")}, update=UpdateConfig(0, order=UpdateOrder.START_FIRST))

    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)

    assert leader.images("web") == {"v:1": 3}
    assert leader.pairs("web").count("FAILED/SHUTDOWN") == 3
    assert leader.status("web")[0] is PAUSED


def test_an_update_that_completes_with_outdated_tasks_left_restarts_silently():
    """Writing COMPLETED triggers a reconcile, which finds the outdated tasks and starts a new updater."""
    config = UpdateConfig(0, order=UpdateOrder.START_FIRST, failure_action=CONTINUE)
    leader = rolled_out(agents={"start_outcome": failing("v:2")}, update=config)

    leader.update("web", image="v:2")
    leader.run_for(11 * SECOND)

    assert leader.images("web") == {"v:1": 3}
    assert created(leader, "v:2", SECOND) == [0] * 3 + [5000] * 3 + [10000] * 3
    assert leader.status("web") == DONE


def test_a_new_task_that_never_runs_stalls_the_update():
    """An update has no timeout, so with parallelism 1 it stays at the first slot, as in SwarmKit."""
    leader = rolled_out()
    leader.agents.start_outcome = lambda t: NEW if t.spec.container.image == "v:2" else RUNNING

    leader.update("web", image="v:2")
    leader.run_for(3600 * SECOND)

    assert leader.images("web") == {"v:1": 2, "v:2": 1}
    assert leader.status("web") == (UPDATING, "update in progress")


def test_a_task_that_never_left_new_is_waited_for_like_any_other():
    """No agent can report that the old task stopped, so the new one waits for the timeout, here 900 ms."""
    leader = Leader(service("web"))
    orchestrator = leader.start()
    orchestrator.restarts.task_timeout = 900 * MS

    leader.update("web", image="v:2")
    leader.run(900 * MS - 1)
    assert [t.desired_state for t in leader.live("web")] == [READY]
    leader.run(900 * MS)

    assert [t.desired_state for t in leader.live("web")] == [RUNNING]


def test_a_slot_that_has_its_new_task_already_uses_it():
    """The old task is shut down and the new one may run; no third task is created."""
    old = service("web", Replicated(2))
    new = service("web", Replicated(2), "v:2", spec_version=5)
    leader = Leader(
        new,
        task(old, 1, RUNNING, id="old1"),
        task(new, 1, RUNNING, id="new1"),
        task(old, 2, RUNNING, id="old2"),
        task(new, 2, READY, READY, id="new2", at=0),
    )
    leader.start()

    leader.run_for(SECOND)
    assert len(leader.tasks("web")) == 4
    assert leader.store.tasks["old1"].desired_state is SHUTDOWN
    assert leader.store.tasks["old2"].desired_state is SHUTDOWN
    leader.report("old2", SHUTDOWN)
    leader.run_for(10 * SECOND)

    assert leader.store.tasks["new2"].desired_state is RUNNING
    assert leader.status("web") == DONE


# -- failures --
def test_a_failure_pauses_an_update_and_a_reconcile_does_not_resume_it():
    """One task has the new image and two keep the old one (SwarmKit TestUpdaterFailureAction)."""
    config = UpdateConfig(1, 500 * MS, PAUSE, 500 * MS)
    leader = rolled_out(agents={"start_outcome": failing("v:2")}, update=config)

    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)
    (failed,) = [t for t in leader.tasks("web") if t.status.state is FAILED]
    assert leader.status("web") == (PAUSED, FAILURE_MESSAGE.format("paused", failed.id))
    assert sorted(t.spec.container.image for t in leader.tasks("web") if t.status.state is not SHUTDOWN) == [
        "v:1",
        "v:1",
        "v:2",
    ]
    assert leader.store.services["web"].update_status.completed_at is None
    before = leader.store.index
    touched = leader.store.services["web"]
    leader.fake.write(touched.evolve(endpoint=None))  # any write to the service triggers a reconcile
    leader.run_for(10 * SECOND)

    assert leader.store.index == before + 1


def test_any_update_of_the_service_resumes_a_paused_update():
    """The control API clears the update status whenever a service is updated."""
    leader = rolled_out(agents={"start_outcome": failing("v:2")}, update=UpdateConfig(1, 500 * MS, PAUSE, 500 * MS))
    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)
    assert leader.status("web")[0] is PAUSED
    leader.agents.start_outcome = lambda t: RUNNING

    leader.update("web", labels={"again": "yes"})
    leader.run_for(10 * SECOND)

    assert leader.images("web")["v:2"] >= 2
    assert leader.status("web") == DONE


@pytest.mark.parametrize(("ratio", "tasks"), [(0.0, 1), (0.25, 2), (0.5, 3)])
def test_an_update_pauses_only_when_the_failure_ratio_is_exceeded(ratio, tasks):
    """For example, with four slots and a maximum of 0.25, the first failure is allowed and the second one is not."""
    config = UpdateConfig(1, 300 * MS, PAUSE, SECOND, ratio)
    leader = rolled_out(4, {"start_outcome": failing("v:2")}, update=config)

    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)

    assert len(created(leader, "v:2")) == tasks
    assert leader.status("web")[0] is PAUSED


def test_continue_ignores_failures():
    """All new tasks fail, and the update still replaces every slot and completes."""
    leader = rolled_out(agents={"start_outcome": failing("v:2")}, update=UpdateConfig(failure_action=CONTINUE))

    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)

    assert len(created(leader, "v:2")) == 3
    assert leader.status("web") == DONE


def test_a_new_task_that_completes_within_the_monitor_period_is_a_failure():
    """Any end counts as a failure then, even one without an error."""
    leader = rolled_out(update=UpdateConfig(monitor=100 * MS))
    leader.agents.run = 50 * MS

    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)

    assert leader.status("web")[0] is PAUSED


def test_a_failure_after_the_monitor_period_does_not_count():
    """The period of a task begins when the updater sees it running."""
    config = UpdateConfig(1, 200 * MS, PAUSE, 500 * MS)
    leader = rolled_out(4, update=config)
    leader.update("web", image="v:2")
    first = next(t for t in leader.live("web") if t.spec.container.image == "v:2")
    leader.run_for(550 * MS)

    leader.report(first, FAILED)
    leader.run_for(10 * SECOND)

    assert leader.status("web") == DONE


def test_the_last_batch_uses_the_extended_monitor_period():
    """The delay of 200 ms exceeds the monitor period of 100 ms, so the last period lasts 1.2 s, as in SwarmKit."""
    config = UpdateConfig(1, 200 * MS, PAUSE, 100 * MS)
    leader = rolled_out(1, update=config)
    leader.update("web", image="v:2")
    (new,) = leader.live("web")
    leader.run_for(500 * MS)  # five times the monitor period

    leader.report(new, FAILED)

    assert leader.status("web")[0] is PAUSED


def test_tasks_that_the_update_did_not_create_do_not_count():
    """A task of the old version fails while the update is under way."""
    leader = rolled_out(update=UpdateConfig(1, 500 * MS, PAUSE, 500 * MS))
    leader.update("web", image="v:2")
    leader.run_for(100 * MS)

    leader.report(next(t for t in leader.live("web") if t.spec.container.image == "v:1"), FAILED)
    leader.run_for(10 * SECOND)

    assert leader.status("web") == DONE


# -- rollback --
def test_a_failed_update_is_rolled_back():
    """The rollback restores the previous spec with its version and keeps the start time of the update."""
    config = UpdateConfig(1, 0, ROLLBACK, 500 * MS, 0.4)
    leader = rolled_out(
        agents={"start_outcome": failing("v:2")}, update=config, rollback=UpdateConfig(monitor=500 * MS)
    )
    old_version = leader.store.services["web"].spec_version

    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)

    assert [state for _, state in states(leader)] == [UPDATING, ROLLBACK_STARTED, ROLLBACK_COMPLETED]
    assert leader.status("web") == (ROLLBACK_COMPLETED, "rollback completed")
    assert leader.images("web") == {"v:1": 3}
    web = leader.store.services["web"]
    assert (web.spec_version, web.previous_spec, web.previous_spec_version) == (old_version, None, None)
    assert web.update_status.started_at == SECOND


def test_a_task_that_is_restarted_before_the_rollback_is_replaced_again(monkeypatch):
    """The replacement has the new spec too, and the rollback replaces it without the restart delay."""
    monkeypatch.setitem(WIN_PROBABILITY, "rollback", 0)
    config = UpdateConfig(1, 0, ROLLBACK, 500 * MS)
    an_hour = policy(ANY, 3600 * SECOND)
    agents = {"run": 100 * MS, "run_outcome": failing("v:2")}
    leader = rolled_out(1, agents, update=config, rollback=UpdateConfig(monitor=0), restart=an_hour)

    leader.update("web", image="v:2")
    leader.run_for(SECOND)

    images = [task.spec.container.image for task in leader.tasks("web")]
    assert images == ["v:1", "v:2", "v:2", "v:1"]
    assert leader.pairs("web") == ["FAILED/SHUTDOWN", "RUNNING/RUNNING", "SHUTDOWN/SHUTDOWN", "SHUTDOWN/SHUTDOWN"]


@pytest.mark.parametrize(("worker_wins", "delay", "updated"), [(0, 0, 1), (1, 0, 2), (1, MS, 1)])
def test_a_worker_without_a_delay_can_take_a_slot_before_the_pause(monkeypatch, worker_wins, delay, updated):
    monkeypatch.setitem(WIN_PROBABILITY, "worker", worker_wins)
    leader = rolled_out(4, {"start": 10 * MS, "start_outcome": failing("v:2")}, update=UpdateConfig(1, delay, PAUSE))

    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)

    assert (len(created(leader, "v:2")), leader.status("web")[0]) == (updated, PAUSED)


def test_the_monitor_period_defaults_to_five_seconds():
    configs = [None, UpdateConfig(), UpdateConfig(monitor=0), UpdateConfig(monitor=SECOND)]

    assert [monitor_period(config) for config in configs] == [5 * SECOND, 5 * SECOND, 0, SECOND]


def failed_rollback(rollback: UpdateConfig) -> Leader:
    """Run an update in which two of four v:2 tasks fail, and the rollback's v:1 tasks fail too."""
    config = UpdateConfig(1, 10 * MS, ROLLBACK, 500 * MS, 0.4)
    leader = rolled_out(4, update=config, rollback=rollback)

    def start_outcome(t):
        runs = t.spec.container.image == "v:2" and leader.images("web")["v:2"] <= 2
        return RUNNING if runs else FAILED

    leader.agents.start_outcome = start_outcome
    leader.update("web", image="v:2")
    leader.run_for(20 * SECOND)
    return leader


def test_a_rollback_that_fails_is_paused():
    """SwarmKit's TestUpdaterRollback expects this state; its message says `update paused` even for a rollback."""
    leader = failed_rollback(UpdateConfig(1, 10 * MS, PAUSE, 500 * MS, 0.4))

    state, message = leader.status("web")

    assert state is ROLLBACK_PAUSED
    assert message.startswith("update paused due to failure or early termination of task ")


def test_a_rollback_that_continues_after_failures_completes():
    """The failure action of the rollback is `continue` (SwarmKit TestUpdaterRollback)."""
    leader = failed_rollback(UpdateConfig(1, 10 * MS, CONTINUE, 500 * MS))

    assert leader.status("web") == (ROLLBACK_COMPLETED, "rollback completed")


def test_a_rollback_is_never_rolled_back_and_ends_as_completed():
    """As in SwarmKit, COMPLETED overwrites ROLLBACK_PAUSED after the monitor period."""
    leader = failed_rollback(UpdateConfig(1, 10 * MS, ROLLBACK, 500 * MS))

    sequence = [state for _, state in states(leader)]

    assert sequence[:4] == [UPDATING, ROLLBACK_STARTED, ROLLBACK_PAUSED, COMPLETED]
    messages = [
        change.new.update_status.message
        for _, changes in leader.fake.commits
        for change in changes
        if getattr(change.new, "update_status", None) is not None
    ]
    assert any(m.startswith("rollback paused due to failure or early termination of task ") for m in messages)


def test_a_rollback_without_a_previous_spec_stays_in_the_state_updating():
    """The rollback fails and the updater stops without changing the status, as in SwarmKit."""
    leader = rolled_out(2, update=UpdateConfig(1, 100 * MS, ROLLBACK, 500 * MS))
    leader.agents.start_outcome = failing("v:2")
    web = leader.store.services["web"]
    template = replace(web.spec.task, container=ContainerSpec("v:2"))

    leader.fake.write(web.evolve(spec=replace(web.spec, task=template), spec_version=9))
    leader.run_for(60 * SECOND)

    assert leader.status("web") == (UPDATING, "update in progress")
    assert not [t for t in leader.live("web") if t.spec.container.image == "v:2"]


def test_a_manual_rollback_uses_the_rollback_settings_and_states():
    """The control API swaps the two specs and sets the status to ROLLBACK_STARTED."""
    leader = rolled_out(4, update=UpdateConfig(1, 0, monitor=0), rollback=UpdateConfig(2, 100 * MS, monitor=0))
    leader.update("web", image="v:2")
    leader.run_for(10 * SECOND)
    web = leader.store.services["web"]
    start = leader.fake.now

    leader.fake.write(
        web.evolve(
            spec=web.previous_spec,
            spec_version=web.previous_spec_version,
            previous_spec=web.spec,
            previous_spec_version=web.spec_version,
            update_status=UpdateStatus(ROLLBACK_STARTED, "manually requested rollback", started_at=start),
        )
    )
    leader.run_for(10 * SECOND)

    assert created(leader, "v:1", start)[-4:] == [0, 0, 100, 100]
    assert leader.status("web") == (ROLLBACK_COMPLETED, "rollback completed")


# -- interruption --
def test_another_update_interrupts_the_first_and_forgets_its_failures_and_its_delay():
    """The service is scaled during an update; then a task that the first updater created fails."""
    leader = rolled_out(4, update=UpdateConfig(1, 300 * MS, PAUSE, SECOND))
    leader.update("web", image="v:2")
    leader.run_for(450 * MS)
    assert created(leader, "v:2", SECOND) == [0, 300]
    of_first = next(t for t in leader.live("web") if t.spec.container.image == "v:2")

    leader.update("web", replicas=5)
    assert created(leader, "v:2", SECOND)[2:] == [450, 450]  # slot 5, and the next slot of the update without waiting
    assert leader.store.services["web"].update_status.started_at == SECOND + 450 * MS
    leader.report(of_first, FAILED)
    leader.run_for(20 * SECOND)

    assert leader.status("web") == DONE
    assert sum(leader.images("web").values()) == 4  # condition none: the failed one is not replaced


def test_a_request_with_the_same_spec_does_not_disturb_the_update():
    """The service object is written without a change of its spec."""
    leader = rolled_out(update=UpdateConfig(1, 300 * MS))
    leader.update("web", image="v:2")
    leader.run_for(100 * MS)

    leader.fake.write(leader.store.services["web"])
    leader.run_for(10 * SECOND)

    assert created(leader, "v:2", SECOND) == [0, 300, 600]


def test_an_interrupted_update_leaves_its_task_to_be_released_when_the_old_one_has_stopped():
    """The restart supervisor releases the task, so the end of the first updater does not matter."""
    leader = rolled_out(2, {"stop": 2 * SECOND}, update=UpdateConfig(1, SECOND))
    leader.update("web", image="v:2")
    leader.run_for(500 * MS)
    (waiting,) = [t for t in leader.live("web") if t.desired_state is READY]

    leader.update("web", replicas=3)
    assert len(leader.live("web")) == 3
    leader.run_for(1500 * MS - 1)
    assert leader.task_desired(waiting.id) == "READY"
    leader.run_for(1)
    assert leader.task_desired(waiting.id) == "RUNNING"
    leader.run_for(20 * SECOND)

    assert leader.images("web") == {"v:2": 3}
    assert leader.status("web") == DONE


def test_a_service_removed_in_the_middle_of_an_update_leaves_nothing_behind():
    """The updater creates no more tasks and writes no status."""
    leader = rolled_out(3, {"stop": 100 * MS}, update=UpdateConfig(1, 100 * MS))
    leader.update("web", image="v:2")
    leader.run_for(50 * MS)

    leader.fake.delete(leader.store.services["web"])
    leader.run_for(600 * SECOND)

    assert {t.desired_state.name for t in leader.tasks("web")} == {"REMOVE"}
    assert len(created(leader, "v:2")) == 1
    assert not leader.orchestrator.updates.updates


def test_a_slot_whose_task_was_restarted_meanwhile_is_left_to_its_new_task():
    """updater.go `removeOldTasks`: the restart already replaced the old task, so no third task appears."""
    leader = rolled_out(3, restart=policy(ON_FAILURE), update=UpdateConfig(1, 300 * MS, CONTINUE, 0))
    leader.update("web", image="v:2")
    leader.run_for(100 * MS)
    olds = [t for t in leader.live("web") if t.spec.container.image == "v:1"]

    for t in olds:
        leader.report(t, FAILED)
    leader.run_for(20 * SECOND)

    assert sorted(t.slot for t in leader.live("web")) == [1, 2, 3]
    assert len(created(leader, "v:2")) == 3
