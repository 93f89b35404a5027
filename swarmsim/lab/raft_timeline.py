"""Carries out the faults and requests in the timeline of a Raft lab scenario."""

import random
from collections.abc import Collection
from typing import Any

from swarmsim.api.values import Micros, parse_duration
from swarmsim.machine import MILLISECOND
from swarmsim.text import count_of
from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.trace.events import ALL_PACKETS, FaultEnded, FaultStarted
from swarmsim.world.sim import rng
from .raft_cluster import POLL_INTERVAL, LabCluster, Process

#: The maximum extra delay: "delay" applies to the message itself, and "duplicate" to its second copy.
MAX_DELAY = {"delay": 300 * MILLISECOND, "duplicate": 1500 * MILLISECOND}
#: The direction and the share of the messages that each kind of fault drops.
_LOSSES = {"partition": ("both", 1.0), "mute": ("out", 1.0), "deafen": ("in", 1.0), "loss": ("both", 0.3)}
_DESCRIPTIONS = {
    "crash": "crash {nodes}",
    "partition": "cut {nodes} off from {peers}",
    "mute": "lose all messages from {nodes}",
    "deafen": "lose all messages to {nodes}",
    "loss": "lose 30% of the messages",
    "trim": "turn half of the AppendEntries into heartbeats by removing their entries",
    "strip": "turn all AppendEntries into heartbeats by removing their entries",
    "restart": "crash each server that has just overwritten an entry",
    "silence": "lose all answers to the clients",
    "delay": "delay half of the messages by up to 300 ms",
    "duplicate": "repeat half of the messages up to 1.5 s later",
}


class _LinkFault:
    """A rule for `sim.network`. A partition separates `nodes` from `peers`; others affect the links of `nodes`."""

    port = 0  # all ports
    protocol = ""  # TCP and UDP
    effect_count = 0

    def __init__(self, fault: FaultStarted, cause: int, random_source: random.Random) -> None:
        self.fault, self.cause, self.random_source = fault, cause, random_source
        self.entry = fault.entry

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Any] | None:
        """Return what happens to a message (drop, lose, delay or duplicate) and a parameter, or None for no effect."""
        kind = self.fault.kind
        if kind == "partition":
            return ("drop", self.entry) if self.blocks(src, dst) else None
        if kind in ("mute", "deafen"):
            return ("lose", 1.0) if (src if kind == "mute" else dst) in self.fault.nodes else None
        if kind == "loss":
            return "lose", _LOSSES[kind][1]
        return (kind, self.random_source.randrange(MAX_DELAY[kind])) if self.random_source.random() < 0.5 else None

    def blocks(self, src: str, dst: str) -> bool:
        nodes, peers = self.fault.nodes, self.fault.peers
        is_across = (src in nodes and dst in peers) or (src in peers and dst in nodes)
        return is_across and self.fault.kind == "partition"

    def isolated(self, hosts: Collection[str]) -> Collection[str]:
        return ()  # this rule's time is never skipped

    def affects(self, nodes: Collection[str]) -> bool:
        return True


