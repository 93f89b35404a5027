"""The assignments sent to a node (SwarmKit manager/dispatcher/assignments.go and `Assignments` in dispatcher.go)."""

from typing import Any

import hypothesis.strategies as st
from hypothesis import given, settings

from swarmsim.api.messages import AssignmentsMessage, AssignmentsRequest
from swarmsim.api.objects import Task, TaskStatus
from swarmsim.api.specs import ContainerSpec, FileReference, TaskSpec
from swarmsim.api.states import TaskState
from swarmsim.trace.events import AssignmentsSent
from .world import MS, SECOND, World, config, node, refusal, secret, task

S = TaskState
STATES = [
    S.NEW,
    S.PENDING,
    S.ASSIGNED,
    S.ACCEPTED,
    S.PREPARING,
    S.READY,
    S.STARTING,
    S.RUNNING,
    S.COMPLETE,
    S.SHUTDOWN,
    S.FAILED,
    S.REJECTED,
]


def started(*objects: Any) -> World:
    world = World(node("w1"), node("w2"), *objects).start()
    world.register("w1")
    return world


def pushed(world: World) -> list[AssignmentsMessage]:
    """Run for a second and return all incremental messages so far."""
    world.run(SECOND)
    return world.pushed("w1", AssignmentsMessage)


def tasks_of(message: AssignmentsMessage) -> list[str]:
    return [t.id for t, _ in message.tasks]


def with_state(world: World, id: str, state: TaskState) -> Task:
    return world.store.tasks[id].evolve(status=TaskStatus(state))


def task_in_each_state() -> list[Any]:
    """Return one task in each state. Each has its own secret and config, and all share a second secret and config."""
    objects: list[Any] = [secret("shared"), config("shared")]
    for state in STATES:
        name = state.name.lower()
        objects += [secret(name), config(name), task(name, state, secrets=("shared", name), configs=("shared", name))]
    return objects


def test_assignments_need_a_session() -> None:
    """An empty session id is refused (SwarmKit TestAssignmentsErrorsIfNoSessionID)."""
    world = started()

    assert refusal(world, AssignmentsRequest("w1", "")) == ("InvalidArgument", "session invalid")


def test_the_first_message_is_complete() -> None:
    """The first message has all tasks from ASSIGNED on (SwarmKit TestAssignmentsInitialNodeTasks).

    Secrets and configs are sent only for tasks up to RUNNING.
    """
    world = started(*task_in_each_state())

    message = world.assignments()

    names = [s.name.lower() for s in STATES]
    assert message.complete
    assert tasks_of(message) == names[2:]
    assert [s.name for s in message.secrets] == ["shared", *names[2:8]]
    assert [c.name for c in message.configs] == ["shared", *names[2:8]]
    assert (message.applies_to, message.results_in) == ("", "1")


def test_rewriting_unchanged_tasks_resends_only_the_assigned_task() -> None:
    """Secrets and configs that only ended tasks used are removed."""
    world = started(*task_in_each_state())
    world.assignments()

    world.manager.write(*world.store.tasks.values())

    (message,) = pushed(world)
    ended = [f"id-{s.name.lower()}" for s in STATES if s > S.RUNNING]
    assert not message.complete
    assert tasks_of(message) == ["assigned"]
    assert list(message.removed_secrets) == list(message.removed_configs) == ended
    assert (message.secrets, message.configs, message.removed_tasks) == ((), (), ())


def test_deleted_tasks_are_removed_with_their_dependencies() -> None:
    """The message names all ten tasks that the node had been sent, with their secrets and configs."""
    world = started(*task_in_each_state())
    world.assignments()

    world.manager.delete(*world.store.tasks.values())

    (message,) = pushed(world)
    names = [s.name.lower() for s in STATES[2:]]
    assert list(message.removed_tasks) == names
    assert sorted(message.removed_secrets) == sorted(f"id-{n}" for n in ["shared", *names])
    assert sorted(message.removed_configs) == sorted(f"id-{n}" for n in ["shared", *names])


def test_changes_of_secrets_and_configs_are_never_pushed() -> None:
    """A changed or deleted secret is not sent again (SwarmKit TestAssignmentsDependencyUpdateAndDeletion)."""
    world = started(secret("s"), config("c"), task("t1", secrets=("s",), configs=("c",)))
    world.assignments()
    objects = (world.store.secrets["id-s"], world.store.configs["id-c"])

    world.manager.write(*objects)
    world.manager.delete(*objects)

    assert pushed(world) == []


def test_a_secret_is_sent_again_with_each_new_task_and_a_config_is_not() -> None:
    """SwarmKit `addTaskDependencies`."""
    uses = {"secrets": ("s",), "configs": ("c",)}
    world = started(secret("s"), config("c"), task("t1", **uses), task("t2", S.PENDING, **uses))
    world.assignments()

    world.manager.write(with_state(world, "t2", S.ASSIGNED))

    (message,) = pushed(world)
    assert (tasks_of(message), [s.id for s in message.secrets], message.configs) == (["t2"], ["id-s"], ())


