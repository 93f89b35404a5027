"""The check *secrets stay*: a node holds a secret only while it runs a task that mounts the secret.

The check compares the secrets in each agent's memory with the tasks in the store. A node that is cut off cannot learn
that a task has ended, so a node that is DOWN may keep its secrets.
"""

from swarmsim.api.states import NodeRole, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.events import FaultEnded, HostCrashed, NodeChanged, SecretsHeld, SecretsUsed, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..verdict import Handlers, Verdict, event_violation, verdict_from_violations
from ..violation import Violation

#: How long a node may keep a secret that it no longer needs: a little more than it takes to be marked DOWN.
REMOVAL_GRACE_PERIOD: Micros = 20_000_000


class SecretsStay:
    """A secret is held only by nodes that run a task that mounts it.

    It runs if a service has a secret. A node that is DOWN may keep its secrets, because it cannot learn of changes.
    """

    name = "secrets stay"

    def __init__(self) -> None:
        self.violations: list[Violation] = []
        self.applies = False  # the check applies only if a task uses a secret
        self._mounts: dict[str, tuple[str, ...]] = {}  # task -> secrets
        self._users: dict[tuple[str, str], dict[str, None]] = {}  # (node id, secret) -> tasks that may run there
        self._hosts: dict[str, str] = {}  # node id -> host
        self._held: dict[str, dict[str, None]] = {}  # host -> secrets
        self._unneeded_since: dict[tuple[str, str], Micros] = {}  # (host, secret) -> since when it is not needed
        self._assigned: dict[tuple[str, str], None] = {}  # (host, secret) pairs that a task has ever needed
        self._unreachable: dict[str, None] = {}  # hosts that the managers cannot reach
        self._roles: dict[str, NodeRole] = {}  # by host
        self.handlers: Handlers = {
            SecretsUsed: self._on_secrets_used,
            SecretsHeld: self._on_secrets_held,
            TaskChanged: self._on_task_changed,
            NodeChanged: self._on_node_changed,
            HostCrashed: self._on_host_crashed,
            FaultEnded: self._on_fault_ended,
        }

    def verdict(self, end: Micros) -> Verdict:
        for host, secret in list(self._unneeded_since):
            self._check_retention(host, secret, end, 0)
        return verdict_from_violations(self.name, self.violations)

    def _on_secrets_used(self, recorded: Recorded) -> None:
        self.applies = True
        self._mounts[recorded.event.task] = recorded.event.secrets

    def _on_task_changed(self, recorded: Recorded) -> None:
        e: TaskChanged = recorded.event
        for secret in self._mounts.get(e.task, ()):
            users = self._users.setdefault((e.node, secret), {})
            host = self._hosts.get(e.node, e.node)
            if e.action != "REMOVE" and TaskState.ASSIGNED <= e.now <= TaskState.RUNNING:
                users[e.task] = None
                self._assigned[host, secret] = None
                self._check_retention(host, secret, recorded.at, recorded.seq)  # the secret is needed again
            elif e.task in users:
                del users[e.task]
                if not users and secret in self._held.get(host, ()):
                    self._unneeded_since[host, secret] = recorded.at

    def _on_secrets_held(self, recorded: Recorded) -> None:
        e: SecretsHeld = recorded.event
        before = self._held.get(e.node, {})
        self._held[e.node] = dict.fromkeys(e.secrets)
        for secret in e.secrets:
            if secret in before or self._is_needed(e.node, secret):
                continue
            if (e.node, secret) in self._assigned:  # its task was removed while the assignment was in flight
                self._unneeded_since[e.node, secret] = recorded.at
            else:
                text = f"{e.node} was sent `{secret}` but has no task that mounts it"
                self.violations.append(event_violation(self.name, recorded.at, recorded.seq, text))
        for secret in before:
            if secret not in self._held[e.node]:
                self._check_retention(e.node, secret, recorded.at, recorded.seq)

    def _is_needed(self, host: str, secret: str) -> bool:
        """Return whether a task on the host needs the secret.

        A secret that no task has ever mounted belongs to a volume. The trace does not cover those, so they pass.
        """
        is_task_secret = any(secret in mounted for mounted in self._mounts.values())
        return not is_task_secret or any(
            users and name == secret and self._hosts.get(node, node) == host
            for (node, name), users in self._users.items()
        )

    def _check_retention(self, host: str, secret: str, at: Micros, seq: int) -> None:
        """End the period in which the host held the secret without needing it, and report it if it was too long."""
        since = self._unneeded_since.pop((host, secret), None)
        if since is not None and at - since > REMOVAL_GRACE_PERIOD and host not in self._unreachable:
            text = f"{host} kept `{secret}` for {(at - since) / 1e6:.1f} s after the last task that mounted it ended"
            self.violations.append(event_violation(self.name, at, seq, text))

    def _on_node_changed(self, recorded: Recorded) -> None:
        e: NodeChanged = recorded.event
        self._hosts[e.id], self._roles[e.node] = e.node, e.role
        if e.state is not NodeState.READY or e.action == "REMOVE":
            self._unreachable[e.node] = None
        elif e.node in self._unreachable:  # it is reachable again, so the grace period restarts
            del self._unreachable[e.node]
            for host, secret in self._unneeded_since:
                if host == e.node:
                    self._unneeded_since[host, secret] = recorded.at

    def _on_fault_ended(self, recorded: Recorded) -> None:
        """Restart the grace period after a freeze, in which a node could not act, or a manager could not tell it to."""
        frozen = recorded.event.nodes if recorded.event.effect is Effect.FREEZES_ENGINE else ()
        has_manager = any(self._roles.get(name) is NodeRole.MANAGER for name in frozen)
        for host, secret in self._unneeded_since:
            if has_manager or host in frozen:
                self._unneeded_since[host, secret] = recorded.at

    def _on_host_crashed(self, recorded: Recorded) -> None:
        """Forget the host's secrets, which are only kept in memory."""
        crashed = recorded.event.node
        self._held.pop(crashed, None)
        for host, secret in list(self._unneeded_since):
            if host == crashed:
                del self._unneeded_since[host, secret]
