"""Forms a swarm in the lab, and carries out a scenario's steps and faults on it."""

import json
import threading
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any, NamedTuple
from urllib.parse import urlencode

from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.steps.update import merged
from . import packages
from .engine import Engine, RequestFailed
from .lab import Host, Lab, wait_until
from .stack_translation import IDLE
from .translation import CLIENT, NETWORK, link_rules, service_body

#: The verbs that change a node's spec.
NODE_UPDATES = {
    "promote": {"Role": "manager"},
    "demote": {"Role": "worker"},
    "drain": {"Availability": "drain"},
    "pause": {"Availability": "pause"},
    "activate": {"Availability": "active"},
}
#: The service label that holds the index of the current Compose patch. A rollback restores it with the spec.
_PATCH = "lab.patch"


class LinkFault(NamedTuple):
    """The arguments of `link_rules`, with names in place of addresses, which may change."""

    nodes: Sequence[str]
    peers: Sequence[str]
    direction: str
    loss: float
    port: str = ""


class Container(NamedTuple):
    """A running container, with the fields that the product's selectors read. `task` is the container's ID."""

    node: str
    task: str
    name: str
    started_at: int


def in_parallel(action: Callable[[str], object], names: Iterable[str]) -> None:
    pool = ThreadPoolExecutor(32)
    try:
        list(pool.map(action, names))
    finally:
        pool.shutdown(wait=False)  # after Ctrl-C, the threads end when the lab is closed


