"""Checks that a container starts only when it should and has what it needs, and that its task's status is true."""

from typing import ClassVar

from swarmsim.api.health import Health
from swarmsim.api.objects import Config, Secret, Task
from swarmsim.api.states import TaskState
from swarmsim.swarm.agent.agent import Agent
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from swarmsim.world.cluster import Cluster
from .base import ObservedRun, RunMonitor

NEEDED_AGAIN = "a node needs a secret or config again after its last user has exited"

_REPORTED_STATES = (TaskState.RUNNING, TaskState.COMPLETE, TaskState.SHUTDOWN, TaskState.FAILED)


class ContainerMonitor(RunMonitor):
    """A task is judged only under the agent that accepted it. A restarted one resumes it before it has a session."""

    kinds: ClassVar[dict[str, str]] = {
        "started-too-soon": "A container starts while its task should only be ready.",
        "secret-missing": "A container starts without one of its secrets.",
        "config-missing": "A container starts without one of its configs.",
        "wrong-task-status": "A task's status contradicts its container's state, health or exit code.",
    }

    situations = (NEEDED_AGAIN,)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._agents: dict[str, Agent | None] = {}  # by task
        self._exit_codes: dict[str, int | None] = {}  # by task whose container has started; None while it runs
        self._unprobed: set[str] = set()  # the tasks whose health check has not had a result yet
        self._survivors: set[str] = set()  # the tasks whose container the engine has failed to kill
        self._users: dict[tuple[str, str], list[str]] = {}  # (host, secret or config) -> its latest tasks
        self.handlers = {
            events.TaskAccepted: self._on_accepted,
            events.ContainerStarted: self._on_started,
            events.ContainerHealthChanged: self._on_health_changed,
            events.ContainerExited: self._on_exited,
            events.ContainerNotKilled: lambda recorded: self._survivors.add(recorded.event.task),
            events.StoreTurnedBack: lambda recorded: self._agents.clear(),
        }
        run.view.watchers[Task].append(self._on_task)

    def _on_accepted(self, recorded: Recorded) -> None:
        agent = agent_on(self._cluster, recorded.event.node)
        if agent is not None and agent.manager:
            self._agents.setdefault(recorded.event.task, agent)

    def _agent_of(self, task: Task) -> Agent | None:
        agent = self._agents.get(task.id)
        return agent if agent is not None and agent is agent_on(self._cluster, agent.host) else None

    def _on_started(self, recorded: Recorded) -> None:
        self._exit_codes[recorded.event.task] = None
        task = self._view.tasks.get(recorded.event.task)
        if task is None or task.state > TaskState.RUNNING or (agent := self._agent_of(task)) is None:
            return
        if task.desired_state < TaskState.RUNNING:
            self.report("started-too-soon", "{node} started {name}, whose desired state is still READY", task)
        spec = task.spec.container
        for kind, references, held in ((Secret, spec.secrets, agent.secrets), (Config, spec.configs, agent.configs)):
            for reference in references:
                needed = self._cluster.store().by_name(kind, reference.name)
                if needed is None or reference.id not in ("", needed.id) or needed.created_at > task.created_at:
                    continue  # it was removed
                if kind is Secret and needed.spec.driver is not None:
                    continue  # the driver may fail
                self._note_user((agent.host, needed.id), task)
                if needed.id not in held:
                    what = kind.__name__.lower()
                    template = "{name} started on {node}, which lacks its {what} {needed}"
                    self.report(f"{what}-missing", template, task, what=what, needed=needed.name)

    def _note_user(self, key: tuple[str, str], task: Task) -> None:
        running = [id for id in self._users.get(key, ()) if self._exit_codes[id] is None]
        self.reach(NEEDED_AGAIN, key in self._users and not running)
        self._users[key] = [*running, task.id]

    def _on_health_changed(self, recorded: Recorded) -> None:
        if Health(recorded.event.health) is Health.STARTING:
            self._unprobed.add(recorded.event.task)
        else:
            self._unprobed.discard(recorded.event.task)

    def _on_exited(self, recorded: Recorded) -> None:
        self._exit_codes[recorded.event.task] = recorded.event.code

    def _on_task(self, old: Task | None, task: Task | None) -> None:
        if old is None or task is None or old.status.state is task.status.state:
            return
        if task.status.state in _REPORTED_STATES and (fact := self._contradiction(task)) and self._agent_of(task):
            template = "{name} was reported as {state}, though its container {fact}"
            self.report("wrong-task-status", template, task, state=task.state.name, fact=fact, variant=task.state.name)

    def _contradiction(self, task: Task) -> str:
        """Return the fact about the container that contradicts the task's new status, or ""."""
        state = task.status.state
        if task.id not in self._exit_codes:
            return "never started" if state <= TaskState.COMPLETE and task.spec.runtime is None else ""
        code = self._exit_codes[task.id]
        if state is TaskState.RUNNING:
            return "has not passed its health check" if task.id in self._unprobed and code != 0 else ""
        if state is TaskState.FAILED and task.id in self._survivors and task.status.exit_code is None:
            return ""
        if code is None:
            return "still runs"
        is_wrong = code != 0 if state is TaskState.COMPLETE else task.status.exit_code not in (None, code)
        return f"exited with code {code}" if is_wrong or (state, task.status.exit_code) == (TaskState.FAILED, 0) else ""


def agent_on(cluster: Cluster, host: str) -> Agent | None:
    driver = cluster.hosts[host].drivers.get("agent") if host in cluster.hosts else None
    return driver.machine if driver is not None and isinstance(driver.machine, Agent) else None
