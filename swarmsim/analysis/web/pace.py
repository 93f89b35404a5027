"""Chooses the viewer's initial playback speed, and how much time its axis shows."""

from swarmsim.machine import SECOND
from swarmsim.world.cluster import ClusterDescription

#: In a Raft-only cluster, playback takes at least `TIMEOUT_SECONDS` of real time for the shortest election timeout, and
#: `MESSAGE_SECONDS` for one message.
TIMEOUT_SECONDS, MESSAGE_SECONDS = 6.0, 0.5
#: Playback is not slowed down for messages that are this many times faster than an election timeout.
NEGLIGIBLE_RATIO = 500


def initial_pace(cluster: ClusterDescription) -> dict[str, float]:
    """Return `speed` in simulated seconds per second, and `window` in microseconds. A swarm plays in real time."""
    if not cluster.only:
        return {"speed": 1, "window": 60 * SECOND}
    timeout = cluster.swarm.election_tick * cluster.swarm.raft.tick
    latency = cluster.latency[0]
    speed = timeout / SECOND / TIMEOUT_SECONDS
    if latency * NEGLIGIBLE_RATIO > timeout:
        speed = min(speed, latency / SECOND / MESSAGE_SECONDS)
    return {"speed": speed, "window": round(speed * 60 * SECOND)}
