"""The worker and its controllers (SwarmKit agent/worker.go, agent/task.go, agent/exec/controller.go)."""

from typing import Any

import pytest

from swarmsim.api.engine import ContainerError
from swarmsim.api.messages import AssignmentsMessage, SessionEnded, SessionMessage
from swarmsim.api.objects import Config, Endpoint, NetworkAttachment, Secret, TaskStatus
from swarmsim.api.specs import (
    ConfigSpec,
    ContainerBehaviour,
    EndpointSpec,
    Mount,
    PortConfig,
    SecretSpec,
)
from swarmsim.swarm.agent.controller import NO_ATTACHMENT
from swarmsim.swarm.gossip.messages import AddEndpoint, DisableEndpoint, JoinNetwork, RemoveEndpoint
from swarmsim.trace.events import TaskAccepted
from .world import MS, SECOND, SILENCE, Prepare, Promise, Remove, S, Start, Stop, Wait, World, task

OVERLAY = NetworkAttachment("net", ("10.0.1.5/24",))
LOCAL = NetworkAttachment("bridge")


def running(*tasks: Any, **settings: Any) -> World:
    world = World(*(tasks or (task(),)), **settings).start()
    world.run(100 * MS)
    return world


def with_attachments(world: World, *networks: str) -> None:
    """Send the node its addresses on these networks, as the dispatcher does."""
    attachments = tuple(NetworkAttachment(n, (f"10.9.{i}.2/24",)) for i, n in enumerate(networks))
    node = world.node.evolve(attachments=attachments)
    world.push(SessionMessage("s1", node, ("m1",), (), ""))


def test_a_task_goes_through_all_its_states() -> None:
    """The states and their messages follow the table in `exec.Do`."""
    seen: list[tuple[Any, str]] = []
    world = World(task())
    world.agent.worker._report = lambda id, status, out: seen.append((status.state, status.message))
    world.start()
    world.engine.exit("t1", 0)
    world.run(SECOND)

    assert seen == [
        (S.ACCEPTED, "accepted"),
        (S.PREPARING, "preparing"),
        (S.READY, "prepared"),
        (S.STARTING, "starting"),
        (S.RUNNING, "started"),
        (S.COMPLETE, "finished"),
    ]
    assert world.status().exit_code == 0
    assert [e.task for e in world.manager.events(TaskAccepted)] == ["t1"]


def test_an_assigned_task_is_accepted_without_an_engine_command() -> None:
    """A task that is further than ASSIGNED keeps its state (SwarmKit TestResolve)."""
    world = running(task("t1", desired=S.ACCEPTED), task("t2", S.COMPLETE))

    assert (world.status("t1").state, world.status("t1").message) == (S.ACCEPTED, "accepted")
    assert world.status("t2").state is S.COMPLETE
    assert world.engine.commands == []


def test_a_task_does_not_advance_beyond_its_desired_state() -> None:
    """Each step of the container is done once (SwarmKit TestTaskManager)."""
    world = running(task(desired=S.ACCEPTED))
    world.update(task(desired=S.READY))
    world.run(SECOND)
    assert (world.status().state, world.engine.commands) == (S.READY, [("prepare", "t1")])

    world.update(task(desired=S.RUNNING))
    world.run(SECOND)
    world.engine.exit("t1", 0)

    assert world.engine.count(Prepare, Start, Wait) == [1, 1, 1]
    assert world.status().state is S.COMPLETE


def test_a_lower_desired_state_is_ignored() -> None:
    """The desired state never decreases (task.go)."""
    world = running()
    world.update(task(desired=S.SHUTDOWN))
    world.update(task(desired=S.RUNNING))
    world.run(SECOND)

    assert world.status().state is S.SHUTDOWN
    assert world.engine.count(Start, Stop) == [1, 1]


def test_an_image_that_cannot_be_pulled_rejects_the_task() -> None:
    """The task keeps the message `preparing` and gets the engine's error (SwarmKit TestPrepareFailure)."""
    world = World(task())
    world.engine.broken[Prepare] = ContainerError("No such image: busybox:nope")
    world.start()
    world.run(SECOND)

    assert world.reported()[-1] == (S.REJECTED, "preparing", "No such image: busybox:nope")


