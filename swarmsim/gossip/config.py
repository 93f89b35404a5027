"""Gossip's constants: memberlist's LAN profile and NetworkDB's own (memberlist config.go,
networkdb/networkdb.go).

Docker starts from `DefaultLANConfig` and overrides names, addresses and keys only: every timing here is
LAN's.
"""

from __future__ import annotations

from dataclasses import dataclass

from ..machine import MILLISECOND, SECOND, Micros


@dataclass(frozen=True, slots=True)
class GossipConfig:
    probe_interval: Micros = 1 * SECOND
    probe_timeout: Micros = 500 * MILLISECOND
    indirect_checks: int = 3
    stream_pings: bool = True  # not DisableTcpPings
    awareness_max_multiplier: int = 8  # 1: probes are never stretched, as in plain SWIM
    tell_suspects: bool = True  # Lifeguard's buddy system; memberlist cannot switch it off
    suspicion_mult: int = 4
    suspicion_max_timeout_mult: int = 6
    confirmations: int | None = None  # that bring a suspicion to its shortest; None: suspicion_mult - 2
    gossip_interval: Micros = 200 * MILLISECOND
    gossip_nodes: int = 3
    gossip_to_the_dead_time: Micros = 30 * SECOND
    retransmit_mult: int = 4
    packet_size: int = 1400
    push_pull_interval: Micros = 30 * SECOND  # grows with the cluster; NetworkDB's bulk sync has it as it is
    reconnect_interval: Micros = 1 * SECOND
    node_reap_period: Micros = 7200 * SECOND  # at the twelfth a failed node is forgotten
    rejoin_interval: Micros = 60 * SECOND
    rejoin_effort: Micros = 10 * SECOND
    sync_contacts: int = 3  # ours: peers asked for the rows of a network that this node joins
    entry_reap_interval: Micros = 1800 * SECOND
    relay_cap: int = 500  # bulk-synced events beyond this many are not relayed
    rumour_bucket: Micros = 10 * MILLISECOND  # ours: planned deliveries are rounded to this grid
