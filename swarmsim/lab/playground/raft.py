"""The playground of the Raft lab: a student's servers, under the faults of an ordinary Raft-only scenario.

A file need not be finished. Until it uses `save`, a restarted server gets its persistent state back. Until it uses
`reply`, each command is sent once, because a client's retries would fill the logs.

Once it uses `reply`, three clients retry until they get an answer. A run of five servers ends after about 20 simulated
minutes.
"""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from swarmsim.analysis.web.recording import Recording
from swarmsim.errors import SwarmsimError
from swarmsim.machine import SECOND
from swarmsim.scenario.loader import Scenario
from swarmsim.swarm.store import MemoryStore
from swarmsim.tools.play.session import RAFT
from swarmsim.tools.play.viewer import MAX_ROWS, required
from swarmsim.world.cluster import Cluster, ClusterDescription
from ..calls import HandlerCall
from ..raft_animation import SPEED, Animation
from ..raft_cluster import LabCluster, Process
from ..raft_rules import RULES, ServerState
from ..raft_run import start_hosts, watch_timers
from ..raft_server import ServerMachine
from ..rules import Severity
from ..submission import LabFailure
from .simulation import LabSimulation
from .submission import LiveSubmission

_LINK_SETTINGS = ("for", "peers", "direction", "share", "by")
_OFFERED = {"crash": ("for",), **dict.fromkeys(("partition", "loss", "delay", "duplicate"), _LINK_SETTINGS)}


class _StudentCluster(Cluster):
    """Presents the student's servers to faults and to selectors such as `leader`."""

    lab: LabCluster

    @property
    def managers(self) -> list[str]:
        return self.names

    def store(self, manager: str | None = None) -> MemoryStore:
        return MemoryStore()

    def leader(self) -> str | None:
        states = self.lab.checker.states
        return next((name for name in self.lab.targets("leader") if states[name].role == "leader"), None)


class _LiveAnimation(Animation):
    def note(self, text: str) -> None:
        self.rows.append(["print", self.env.now, "", text])

    def log_call(self, call: HandlerCall, server: object) -> None:
        """Do nothing, because the picture shows the calls."""


class _AnimationRecording(Recording):
    def poll(self) -> None:
        """Do nothing, because the animation adds the rows."""


class _ServerWithoutDisk(ServerMachine):
    def _state(self, old: ServerState) -> ServerState:
        if self._call.handler == "on_start" and old.current_term:
            persistent = {"current_term": old.current_term, "voted_for": old.voted_for, "log": [*old.log]}
            for name, value in persistent.items():
                with suppress(AttributeError):  # a read-only property; the checker then reports the lost state
                    setattr(self.server, name, value)
            self.cluster.note(f"your file does not call save() yet, so {self.name} is given its term, vote and log")
        return super()._state(old)


class RaftSimulation(LabSimulation):
    offered = _OFFERED

    @staticmethod
    def scenario_for(submission: LiveSubmission, servers: int | None, seed: int) -> Scenario:
        return Scenario.from_data({"cluster": {**RAFT["cluster"], "managers": servers or 5}}, "Scenario")

    def _create_cluster(self, description: ClusterDescription) -> Cluster:
        cluster = _StudentCluster(description, self.seed, self.trace, formed=False)
        cluster.network.sleepers.clear()  # the built-in servers, which never start, would be told of every fault
        self.env, used = cluster.env, self.submission.attributes
        stage = "key-value" if "reply" in used else "elections"
        lab = self.lab = cluster.lab = LabCluster(
            self.submission, stage, len(cluster.names), self.seed, cluster.network
        )
        lab.until = {rule for rule in RULES if rule.severity > Severity.WARNING}
        lab.checks_disk = False  # she sees unsaved state being lost when she restarts the server
        cluster.hosts = {name: lab.hosts[name] for name in lab.names}
        self.recording = _AnimationRecording(cluster, MAX_ROWS)
        lab.animation = _LiveAnimation(lab.network, lab.names)
        self.recording.rows = lab.animation.rows
        start_hosts(lab, ServerMachine if "save" in used else _ServerWithoutDisk)
        self.env.process(watch_timers(lab))
        self.env.process(self._renew_message_budget())
        return cluster

    def _renew_message_budget(self) -> Process:
        while True:
            yield self.env.timeout(SECOND)
            self.lab.message_count = 0

    @property
    def failure(self) -> LabFailure | None:
        return self.lab.failure

    @property
    def _commands(self) -> list[str]:
        return ["append", "get"] if self.lab.clients else ["append"]

    def setup(self) -> dict[str, Any]:
        title = f"{self.submission.file} on {len(self.lab.names)} servers"
        pace = {"speed": SPEED, "window": round(60 * SPEED * SECOND)}
        return super().setup() | {"title": title, "commands": self._commands, "pace": pace}

    def start_action(self, action: Mapping[str, Any]) -> str:
        verb = next((verb for verb in (*self._commands, "drop_message") if verb in action), None)
        if verb is None:
            return super().start_action(action)
        target = required(action, verb, str)
        self.wait(self.next_turn())
        self.check_running()
        if verb == "drop_message":
            self._drop(target, required(action, "peers", str), required({"position": 1, **action}, "position", int))
        else:
            self._request(verb, target)
        return ""

    def _request(self, op: str, key: str) -> None:
        """Send a command from the least busy client. Idle clients take turns, so that earlier answers stay in view."""
        lab = self.lab
        client = min(
            lab.clients, key=lambda name: (len(lab.clients[name].waiting), lab.command_counts[name]), default=""
        )
        command = lab.request(op, key, client)
        leader = self.cluster.leader()
        if leader and not client and all(entry.command != command for entry in lab.checker.states[leader].log):
            lab.note(f"{leader}.on_request has not appended it")
        self._turn_at = None  # the disks finish their writes before the next action, which may be a crash

    def _drop(self, src: str, dst: str, position: int) -> None:
        """Do what the fault `drop_message` does, which recognizes only SwarmKit's messages."""
        arrivals = self.lab.network.in_flight("raft", [src], [dst])
        if not 1 <= position <= len(arrivals):
            raise SwarmsimError(f"no such message is on its way from {src} to {dst}")
        due, packet = arrivals[position - 1]
        self.lab.network.discard(packet, due)