def test_a_container_that_cannot_be_started_fails_the_task() -> None:
    """From STARTING on, an error makes the task FAILED rather than REJECTED."""
    world = World(task())
    world.engine.broken[Start] = ContainerError("port is already allocated", 128)
    world.start()
    world.run(SECOND)

    assert world.reported()[-1] == (S.FAILED, "starting", "port is already allocated")
    assert world.status().exit_code == 128


def test_a_container_that_exits_with_an_error_fails_the_task() -> None:
    """The error is `task: non-zero exit (N)`."""
    world = running()
    world.engine.exit("t1", 42)
    world.run(SECOND)

    assert world.reported()[-1] == (S.FAILED, "started", "task: non-zero exit (42)")
    assert world.status().exit_code == 42


def test_a_cancelled_wait_is_retried() -> None:
    """The task stays RUNNING, and a second wait sees the container exit (SwarmKit TestReadyRunning)."""
    world = running()
    world.update(task(desired=S.COMPLETE))
    world.run(SECOND)
    assert (world.status().state, world.engine.count(Start, Wait)) == (S.RUNNING, [1, 2])

    world.engine.exit("t1", 0)
    world.run(SECOND)

    assert (world.status().state, world.status().message, world.status().exit_code) == (S.COMPLETE, "finished", 0)
    assert [state for state, _, _ in world.reported()].count(S.COMPLETE) == 1


def test_starting_a_container_again_is_not_an_error() -> None:
    """The agent restarts while a task is STARTING and starts the container again (SwarmKit TestAlreadyStarted)."""
    started = task(state=S.STARTING)
    world = World(task(), saved={"t1": (started, TaskStatus(S.STARTING, "starting"))}).start()
    world.run(SECOND)

    assert world.status().state is S.RUNNING
    assert world.engine.count(Prepare, Start) == [0, 1]


@pytest.mark.parametrize("desired", [S.SHUTDOWN, S.REMOVE])
@pytest.mark.parametrize("state", [S.NEW, S.ASSIGNED, S.PREPARING, S.READY, S.RUNNING])
def test_a_task_is_shut_down_from_any_state(desired: Any, state: Any) -> None:
    """The container is stopped exactly once (SwarmKit TestShutdown, TestDesiredStateRemove)."""
    world = running(task(state=state, desired=desired))

    assert world.reported()[-1] == (S.SHUTDOWN, "shutdown", "")
    assert world.engine.commands == [("stop", "t1")]


@pytest.mark.parametrize("state", [S.COMPLETE, S.FAILED, S.REJECTED, S.SHUTDOWN])
def test_a_finished_task_is_not_shut_down(state: Any) -> None:
    """The engine gets no command if the state is COMPLETE or later and the desired state is SHUTDOWN or later."""
    world = running(task(state=state, desired=S.REMOVE))

    assert world.engine.commands == []
    assert world.status().state is state


def test_a_task_that_is_shut_down_during_a_pull_never_starts() -> None:
    """If the pull continues because other tasks wait for it, its completion is not reported for this task."""
    pull = Promise()
    world = World(task())
    world.engine.broken[Prepare] = pull
    world.start()
    world.run(SECOND)
    world.update(task(desired=S.SHUTDOWN))
    world.run(SECOND)
    assert world.status().state is S.SHUTDOWN

    pull.keep()
    world.run(SECOND)

    assert world.reported()[-1] == (S.SHUTDOWN, "shutdown", "")
    assert world.engine.count(Start) == [0]


def test_a_container_that_fails_while_stopping_counts_as_shut_down() -> None:
    """The result of the cancelled operation is ignored."""
    stop = Promise()
    world = running()
    world.engine.broken[Stop] = stop
    world.update(task(desired=S.SHUTDOWN))
    world.engine.exit("t1", 1)
    stop.keep(1)
    world.run(SECOND)

    assert [state for state, _, _ in world.reported()][-2:] == [S.RUNNING, S.SHUTDOWN]


def test_a_stopped_container_can_be_configured_to_count_as_complete() -> None:
    """`x-sim: {on_stop: complete}` models executors that report a clean stop as COMPLETE."""
    spec = {"behaviour": ContainerBehaviour(on_stop="complete")}
    world = running(task(**spec))
    world.engine.stop_code = 0
    world.update(task(desired=S.SHUTDOWN, **spec))
    world.run(SECOND)

    assert world.reported()[-1] == (S.COMPLETE, "finished", "")


