"""`checks: compare`: in what a run ends otherwise than with SwarmKit as it is (docs/checks.md#compare)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from ..checks.violation import Violation, violation
from ..cluster import Cluster
from ..trace.events import ContainerStarted


def differences(changed: Cluster, original: Cluster) -> Iterator[Violation]:
    """Of two clusters after the same time."""
    ours, theirs = _outcome(changed), _outcome(original)
    for key in sorted({*ours, *theirs}, key=lambda key: (key[1] > 0, key)):
        service, load = key
        if ours[key] != theirs[key]:
            what = "nodes that run {load} × {service}" if load else "containers of {service} that started"
            facts = {"load": load, "ours": ours[key], "theirs": theirs[key], "variant": "spread" if load else "starts"}
            template = what + ": {ours}, and {theirs} with unmodified SwarmKit"
            yield violation("differs-from-swarmkit", template, service=service, at=changed.env.now, **facts)


def _outcome(cluster: Cluster) -> Counter[tuple[str, int]]:
    """By service and load: how many nodes run that many of its containers. Load 0 counts the containers started."""
    started = Counter((r.event.service, 0) for r in cluster.trace.of(ContainerStarted))
    loads = Counter((container.service, container.node) for container in cluster.containers())
    return started + Counter((service, load) for (service, _), load in loads.items())