def test_a_dependency_deleted_from_the_store_is_still_removed_from_the_node() -> None:
    """The dispatcher remembers the ids of the dependencies that it sent."""
    world = started(secret("s"), task("t1", secrets=("s",)))
    world.assignments()
    world.manager.delete(world.store.secrets["id-s"])

    world.manager.delete(world.store.tasks["t1"])

    assert pushed(world)[0].removed_secrets == ("id-s",)


def test_a_change_of_status_is_not_sent() -> None:
    """A status is not sent back to the agent that reported it (SwarmKit TestTasksStatusChange)."""
    world = started(task("t1", S.RUNNING), task("t2", S.RUNNING))
    world.assignments()

    world.manager.write(with_state(world, "t1", S.FAILED))

    assert pushed(world) == []


def test_an_ended_task_releases_the_dependencies_that_no_other_task_uses() -> None:
    """The message removes those dependencies and does not mention the task."""
    both = ("own", "shared")
    world = started(
        secret("own"), secret("shared"), task("t1", S.RUNNING, secrets=both), task("t2", S.RUNNING, secrets=("shared",))
    )
    world.assignments()

    world.manager.write(with_state(world, "t1", S.COMPLETE))

    (message,) = pushed(world)
    assert (message.tasks, message.removed_tasks, message.removed_secrets) == ((), (), ("id-own",))


def test_a_change_of_the_desired_state_is_sent() -> None:
    """A task below ASSIGNED is not sent."""
    world = started(task("t1", S.RUNNING), task("t2", S.PENDING))
    world.assignments()

    shut = [world.store.tasks[id].evolve(desired_state=S.SHUTDOWN) for id in ("t1", "t2")]
    world.manager.write(*shut)

    (message,) = pushed(world)
    assert tasks_of(message) == ["t1"]


def test_the_creation_of_a_task_is_not_noticed() -> None:
    """Only updates and deletions are watched, so the task is first sent after the scheduler's update."""
    world = started()
    world.assignments()
    world.manager.create(task("t1", S.ASSIGNED))
    assert pushed(world) == []

    world.manager.write(world.store.tasks["t1"])

    assert [tasks_of(m) for m in pushed(world)] == [["t1"]]


def test_an_assigned_task_is_always_sent_again() -> None:
    """The managers set the states up to ASSIGNED, so the agent must be notified of them."""
    world = started(task("t1", S.ASSIGNED))
    world.assignments()

    world.manager.write(world.store.tasks["t1"])

    assert [tasks_of(m) for m in pushed(world)] == [["t1"]]


def test_other_nodes_tasks_are_not_sent() -> None:
    world = started(task("t1", node_id="w2"))
    world.assignments()
    world.manager.write(world.store.tasks["t1"])

    assert pushed(world) == []


def test_a_missing_dependency_is_left_out() -> None:
    """The task is still sent."""
    world = started(secret("s"), task("t1", secrets=("missing", "s")))

    message = world.assignments()

    assert tasks_of(message) == ["t1"]
    assert [s.name for s in message.secrets] == ["s"]


def test_messages_are_numbered() -> None:
    """`ResultsIn` counts up and `AppliesTo` is the previous number, so the agent can detect a gap."""
    world = started(task("t1", S.ASSIGNED))
    world.assignments()
    for _ in range(2):
        world.manager.write(world.store.tasks["t1"])
        world.run(SECOND)

    assert [(m.applies_to, m.results_in) for m in pushed(world)] == [("1", "2"), ("2", "3")]


def test_a_message_is_sent_after_100_ms_without_changes() -> None:
    """Each modification restarts the wait."""
    world = started(task("t1", S.ASSIGNED), task("t2", S.ASSIGNED))
    world.assignments()
    for _ in range(5):
        world.manager.write(world.store.tasks["t1"])
        world.run(90 * MS)
    assert not world.pushed("w1", AssignmentsMessage)

    world.run(10 * MS)

    assert len(world.pushed("w1", AssignmentsMessage)) == 1


def test_the_hundredth_modification_is_sent_without_waiting() -> None:
    """Every modification counts, even if the same task is written a hundred times."""
    world = started(task("t1", S.ASSIGNED))
    world.assignments()
    for _ in range(99):
        world.manager.write(world.store.tasks["t1"])
        world.run(MS)
    assert not world.pushed("w1", AssignmentsMessage)

    world.manager.write(world.store.tasks["t1"])
    world.run(0)

    assert len(world.pushed("w1", AssignmentsMessage)) == 1


