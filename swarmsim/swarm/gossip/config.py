"""Gossip's constants: memberlist's LAN profile (config.go) and NetworkDB's own (networkdb/networkdb.go).

Docker starts from `DefaultLANConfig` and overrides only names, addresses and keys, so the LAN timings apply.
"""

from swarmsim.api.records import dataclass
from swarmsim.machine import MILLISECOND, SECOND, Micros


@dataclass(frozen=True, slots=True)
class GossipConfig:
    probe_interval: Micros = 1 * SECOND
    probe_timeout: Micros = 500 * MILLISECOND
    indirect_checks: int = 3
    stream_pings: bool = True  # whether probes also try TCP (the opposite of memberlist's DisableTcpPings)
    awareness_max_multiplier: int = 8  # with 1, probes never take longer, as in plain SWIM
    notify_suspects: bool = True  # Lifeguard's buddy system; memberlist cannot switch it off
    suspicion_mult: int = 4
    suspicion_max_timeout_mult: int = 6
    confirmations: int | None = None  # needed to reach the shortest suspicion timeout; None means suspicion_mult - 2
    gossip_interval: Micros = 200 * MILLISECOND
    gossip_nodes: int = 3
    gossip_to_the_dead_time: Micros = 30 * SECOND
    retransmit_mult: int = 4
    packet_size: int = 1400
    push_pull_interval: Micros = 30 * SECOND  # scaled with the cluster's size, except for NetworkDB's bulk sync
    reconnect_interval: Micros = 1 * SECOND
    node_reap_period: Micros = 7200 * SECOND  # a failed node is forgotten in the twelfth period
    rejoin_interval: Micros = 60 * SECOND
    rejoin_effort: Micros = 10 * SECOND  # how long a node keeps trying in each `rejoin_interval`
    sync_contacts: int = 3  # swarmsim only: the number of peers to ask for a newly joined network's rows
    entry_reap_interval: Micros = 1800 * SECOND
    keeps_failed_entries: bool = False  # hide a failed node's rows instead of deleting them (moby#53142)
    formation_time: Micros = 2 * SECOND  # swarmsim only: pre-formed nodes started within this time before 0
    repair_time: Micros = 150 * SECOND  # swarmsim only: how long syncs have random partners after a member appears
    relay_cap: int = 500  # bulk-synced events beyond this many are not relayed
    rumour_bucket: Micros = 10 * MILLISECOND  # swarmsim only: planned deliveries are rounded to this grid
    records_members: bool = False  # swarmsim only: emit `PeersListed` and `SuspicionListed`