class Swarm:
    def __init__(self, lab: Lab, scenario: Scenario) -> None:
        self.lab, self.scenario = lab, scenario
        self.names = [host.name for host in scenario.hosts]  # grows when a new host joins
        self.image = ""
        self._tokens: dict[str, str] = {}
        self._patches: list[dict[str, Any]] = [{}]
        self._holds: Counter[tuple[str, str]] = Counter()  # the active faults, by host or container, and by kind
        self._link_faults: dict[str, LinkFault] = {}  # by entry
        self._host_locks = {name: threading.Lock() for name in scenario.known.names}
        self._lock = threading.Lock()

    def form(self) -> str:
        """Start the swarm with the client's node. Return the path of the client's network namespace."""
        self.lab.enable_pulls()
        if any(entry.verb == "unkillable" for entry in self.scenario.timeline):
            self.lab.enable_freezer()
        manager = self.start(CLIENT).engine
        namespace = self._attach_client(manager)
        for host in self.scenario.hosts:
            self.set_up_node(manager, host.name, {"Labels": host.labels, "Availability": host.availability})
        self.set_up_node(manager, CLIENT, {"Availability": "pause"})
        return namespace

    def start(self, *extra_workers: str) -> Host:
        """Start all hosts, including those that join later, and wait for the nodes. Return the first manager."""
        lab, scenario, settings = self.lab, self.scenario, self.scenario.cluster.swarm
        for name in (*scenario.known.names, *extra_workers):
            lab.add_host(name)
        in_parallel(lambda name: lab.hosts[name].start_engine(), lab.hosts)
        first = lab.hosts[self.names[0]]
        query = urlencode({"fromSrc": "-", "repo": "lab", "changes": f"ENTRYPOINT {json.dumps(IDLE)}"})
        first.engine.post(f"/images/create?{query}", packages.image(lab.programs))
        self.image = first.engine.get("/images/lab/json")["Id"]
        lab.start_registry(self.image)
        archive = first.engine.get("/images/lab/get")
        in_parallel(lambda name: lab.hosts[name].engine.post("/images/load", archive), lab.hosts)
        spec = {
            "Dispatcher": {"HeartbeatPeriod": settings.dispatcher_heartbeat * 1000},
            "Orchestration": {"TaskHistoryRetentionLimit": settings.task_history_limit},
        }
        first.engine.post("/swarm/init", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": first.address, "Spec": spec})
        self._tokens = first.engine.get("/swarm")["JoinTokens"]
        for host in scenario.hosts[1:]:
            self._join(host.name, first.name, host.role, "active")
        for name in extra_workers:
            self._join(name, first.name, "worker", "active")

        def all_ready() -> bool:
            return all(node["Status"]["State"] == "ready" for node in first.engine.get("/nodes"))

        wait_until(all_ready, "all nodes to be ready")
        return first

    def _attach_client(self, manager: Engine) -> str:
        manager.post("/networks/create", {"Name": NETWORK, "Driver": "overlay", "Attachable": True})
        engine = self.lab.hosts[CLIENT].engine
        body = {"Image": self.image, "HostConfig": {"NetworkMode": NETWORK}}
        engine.post("/containers/create?name=client", body)
        engine.post("/containers/client/start")
        return str(engine.get("/containers/client/json")["NetworkSettings"]["SandboxKey"])

    def set_up_node(self, manager: Engine, name: str, changes: dict[str, Any]) -> None:
        """Update the node, with retries: the managers still write to a node that has just joined, which conflicts."""
        for _ in range(3):
            with suppress(RequestFailed):
                return update_node(manager, name, changes)
        return update_node(manager, name, changes)

    def _join(self, name: str, via: str, role: str, availability: str) -> None:
        """Join without `--advertise-addr`, as the command that Docker prints does."""
        host = self.lab.hosts[name]
        body = {
            "ListenAddr": "0.0.0.0:2377",
            "RemoteAddrs": [f"{self.lab.hosts[via].address}:2377"],
            "JoinToken": self._tokens[role.title()],
            "Availability": availability,
        }
        host.engine.post("/swarm/join", body)

    def hold(self, verb: str, names: Sequence[str], change: int) -> None:
        """Begin (+1) or end (-1) a `crash` or `stop_engine`. A host is off for as long as any fault applies to it."""

        def apply(name: str) -> None:
            host = self.lab.hosts[name]
            with self._host_locks[name]:
                self._holds[name, verb] += change
                if self._holds[name, "crash"]:
                    host.power_off()
                elif self._holds[name, "stop_engine"]:
                    host.stop_engine()
                else:
                    host.start_engine()

        in_parallel(apply, names)

    def fail_tasks(self, kind: str, names: Sequence[str], change: int) -> None:
        for name in names:
            with self._host_locks[name]:
                self._holds[name, kind] += change
                self.lab.hosts[name].fail_tasks(kind, self._holds[name, kind] > 0)

    def hang(self, verb: str, tasks: Sequence[tuple[str, str, str]], change: int) -> None:
        with self._lock:
            for node, container, _ in tasks:
                self._holds[container, verb] += change
                self.lab.hosts[node].hang(verb, container, self._holds[container, verb] > 0)

    def change_address(self, names: Sequence[str]) -> None:
        for name in names:
            with self._host_locks[name]:
                self.lab.hosts[name].change_address()
        self._set_firewall()

    def disturb(self, entry: str, fault: LinkFault, change: int) -> None:
        if change > 0:
            self._link_faults[entry] = fault
        else:
            del self._link_faults[entry]
        self._set_firewall()

    def _set_firewall(self) -> None:
        with self._lock:
            rules = []
            for fault in list(self._link_faults.values()):
                near, far = ([self.lab.hosts[name].address for name in side] for side in (fault.nodes, fault.peers))
                rules += link_rules(near, far, fault.direction, fault.loss, fault.port)
            self.lab.set_firewall(rules)

    def containers(self, service: str) -> list[Container]:
        """Return the service's running containers, oldest first. Each engine is asked, so no leader is needed."""
        query = urlencode({"filters": json.dumps({"label": [f"com.docker.swarm.service.name={service}"]})})
        found = []
        for node in (name for name in self.names if self.lab.hosts[name].up):
            with suppress(RequestFailed):
                for container in self.lab.hosts[node].engine.get(f"/containers/json?{query}"):
                    slot = container["Labels"]["com.docker.swarm.task.name"].split(".")[-2]  # or the node's ID
                    name = f"{service}.{slot if slot.isdigit() else node}"
                    found.append(Container(node, container["Id"], name, container["Created"]))
        return sorted(found, key=lambda container: (container.started_at, container.name))

    def node_step(self, step: Any, names: Sequence[str], via: str) -> None:
        """Carry out a step on nodes. Raise `RequestFailed` on an error, as `service_step` does."""
        if step.verb == "join":
            self.names += [name for name in names if name not in self.names]
            in_parallel(lambda name: self._join(name, via, step.role, step.availability), names)
            return
        errors = []
        for name in names:
            if step.verb == "leave":
                self.lab.hosts[name].engine.post(f"/swarm/leave?force={step.force:d}")
            elif step.verb == "remove_node":
                try:
                    self.lab.hosts[via].engine.request("DELETE", f"/nodes/{name}?force={step.force:d}")
                except RequestFailed as error:
                    errors.append(str(error))
            else:
                update_node(self.lab.hosts[via].engine, name, NODE_UPDATES[step.verb])
        if errors:
            raise RequestFailed("; ".join(errors))

    def create(self, name: str, via: str) -> None:
        self.lab.hosts[via].engine.post("/services/create", service_body(self.scenario.services[name]))

    def service_step(self, step: Any, name: str, via: str) -> None:
        engine = self.lab.hosts[via].engine
        if step.verb == "create":
            self.create(name, via)
        elif step.verb == "remove":
            engine.request("DELETE", f"/services/{name}")
        else:
            service = engine.get(f"/services/{name}")
            route = f"/services/{name}/update?version={service['Version']['Index']}"
            if step.verb == "rollback":
                engine.post(f"{route}&rollback=previous", service["Spec"])
            else:
                engine.post(route, self.changed_spec(step, service["Spec"]))

    def changed_spec(self, step: Any, current: dict[str, Any]) -> dict[str, Any]:
        """Return the spec after a `scale` or an `update`. Fields that the step does not name keep their values."""
        body = dict(current)
        replicas = step.replicas if step.verb == "scale" else (step.patch.get("deploy") or {}).get("replicas")
        if replicas is not None:
            if "Replicated" not in current["Mode"]:
                raise RequestFailed("replicas can only be used with replicated mode")
            body["Mode"] = {"Replicated": {"Replicas": int(replicas)}}
        if step.verb == "scale":
            return body
        if step.patch:
            with self._lock:
                patch = merged(self._patches[int(current["Labels"].get(_PATCH, 0))], step.patch)
                self._patches.append(patch)
                index = len(self._patches) - 1
            spec = self.scenario.stack.update(current["Name"], patch)
            body = service_body(spec) | {"Mode": body["Mode"]}
            body["Labels"][_PATCH] = str(index)
        forced = current["TaskTemplate"].get("ForceUpdate", 0) + step.force
        return body | {"TaskTemplate": body["TaskTemplate"] | {"ForceUpdate": forced}}


def update_node(manager: Engine, name: str, changes: dict[str, Any]) -> None:
    node = manager.get(f"/nodes/{name}")
    manager.post(f"/nodes/{node['ID']}/update?version={node['Version']['Index']}", node["Spec"] | changes)