def test_a_secret_is_sent_only_to_nodes_whose_tasks_use_it() -> None:
    world = started(secret("s"), task("t1", node_id="w2", secrets=("s",)))

    assert world.assignments().secrets == ()


def test_each_message_with_tasks_is_recorded_in_the_trace() -> None:
    world = started(task("t1"))
    world.assignments()

    (event,) = world.manager.events(AssignmentsSent)
    assert (event.node, event.complete, event.tasks, event.removed) == ("w1", True, 1, 0)


class Agent:
    """A fake agent that applies assignment messages."""

    def __init__(self) -> None:
        self.tasks: dict[str, Task] = {}
        self.secrets: dict[str, None] = {}

    def apply(self, message: AssignmentsMessage) -> None:
        if message.complete:
            self.tasks, self.secrets = {}, {}
        self.secrets |= {s.id: None for s in message.secrets}
        self.tasks |= {t.id: t for t, _ in message.tasks}
        for id in message.removed_tasks:
            self.tasks.pop(id, None)
        for id in message.removed_secrets:
            self.secrets.pop(id, None)


histories = st.lists(
    st.tuples(
        st.sampled_from(["create", "assign", "run", "end", "shut", "delete"]),
        st.integers(0, 3),
        st.sampled_from([(), ("a",), ("a", "b")]),
    ),
    max_size=25,
)


@settings(deadline=None, max_examples=60)
@given(histories, st.integers(0, 2))
def test_an_agent_that_applies_all_messages_has_exactly_its_tasks_and_secrets(history: Any, wait: int) -> None:
    """After any history, the agent has all tasks from ASSIGNED on, and only the secrets of the live ones."""
    world = started(secret("a"), secret("b"))
    agent = Agent()
    agent.apply(world.assignments())
    seen = 0
    for n, (action, index, secrets) in enumerate(history):
        _apply_step(world, action, f"t{index}", secrets)
        if n % 3 == wait:
            world.run(200 * MS)
    world.run(SECOND)
    for message in world.pushed("w1", AssignmentsMessage)[seen:]:
        agent.apply(message)

    expected = {t.id: t for t in world.store.tasks.values() if t.status.state >= S.ASSIGNED}
    assert agent.tasks.keys() == expected.keys()
    assert {id: t.desired_state for id, t in agent.tasks.items()} == {id: t.desired_state for id, t in expected.items()}
    used = {f"id-{r.name}" for t in expected.values() if t.status.state <= S.RUNNING for r in t.spec.container.secrets}
    assert set(agent.secrets) == used


def _apply_step(world: World, action: str, id: str, secrets: tuple[str, ...]) -> None:
    current = world.store.tasks.get(id)
    if action == "create" and current is None:
        world.manager.create(task(id, S.PENDING, secrets=secrets))
    elif current is None:
        return
    elif action == "assign" and current.status.state is S.PENDING:
        world.manager.write(with_state(world, id, S.ASSIGNED))
    elif action == "run" and current.status.state is S.ASSIGNED:
        world.manager.write(with_state(world, id, S.RUNNING))
    elif action == "end" and current.status.state is S.RUNNING:
        world.manager.write(with_state(world, id, S.FAILED))
    elif action == "shut" and current.desired_state is S.RUNNING:
        world.manager.write(current.evolve(desired_state=S.SHUTDOWN))
    elif action == "delete":
        world.manager.delete(current)


def test_a_reference_with_an_id_is_resolved_by_that_id() -> None:
    """assignments.go `addTaskDependencies`."""
    world = World(node("w1"), secret("a"), task("t1"))
    reference = FileReference("a", "file", id="id-a")
    lost = FileReference("a", "file", id="gone")
    for id, secrets in (("t2", (reference,)), ("t3", (lost,))):
        world.manager.create(task(id).evolve(spec=TaskSpec(ContainerSpec("busybox", secrets=secrets))))
    world.start()
    world.register("w1")

    message = world.assignments()

    assert [s.id for s in message.secrets] == ["id-a"]
    assert tasks_of(message) == ["t1", "t2", "t3"]


def test_a_dangling_reference_is_removed_with_its_last_task() -> None:
    """The users of a missing dependency are counted like any others (assignments.go `releaseTaskDependencies`)."""
    lost = FileReference("a", "file", id="gone")
    spec = TaskSpec(ContainerSpec("busybox", secrets=(lost,), configs=(lost,)))
    world = started(task("t1").evolve(spec=spec), task("t2").evolve(spec=spec))
    first = world.assignments()

    world.manager.delete(world.store.tasks["t1"])
    with_another_user = pushed(world)[-1]
    world.manager.delete(world.store.tasks["t2"])

    assert (first.secrets, first.configs) == ((), ())
    assert (with_another_user.removed_secrets, with_another_user.removed_configs) == ((), ())
    assert (pushed(world)[-1].removed_secrets, pushed(world)[-1].removed_configs) == (("gone",), ("gone",))
