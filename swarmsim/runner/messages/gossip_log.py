"""Observes gossip's messages, and notes what each node comes to believe about the others."""

from typing import Any

from swarmsim.analysis.plots.sequence_rows import Note
from swarmsim.api.values import Micros
from swarmsim.swarm.gossip import messages as gossip
from swarmsim.trace import events as ev
from swarmsim.world.sim.network import Packet
from . import labels
from .log import MessageLog
from .message import Content, Kind, Message


class GossipLog(MessageLog):
    """A probe is shown if its ping got no answer, and it ends in a new suspicion or is rescued."""

    machine = "gossip"

    def __init__(self, start: Micros, end: Micros) -> None:
        super().__init__(start, end)
        self._beliefs: dict[str, dict[str, str]] = {}  # by node: the state of each peer that it does not think alive
        self._probes: dict[tuple[str, int], Message] = {}  # by a ping's sender and number: the probe's first ping
        self._latest_probes: dict[tuple[str, str], Message] = {}  # by node and peer

    def _prune(self, settled: Micros) -> None:
        super()._prune(settled)
        self._probes = {key: ping for key, ping in self._probes.items() if ping.is_open(settled)}

    def _describe(self, packet: Packet) -> Content:
        body, source, probe = packet.body, packet.src.node, None
        kind, label = labels.name_gossip(body)
        if hasattr(body, "seq"):
            is_answer = kind in (Kind.CONSENT, Kind.REFUSAL)
            probe = self._probes.get((packet.dst.node if is_answer else source, body.seq))
            driver = self._driver(source)
            if kind is Kind.PING and driver and (asked := driver.machine.state.prober.helping.get(body.seq)):
                kind, label = Kind.REQUEST, f"{label} for {asked.requester}"
                probe = self._probes.get((asked.requester, asked.seq))
            elif type(body) is gossip.Ack and probe and packet.dst.node == probe.source:
                label += "".join(f" from {peer}" for peer in probe.targets if peer != source)
        news = {news: news for news in labels.gossip_news(body)}
        return Content(kind, label, news, is_planned=not getattr(body, "relay", True), probe=probe)

    def _on_sent(self, message: Message, packet: Packet) -> None:
        if type(packet.body) is gossip.Ping:
            self._probes[message.source, packet.body.seq] = message.content.probe or message
        if message.content.kind is Kind.PING:
            self._latest_probes[message.source, packet.dst.node] = message

    def _show_probe(self, node: str, peer: str) -> None:
        if ping := self._latest_probes.get((node, peer)):
            ping.matters = True

    def _on_event(self, at: Micros, event: Any) -> None:
        match event:
            case ev.AccusationRefuted():
                self._learn(event.node, labels.member_news(event.node, event.claim.removesuffix("ed")))
                self._add(Note(at, event.node, f"refutes: incarnation {event.incarnation}", "good"))
            case ev.ProbeRescued():
                self._show_probe(event.node, event.peer)
                self._poll(event.node)
                # An ack does not end a suspicion. Only the peer's refutation does.
                is_doubted = event.peer in self._beliefs.get(event.node, {})
                text = f"still waits for {event.peer} to refute" if is_doubted else f"does not suspect {event.peer}"
                self._add(Note(at, event.node, text, "doubt" if is_doubted else "good"))
            case ev.EndpointLearned() | ev.EndpointDropped():
                self._learn(event.node, labels.route_news(event.name, type(event) is ev.EndpointLearned))
            case ev.PeerSuspected() | ev.PeerDeclaredDead():
                self._poll(event.node)
            case ev.HostCrashed():
                self._beliefs.pop(event.node, None)

    def _on_state(self, at: Micros, node: str, machine: Any) -> None:
        beliefs = {peer: machine.state.members[peer].state.name.lower() for peer in machine.state.not_alive}
        old, self._beliefs[node] = self._beliefs.get(node, {}), beliefs
        for peer in old | beliefs:
            state = beliefs.get(peer, "alive")
            if state == old.get(peer, "alive") or peer not in machine.state.members:
                continue
            news = labels.member_news(peer, state)
            is_reported = self._learn(node, news) is not None
            if state == "suspect":
                if not is_reported:
                    self._show_probe(node, peer)
                self._add(Note(at, node, f"{'' if is_reported else 'no ack: '}suspects {peer}", "doubt"))
            elif state == "dead":
                self._add(Note(at, node, news if is_reported else f"not refuted: {news}", "bad"))
            else:
                self._add(Note(at, node, news, "good" if state == "alive" else "plain"))
