"""Names the managers that are still stopped by an error at the end of a run, such as a full disk or a corrupt log."""

from typing import NamedTuple

from swarmsim.api.states import NodeRole
from swarmsim.text import join_and
from swarmsim.trace import events as ev
from ..history import History

#: The kind of cause, by `ManagerStopped.disk_problem`.
_KINDS = {"full": "manager-disk-full", "corrupt": "manager-log-corrupt"}


class StoppedManager(NamedTuple):
    node: str
    error: str  # as Docker logs it
    kind: str
    is_still_full: bool

    @property
    def text(self) -> str:
        what = {
            "manager-disk-full": f"stopped because its disk {'is' if self.is_still_full else 'was'} full",
            "manager-log-corrupt": "cannot start because its Raft log is corrupt",
            "manager-cannot-start": "cannot start",
        }
        return f"the manager {self.node} {what[self.kind]}: {self.error}"


def describe_full_disk_risk(history: History) -> list[str]:
    """Warn that a manager which has recovered from a full disk may not do so in reality (moby#46390)."""
    full = {node for r in history.trace.of(ev.FaultStarted) if r.event.disk_state == "full" for node in r.event.nodes}
    if not full:
        return []
    stopped = full & {r.event.node for r in history.trace.of(ev.ManagerStopped) if r.event.disk_problem == "full"}
    recovered = sorted(stopped - {manager.node for manager in stopped_managers(history)})
    if not recovered:
        return []
    risk = f"a full disk can also damage the Raft log, so that {join_and(recovered, 3)} would never start again"
    return [f"not simulated: {risk}; to try that, add the fault `corrupt`"]


def stopped_managers(history: History) -> list[StoppedManager]:
    """Return the managers that have not recovered. One that restarts while its disk is still full has not."""
    errors: dict[str, ev.ManagerStopped] = {}  # by node
    restarted: set[str] = set()
    full: dict[str, tuple[str, ...]] = {}  # timeline entry -> the nodes whose disks it fills

    def is_full(node: str) -> bool:
        return any(node in nodes for nodes in full.values())

    kinds = (ev.ManagerStopped, ev.RaftRestarted, ev.NodeLeft, ev.DiskWiped, ev.RoleTaken)
    for recorded in history.trace.of(*kinds, ev.FaultStarted, ev.FaultEnded):
        e = recorded.event
        if type(e) is ev.FaultStarted and e.disk_state == "full":
            full[e.entry] = e.nodes
        elif type(e) is ev.FaultEnded:
            full.pop(e.entry, None)
        elif type(e) is ev.ManagerStopped:
            errors[e.node] = e
            restarted.discard(e.node)
        elif type(e) is ev.RaftRestarted:
            restarted.add(e.node)
        elif type(e) in (ev.NodeLeft, ev.DiskWiped) or (type(e) is ev.RoleTaken and e.role is NodeRole.WORKER):
            errors.pop(e.node, None)
        errors = {node: error for node, error in errors.items() if node not in restarted or is_full(node)}
    managers = []
    for node, stop in errors.items():
        kind = _KINDS.get(stop.disk_problem, "manager-cannot-start")
        managers.append(StoppedManager(node, stop.why.removeprefix("manager stopped: "), kind, is_full(node)))
    return managers