class Timeline:
    """A list of actions such as `{at: 40ms, crash: leader, for: 200ms}`. The first key after `at` is the verb."""

    def __init__(self, cluster: LabCluster, actions: list[dict[str, Any]]) -> None:
        self.cluster = cluster
        self.env = cluster.env
        self.actions = actions

    def play(self) -> Process:
        """Perform all actions, and wait until every temporary fault is over."""
        yield self.env.all_of([self.env.process(self._act(action)) for action in self.actions])

    def _act(self, action: dict[str, Any]) -> Process:
        yield self.env.timeout(parse_duration(action["at"]))
        verb, target = next((key, value) for key, value in action.items() if key != "at")
        if verb == "propose":
            self.cluster.request("append", "x", "")
        elif verb in ("append", "get"):
            self.cluster.request(verb, target, action["name"], action.get("value", ""))
        elif verb == "compact":
            nodes = self.cluster.targets(target)
            self.cluster.note(f"call on_compact on {', '.join(nodes) or 'no server'}")
            self.cluster.compact(nodes)
        elif verb == "limit":
            self.cluster.note(f"from now on, call on_compact when a log has {count_of(target, 'applied command')}")
            self.cluster.log_limit = target
        elif verb == "drop":
            self.cluster.note("lose the next InstallSnapshot")
            self.cluster.loses_snapshot = True
        elif verb == "resend":
            self._resend_requests()
        elif nodes := self.cluster.targets(target):
            yield from self._fault(verb, nodes, action)

    def _resend_requests(self) -> None:
        self.cluster.note("deliver a late copy of every request that was answered")
        for command in self.cluster.results.answered:
            for name in self.cluster.running_servers():
                self.cluster.hosts[name].wake("raft", command)

    def _restart(self, name: str) -> None:
        self.env.process(self._act({"at": "1ms", "crash": name, "for": "50ms"}))

    def _fault(self, kind: str, nodes: list[str], action: dict[str, Any], until: Any = None) -> Process:
        """Start a fault, and end it after `for` or at the event `until`.

        In a partition, `with` adds a node, and `from` names the only peer.
        """
        cluster = self.cluster
        if action.get("with") in cluster.names:
            nodes = sorted({*nodes, action["with"]})
        peers = [name for name in cluster.names if name not in nodes]
        if action.get("from") in peers:
            peers = [action["from"]]
        crash_kind = "power" if kind == "crash" else ""
        duration = parse_duration(action["for"]) if "for" in action else None
        permanent_crashes = [other for other in self.actions if "crash" in other and "for" not in other]
        if duration is None and 2 * len(permanent_crashes) >= len(cluster.names):
            return  # the scenario was shrunk to fewer servers, and a majority must remain
        text = _DESCRIPTIONS[kind].format(nodes=", ".join(nodes), peers=", ".join(peers))
        if duration:
            cluster.note(f"{text}, for {action['for']}")
        elif until:
            cluster.note(text)
        else:
            cluster.note(f"{text}, for good")
        if kind not in ("crash", "partition", "mute", "deafen"):
            nodes = peers = cluster.names
        entry = f"{kind} {len(cluster.actions)}"
        link_peers = () if kind in ("crash", "restart", "silence") else tuple(peers)
        detail = "" if kind in ("crash", "partition") else text
        fault = FaultStarted(entry, kind, tuple(nodes), link_peers, duration, detail, off=crash_kind)
        disturbs = Disturbs.LINKS if kind in ("partition", "loss", "delay", "duplicate") else Disturbs.ENGINE
        fault = fault._replace(declared=disturbs.value, declared_effect=Effect(kind).value)
        if link_peers:
            direction, share = _LOSSES.get(kind, ("both", 0))
            fault = fault._replace(direction=direction, share_ppm=round(share * ALL_PACKETS))
        seq = cluster.trace.record(fault, self.env.now, 0)
        rule = _LinkFault(fault, seq, rng.stream(cluster.seed, kind, action["at"]))
        self._start_effect(rule, seq)
        if duration is not None:
            yield self.env.timeout(duration)
        elif until is not None:
            yield until
            cluster.trace.amend(seq, fault._replace(duration=self.env.now - cluster.trace[seq].at))
            cluster.note(f"reconnect {', '.join(nodes)}")
        else:
            return
        ended = FaultEnded(entry, kind, fault.nodes, crash_kind, declared_effect=fault.declared_effect)
        seq = cluster.trace.record(ended, self.env.now, seq)
        yield from self._end_effect(rule, seq)

    def _start_effect(self, rule: _LinkFault, seq: int) -> None:
        cluster, fault = self.cluster, rule.fault
        if fault.off:
            for name in fault.nodes:
                cluster.hosts[name].crash(fault.off, seq)
        elif fault.kind == "trim":
            cluster.trims = lambda: rule.random_source.random() < 0.5
        elif fault.kind == "strip":
            cluster.trims = lambda: True
        elif fault.kind == "restart":
            cluster.on_overwrite = self._restart
        elif fault.kind == "silence":
            cluster.loses_answers = True
        else:
            cluster.network.install(rule)

    def _end_effect(self, rule: _LinkFault, seq: int) -> Process:
        cluster, fault = self.cluster, rule.fault
        if fault.off:
            for name in fault.nodes:
                cluster.hosts[name].start(seq)
        elif fault.kind in ("trim", "strip"):
            cluster.trims = None
        elif fault.kind == "silence":
            cluster.loses_answers = False
        elif fault.kind == "restart":
            cluster.on_overwrite = None
            yield self.env.timeout(2 * POLL_INTERVAL)  # until the last server that was crashed is back
        else:
            cluster.network.remove(rule, seq)
            # The fault is over when its last message has arrived.
            yield self.env.timeout(MAX_DELAY.get(fault.kind, 0))