# ---- changes during an operation ----------------------------------------------------------------------------------
def test_a_running_container_is_stopped_one_second_after_the_request() -> None:
    """The wait for its exit is cancelled, and a cancelled step is retried after a second (agent/task.go `run`)."""
    for desired in (S.SHUTDOWN, S.REMOVE):
        world = running()
        world.update(task(desired=desired))
        world.run(999 * MS)
        assert world.engine.count(Stop) == [0]

        world.run(1 * MS)

        assert world.engine.count(Stop) == [1]
        assert world.status().state is S.SHUTDOWN


def test_an_idle_task_is_stopped_immediately() -> None:
    """The task is READY and not yet meant to run, so no operation is in progress."""
    world = running(task(desired=S.READY))
    world.update(task(desired=S.SHUTDOWN))
    world.run(0)

    assert world.status().state is S.SHUTDOWN


def test_a_task_that_was_deleted_is_stopped_at_once() -> None:
    """agent/worker.go `reconcileTaskState` removes it without asking its task manager to try again."""
    world = running()
    world.update(removed=("t1",))
    world.run(0)

    assert world.engine.count(Stop, Remove) == [1, 1]


def test_a_second_change_during_the_retry_delay_takes_effect_immediately() -> None:
    """No operation is in progress during the delay, so there is nothing to cancel."""
    world = running()
    world.update(task(desired=S.SHUTDOWN))
    world.run(300 * MS)
    world.update(task(desired=S.REMOVE))
    world.run(0)
    assert world.status().state is S.SHUTDOWN

    world.run(10 * SECOND)

    assert world.engine.count(Stop) == [1]


def test_a_task_that_is_released_while_its_image_is_pulled_is_ready_a_second_later() -> None:
    """The pull continues, but the task resumes waiting for it only after the retry delay."""
    pull = Promise()
    world = World(task(desired=S.READY))
    world.engine.broken[Prepare] = pull
    world.start()
    world.run(SECOND)
    world.update(task(desired=S.RUNNING))
    pull.keep()
    del world.engine.broken[Prepare]
    world.run(999 * MS)
    assert world.status().state is S.PREPARING

    world.run(1 * MS)

    assert world.status().state is S.RUNNING
    assert world.engine.count(Prepare, Start) == [2, 1]


def test_a_container_that_is_starting_is_started_before_it_is_stopped() -> None:
    """The start is not cancelled, so there is no retry delay, and the container is stopped as soon as it runs."""
    start = Promise()
    world = World(task())
    world.engine.broken[Start] = start
    world.start()
    world.run(100 * MS)
    world.update(task(desired=S.SHUTDOWN))
    world.run(5 * SECOND)
    assert (world.status().state, world.engine.count(Stop)) == (S.STARTING, [0])

    start.keep()
    world.run(0)

    assert [state for state, _, _ in world.reported()][-1] is S.SHUTDOWN
    assert world.engine.count(Start, Stop) == [1, 1]


# ---- mounts that a node refuses -----------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("mount", "error"),
    [
        (Mount("volume", "data", "v"), "invalid mount target, must be an absolute path: data"),
        (Mount("volume", "/data", "/srv"), "invalid volume mount source, must not be an absolute path: /srv"),
        (Mount("tmpfs", "/data", "v"), "invalid tmpfs source, source must be empty"),
        (Mount("npipe", "pipe"), "invalid npipe source, source must not be empty"),
    ],
)
def test_an_invalid_mount_is_rejected_by_the_node(mount: Mount, error: str) -> None:
    """The managers accept the mount; only the node validates it (executor/container/validate.go)."""
    fine = Mount("tmpfs", "/tmp")
    world = running(task(mounts=(fine, mount)))

    assert world.reported() == [(S.REJECTED, "resolving controller failed", error)]
    assert world.engine.commands == []


