"""`checks: compare`: in what a run ends otherwise than with SwarmKit as it is (docs/checks.md#compare)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from ..cluster import Cluster
from ..trace.events import ContainerStarted


def differences(changed: Cluster, original: Cluster) -> Iterator[str]:
    """Of two clusters after the same time."""
    ours, theirs = _outcome(changed), _outcome(original)
    for what in sorted({*ours, *theirs}):
        if ours[what] != theirs[what]:
            yield f"{what}: {ours[what]}, and {theirs[what]} with SwarmKit as it is"


def _outcome(cluster: Cluster) -> Counter[str]:
    """Which of two equal nodes has a container does not count."""
    started = Counter(f"containers of {r.event.service} that started" for r in cluster.trace.of(ContainerStarted))
    loads = Counter((container.service, container.node) for container in cluster.containers())
    return started + Counter(f"nodes that run {load} × {service}" for (service, _), load in loads.items())
