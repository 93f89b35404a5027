"""Builds traces by hand in which replicas are lost and come back. Times are in seconds."""

from typing import Any, Self

from swarmsim.analysis.checks.expectations.outage_texts import explain_in_full
from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.step_function import Period
from swarmsim.trace import events as ev
from swarmsim.trace.application import Application
from swarmsim.trace.partitions import VXLAN
from tests.support.entries import fault_started
from .story import S, Story, us


class OutageStory(Story):
    """A run of 100 s that begins with a steady `web`. An entry causes the events that follow it at the same time."""

    causing = (ev.FaultStarted, ev.StepSent)

    def __init__(self, managers: int = 3, workers: int = 2, is_steady: bool = True, **spec: Any) -> None:
        super().__init__(managers, workers)
        self.deploy("web", **spec)
        if is_steady:
            self.add(ev.SteadyReached())

    def deploy(self, service: str, **spec: Any) -> Self:
        """Start a service. Its replicas go to w1, w2 and so on, and those of a global service to all nodes."""
        self.service(service, **spec)
        nodes = (*self.workers, *self.managers)
        is_global = spec.get("mode") == "global"
        for slot, node in enumerate(nodes if is_global else nodes[: spec.get("replicas", 1)], 1):
            name = f"{service}.{node if is_global else slot}"
            self.running(name, node, service=service, slot=0 if is_global else slot)
        return self

    def container(self, kind: type, *fields: Any, name: str = "web.1") -> Self:
        """Record an event of the replica's newest container."""
        task = self.newest(name)
        return self.add(kind(task.node, task.task, name, task.service, *fields))

    def dies(self, name: str = "web.1", why: str = "killed") -> Self:
        return self.container(ev.ContainerExited, 1, why, name=name)

    def kill(self, name: str = "web.1") -> Self:
        return self.add(fault_started("kill", "kill", (name,))).dies(name)

    def crash(self, node: str, *replicas: str, entry: str = "") -> Self:
        self.fault("crash", node, entry=entry).add(ev.HostCrashed(node, "power"))
        for name in replicas:
            self.dies(name)
        return self

    def recover(self, node: str, entry: str = "") -> Self:
        self.fault_ends("crash", node, entry=entry).add(ev.HostStarted(node))
        return self.add(ev.RaftRestarted(node, 1, "", 1, 1)) if node in self.managers else self

    def block_overlay(self, *peers: str) -> Self:
        """Block the overlay traffic between w1 and these nodes, or else all others."""
        fault = fault_started("partition", "partition", ("w1",), peers or (*self.managers, *self.workers[1:]))
        return self.add(fault, ev.PortBlocked("partition", VXLAN))

    def becomes(self, state: S, name: str = "web.1", **changes: Any) -> Self:
        self.task(self.newest(name).task, state, **{"desired": S.RUNNING, **changes})
        return self

    def restart(self, name: str = "web.1", error: str = "", **changes: Any) -> Self:
        """Fail the replica's task, and create one that waits for the restart delay."""
        old = self.newest(name)
        self.becomes(max(old.now, S.FAILED), name, desired=S.SHUTDOWN, error=error or old.error)
        new = f"t{self.index}"
        node = "" if old.slot else old.node
        self.task(new, S.NEW, name=name, service=old.service, slot=old.slot, desired=S.READY, node=node, **changes)
        return self.add(ev.RestartScheduled(old.task, new, name, us(5), "failed"))

    def give_up(self, error: str = "") -> Self:
        self.becomes(S.FAILED, desired=S.SHUTDOWN, error=error)
        return self.add(ev.RestartRefused(self.newest().task, "web.1", ""))

    def pending(self, name: str = "web.1", **decision: Any) -> Self:
        self.restart(name).becomes(S.PENDING, name)
        return self.add(ev.TaskNotPlaced(self.newest(name).task, name, "no suitable node", **decision))

    def starts(self, name: str = "web.1", **changes: Any) -> Self:
        return self.becomes(S.RUNNING, name, **changes).container(ev.ContainerStarted, name=name)

    def returns(self, name: str = "web.1", **changes: Any) -> Self:
        return self.restart(name).starts(name, **changes)

    def down(self, since: float, until: float, name: str = "web.1") -> Self:
        return self.at(since).dies(name).restart(name).at(until).starts(name)

    def history(self, **application: Any) -> History:
        if not any(self.trace.of(ev.RunEnded)):
            self.end(100)
        self.trace.describe_application = lambda: Application(**application)
        return History(self.trace)

    def explain(self, since: float = 10, until: float = 100) -> list[str]:
        """Explain why `web` lacked replicas: first its loss, and then each phase."""
        return explain_in_full(self.history(), "web", Period(us(since), us(until)), View.AVAILABLE)