@pytest.mark.parametrize(
    "mount",
    [
        Mount("volume", "/data", "v"),
        Mount("volume", "/data"),
        Mount("bind", "/data", "/srv"),
        Mount("bind", "/data", "./srv"),
        Mount("bind", r"C:\data", "D:/srv"),
        Mount("npipe", r"\\.\pipe\docker_engine", r"\\.\pipe\docker_engine"),
        Mount("cluster", "/data", "v"),
    ],
)
def test_valid_mounts_are_accepted(mount: Mount) -> None:
    assert running(task(mounts=(mount,))).status().state is S.RUNNING


# ---- service bindings ---------------------------------------------------------------------------------------------


def test_a_task_waits_for_its_nodes_own_addresses() -> None:
    """The node needs an address on each overlay network of the task (moby TestWaitNodeAttachment)."""
    world = running(task(networks=(NetworkAttachment("ingress", ("10.0.0.5/24",)), OVERLAY, LOCAL)))
    world.run(200 * MS)
    assert (world.status().state, world.engine.commands) == (S.PREPARING, [])

    with_attachments(world, "ingress", "net")
    world.run(200 * MS)

    assert world.status().state is S.RUNNING


def test_a_task_without_addresses_is_rejected_after_half_a_minute() -> None:
    """The error text is exactly Docker's."""
    world = running(task(networks=(OVERLAY,)))
    world.run(29 * SECOND)
    assert world.status().state is S.PREPARING

    world.run(SECOND)

    assert world.reported()[-1] == (S.REJECTED, "preparing", NO_ATTACHMENT)
    assert NO_ATTACHMENT == "node is missing network attachments, ip addresses may be exhausted"


def test_tasks_that_arrive_together_time_out_one_after_another() -> None:
    ids = ["t1", "t2", "t3", "t4"]
    world = running(*(task(id, networks=(OVERLAY,)) for id in ids))

    world.run(32 * SECOND)

    assert {world.status(id).state for id in ids} == {S.REJECTED}
    times = [world.status(id).timestamp for id in ids]
    assert times == sorted(set(times))


def test_an_address_that_arrives_after_the_first_timeout_starts_the_tasks_that_still_wait() -> None:
    world = running(*(task(f"t{n}", networks=(OVERLAY,)) for n in range(1, 21)))
    while world.status("t1").state is S.PREPARING:
        world.run(10 * MS)

    with_attachments(world, "ingress", "net")
    world.run(SECOND)

    assert (world.status("t1").state, world.status("t20").state) == (S.REJECTED, S.RUNNING)


def test_a_cancelled_wait_for_addresses_prepares_nothing() -> None:
    """A task that was shut down during the wait leaves nothing behind."""
    world = running(task(networks=(OVERLAY,)))
    world.update(task(networks=(OVERLAY,), desired=S.SHUTDOWN))
    with_attachments(world, "ingress", "net")
    world.run(10 * SECOND)

    assert world.engine.commands == []


@pytest.mark.parametrize(("before", "after"), [(S.RUNNING, S.SHUTDOWN), (S.RUNNING, S.REMOVE), (S.READY, S.RUNNING)])
def test_any_change_of_a_task_that_waits_for_addresses_rejects_it_at_once(before: S, after: S) -> None:
    """The engine's `waitNodeAttachments` returns its timeout error when it is cancelled."""
    world = running(task(networks=(OVERLAY,), desired=before))

    world.update(task(networks=(OVERLAY,), desired=after))
    world.run(10 * MS)

    assert world.reported()[-1] == (S.REJECTED, "preparing", NO_ATTACHMENT)
    reported = world.reported()
    world.run(60 * SECOND)
    assert world.reported() == reported


def test_a_task_that_is_sent_again_unchanged_goes_on_waiting_for_addresses() -> None:
    world = running(task(networks=(OVERLAY,)))

    world.update(task(networks=(OVERLAY,)))
    with_attachments(world, "ingress", "net")
    world.run(SECOND)

    assert world.status().state is S.RUNNING


def gossiped(world: World) -> list[str]:
    names = (AddEndpoint, DisableEndpoint, RemoveEndpoint)
    return [type(m).__name__ for _, dst, m in world.manager.sent if dst.machine == "gossip" and isinstance(m, names)]


