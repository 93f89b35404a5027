"""Records the state that the real swarm's leader reports. Each host has its own thread, so none delays another."""

import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from .engine import RequestFailed
from .lab import Host
from .recording import ABSENT, NONE, Recording, node_state

PERIOD, TIMEOUT = 0.5, 2.0


class Observer:
    def __init__(self, recording: Recording, names: Sequence[str], services: Sequence[str]) -> None:
        self.recording = recording
        self.managers: set[str] = set()  # as the leader last listed them
        self.converged: set[str] = set()  # services that have all their tasks running
        self._names, self._services = names, services
        # A partitioned leader stays in the list, before its successor, until it steps down.
        self._leading: list[str] = []
        self._lock = threading.Lock()
        self._began = time.monotonic()

    def now(self) -> float:
        return self.since_start(time.monotonic())

    def since_start(self, monotonic: float) -> float:
        return monotonic - self._began

    def leader(self) -> str | None:
        return next(reversed(self._leading), None)

    def poll(self, host: Host) -> None:
        """Query the host if it is the leader. A request to a leaderless manager would keep its engine from stopping."""
        self.claim(host.name, host.up and is_leader(host.log.read_text(errors="replace")))
        if self.leader() == host.name:
            with suppress(RequestFailed):
                nodes = host.engine.get("/nodes", TIMEOUT)
                self.read_nodes(nodes)
                self.read_services(nodes, host.engine.get("/services", TIMEOUT), host.engine.get("/tasks", TIMEOUT))

    def claim(self, name: str, is_leader: bool) -> None:
        with self._lock:
            if is_leader != (name in self._leading):
                (self._leading.append if is_leader else self._leading.remove)(name)
                self.recording.put("leader", self.now(), self.leader() or NONE)

    def read_nodes(self, nodes: list[Any]) -> None:
        newest = {_hostname(node): node for node in sorted(nodes, key=lambda node: node["CreatedAt"])}
        self.managers = {name for name, node in newest.items() if "ManagerStatus" in node}
        for name in self._names:
            state = ABSENT
            if node := newest.get(name):
                state = node_state(node["Status"]["State"], "ManagerStatus" in node, node["Spec"]["Availability"])
            self.recording.put(f"node {name}", self.now(), state)

    def read_services(self, nodes: list[Any], services: list[Any], tasks: list[Any]) -> None:
        hostnames, now = {node["ID"]: _hostname(node) for node in nodes}, self.now()
        by_name = {service["Spec"]["Name"]: service for service in services}
        for name in self._services:
            service = by_name.get(name, {})
            own = [task for task in tasks if task["ServiceID"] == service.get("ID")]
            running = sum(task["Status"]["State"] == "running" for task in own)
            replicas = service["Spec"]["Mode"].get("Replicated", {}).get("Replicas", "global") if service else ABSENT
            self.recording.put(f"{name}: replicas", now, replicas)
            self.recording.put(f"{name}: running", now, running)
            self.recording.put(f"{name}: update", now, service.get("UpdateStatus", {}).get("State", NONE))
            states = [(task["Status"]["State"], hostnames.get(task.get("NodeID"), "removed node")) for task in own]
            self.recording.put_tasks(name, states)
            desired = max(1, sum(task["DesiredState"] == "running" for task in own))
            is_converged = running == (desired if replicas == "global" else replicas)
            (self.converged.add if is_converged else self.converged.discard)(name)


def is_leader(log: str) -> bool:
    """Return whether the last Raft state in an engine's log is "leader" and its manager is still running."""
    ends = (" became follower at term ", " became candidate at term ", "Stopping manager", "Starting up")
    return log.rfind(" became leader at term ") > max(map(log.rfind, ends))


def _hostname(node: Any) -> str:
    return str(node.get("Description", {}).get("Hostname", ""))