def test_a_running_task_takes_traffic_until_two_seconds_before_it_stops() -> None:
    """The endpoint is added when the task runs, and disabled a second after the request to stop.
    Gossip then gets two seconds to spread the change before the container is stopped and the endpoint removed.
    """
    endpoint = Endpoint(EndpointSpec(), virtual_ips=(("net", "10.0.1.2/24"),))
    bound = task(networks=(OVERLAY,)).evolve(endpoint=endpoint)
    world = running(bound)
    with_attachments(world, "net")
    world.run(SECOND)
    (added,) = [m for _, _, m in world.manager.sent if isinstance(m, AddEndpoint)]
    assert (added.endpoint.vip, added.endpoint.ip) == ("10.0.1.2", "10.0.1.5")

    world.update(bound.evolve(desired_state=S.SHUTDOWN))
    world.run(900 * MS)
    assert gossiped(world) == ["AddEndpoint"]
    world.run(2 * SECOND)
    assert gossiped(world) == ["AddEndpoint", "DisableEndpoint"]
    assert world.engine.count(Stop) == [0]
    world.run(200 * MS)

    assert world.status().state is S.SHUTDOWN
    assert gossiped(world) == ["AddEndpoint", "DisableEndpoint", "RemoveEndpoint"]


def test_only_the_ingress_record_has_the_published_ports() -> None:
    """Otherwise a port would be registered twice, and forgotten when either record is removed."""
    port = PortConfig(target_port=80, published_port=8080)
    bound = task(networks=(NetworkAttachment("ingress", ("10.0.0.5/24",)), OVERLAY))
    world = running(bound.evolve(endpoint=Endpoint(EndpointSpec(), (port,))))
    with_attachments(world, "ingress", "net")
    world.run(SECOND)

    records = [m.endpoint for _, _, m in world.manager.sent if isinstance(m, AddEndpoint)]
    assert [(r.network_id, r.ingress_ports) for r in records] == [("ingress", (port,)), ("net", ())]


def test_a_container_that_dies_leaves_the_load_balancers() -> None:
    world = running(task(networks=(OVERLAY,)))
    with_attachments(world, "net")
    world.run(SECOND)
    world.engine.exit("t1", 1)
    world.run(SECOND)

    assert gossiped(world) == ["AddEndpoint", "RemoveEndpoint"]


def test_a_node_joins_the_networks_that_it_has_an_address_on() -> None:
    world = World().start()

    assert [m for _, _, m in world.manager.sent] == [JoinNetwork("ingress")]


# ---- assignments --------------------------------------------------------------------------------------------------


def secret(id: str) -> Secret:
    return Secret(id, SecretSpec(id, data=b"1"))


def complete(*ids: str) -> AssignmentsMessage:
    files = tuple(secret(f"s{id}") for id in ids), tuple(Config(f"c{id}", ConfigSpec(f"c{id}")) for id in ids)
    removes = ("t1",), ("s1",), ("c1",)
    return AssignmentsMessage(True, "0", "1", tuple((task(f"t{id}"), 0) for id in ids), *files, *removes)


def test_a_complete_message_replaces_all_assignments() -> None:
    """Everything that it does not list is removed (SwarmKit TestWorkerAssign)."""
    world = World().start()
    held = []
    for message in (complete("1"), complete("2"), complete()):
        world.push(message)
        world.run(SECOND)
        agent = world.agent
        held.append((list(agent.worker.tasks), list(agent.secrets), list(agent.configs)))

    assert held == [(["t1"], ["s1"], ["c1"]), (["t2"], ["s2"], ["c2"]), ([], [], [])]
    assert world.manager.saved["agent"] == {"t1": None, "t2": None}


def test_assignments_of_an_earlier_session_are_ignored() -> None:
    """A leader that was frozen sends them when it resumes, and their version can match by chance."""
    world = World().start()
    world.push(complete("1"))

    world.push(AssignmentsMessage(False, "1", "2", ((task("t3"), 0),), session_id="earlier"))

    assert list(world.agent.worker.tasks) == ["t1"]


def test_an_incremental_message_adds_and_removes() -> None:
    world = World().start()
    world.push(complete("1", "2"))
    message = AssignmentsMessage(False, "1", "2", ((task("t3"), 0),), (secret("s3"),), (), ("t1",), ("s1",), ("c2",))
    world.push(message)
    world.run(SECOND)

    agent = world.agent
    assert (list(agent.worker.tasks), list(agent.secrets), list(agent.configs)) == (
        ["t2", "t3"],
        ["s2", "s3"],
        ["c1"],
    )


def test_unassigned_tasks_are_shut_down_and_removed() -> None:
    """An empty assignment leaves no task; containers stop before they are removed (SwarmKit TestWorkerWait)."""
    world = running(task("t1"), task("t2", networks=(OVERLAY,)))
    with_attachments(world, "net")
    world.run(SECOND)
    world.push(AssignmentsMessage(True, "0", "1", ()))
    world.run(SECOND)
    assert ("remove", "t1") in world.engine.commands
    assert ("remove", "t2") not in world.engine.commands

    world.run(2 * SECOND)

    assert world.agent.worker.tasks == {}
    assert [d for d in world.engine.commands if d[1] == "t2"][-2:] == [("stop", "t2"), ("remove", "t2")]
    assert gossiped(world) == ["AddEndpoint", "DisableEndpoint", "RemoveEndpoint"]


def test_a_finished_task_is_removed_immediately() -> None:
    world = running(task(networks=()))
    world.engine.exit("t1", 0)
    world.update(removed=("t1",))

    assert world.engine.commands[-1] == ("remove", "t1")
    assert world.engine.count(Stop, Remove) == [0, 1]


def test_an_unchanged_task_is_left_alone() -> None:
    """An update that differs only in its status is ignored, because the agent's own status is canonical (task.go)."""
    world = running()
    world.update(task(state=S.ASSIGNED))
    world.run(SECOND)

    assert world.status().state is S.RUNNING
    assert world.engine.count(Wait) == [1]


def test_a_new_task_begins_with_the_managers_status() -> None:
    """The managers know the task as RUNNING, so the agent waits for its container, which does not exist."""
    world = World(task(state=S.RUNNING))
    world.engine.broken[Wait] = ContainerError("No such container: t1")
    world.start()
    world.run(SECOND)

    assert world.engine.commands == [("wait", "t1")]
    assert world.reported()[-1] == (S.FAILED, "", "No such container: t1")


# ---- state that survives an engine restart --------------------------------------------------------------------------


def test_tasks_and_statuses_are_saved() -> None:
    """A task that is taken away is deleted from the saved state (SwarmKit TestStoragePutGetStatusAssigned)."""
    world = running(task("t1"), task("t2", desired=S.READY))
    saved = world.manager.saved["agent"]
    assert {id: status.state for id, (_, status) in saved.items()} == {"t1": S.RUNNING, "t2": S.READY}

    world.update(removed=("t2",))

    assert saved["t2"] is None


def test_tasks_resume_from_the_saved_status_before_a_manager_answers() -> None:
    """Controllers resume where they were."""
    saved = {
        "t1": (task("t1"), TaskStatus(S.RUNNING, "started")),
        "t2": (task("t2"), TaskStatus(S.READY, "prepared")),
        "t3": (task("t3"), TaskStatus(S.FAILED, "started")),
    }
    world = World(saved=saved)
    world.on_session = lambda manager, request: SILENCE
    world.start()
    world.run(SECOND)

    assert world.engine.commands == [("wait", "t1"), ("start", "t2"), ("wait", "t2")]


def test_a_known_task_keeps_its_own_status_when_it_is_assigned_again() -> None:
    """The agent uses the saved status and the new desired state (worker.go)."""
    saved = {"t1": (task("t1"), TaskStatus(S.RUNNING, "started"))}
    world = World(task("t1", state=S.ASSIGNED, desired=S.SHUTDOWN), saved=saved).start()
    world.run(SECOND)

    assert world.engine.commands == [("wait", "t1"), ("stop", "t1")]
    assert world.status().state is S.SHUTDOWN


def test_nothing_is_restarted_locally() -> None:
    """A container that exits ends its task permanently; the orchestrator replaces the task."""
    world = running()
    world.engine.exit("t1", 1)
    world.push(SessionEnded("s1", "connection reset"))
    world.run(100 * SECOND)

    assert world.engine.count(Start) == [1]
    assert world.status().state is S.FAILED
