"""The metrics by which runs are compared."""

import re
from collections.abc import Iterator
from types import ModuleType

from swarmsim.advice.survive.baseline import TOLERANCE
from swarmsim.analysis.history import down_causes, first_causes
from swarmsim.analysis.history.metrics import METRICS
from swarmsim.analysis.history.reasons import Reason, View
from swarmsim.runner import comparison
from swarmsim.tools.suite.baseline import MIN_INCREASE
from ..markdown import table

DOWNTIME_RULES = """\
## Unreachable services

A service is unreachable only if one and the same node reaches none of its replicas. A node reaches the replicas that it
runs itself, and does not count while it waits for its first routes after a start, if they come within 5 s. `serving`,
`reachable_within` and the time partly unreachable are stricter: they judge each replica from another node.

## Entry points

These rules apply to the [uptime](../uptime.md#uptime) of an entry point if services change during the run:

- It is down once its service's spec no longer has that port number, or a route with exactly that host and path, unless
  another service takes over the address. This counts from the change of the spec, even while old tasks still run.
- A service that is removed or scaled to 0 counts as down. A dependency is ignored until it first has a replica.
- A quorum among the replicas of one service follows their current number."""

DESIGN_RULES = """\
## Starts without data

The count of [starts without data](../uptime.md#lost-data) leaves out:

- a cache that is not set up to keep its data;
- files that can be rebuilt, or that seem to be shared;
- a service with `x-sim: {accept: empty-volume}`;
- the members of a clustered store, if only a minority of them move within one hour.

## Safety of data

A variant of [`sweep --target`](../sweeps.md#meet-a-target) misses if a service starts without its data in any run,
including the dense runs. It also misses if a file shows a harm to data by the rules of `survive`. The timeline's
deploys count too, and so does each `scale` or `update`, applied by itself to each file.

This check of the files has limits:

- It misses harm that needs two updates together, or that comes from an `api` or `label` step.
- It rejects some losses of data about which `survive` only warns.

## Ranking of changes

In [`survive --mtbf`](../survive.md#what-to-change-first), each change gets eight seeds, or those of `--seeds`. If the
downtime changes by less than 2% with the first three seeds, or falls by more than 98% with the first two, the rest are
skipped. A run lasts a year, or five times `--mtbf` if that is longer.

A saving counts as measurable if the whole [interval](#mean-uptime) of the saved time, or of the prevented outages, is
above zero. A change can help one entry point and hurt another, so it is ranked by its largest saving minus its largest
loss."""


def _circumstances(module: ModuleType) -> str:
    """Return the table in the module's docstring."""
    rows = re.findall(r"(?m)^ +(\S.*?)  +(.*)", module.__doc__ or "")
    return table(("circumstance", "meaning"), ((f"`{name}`", text) for name, text in rows))


GLOBAL_SERVICES = """\
## Global services

`restored_within` for a [global service](../measures.md#global-services) counts the time for which a node is away. A
`restored_within` without `service` is more lenient. While all of a global service's missing replicas belong to nodes
that are off, frozen or cut off, that time does not count, and you get a caveat instead. `plan`, `survive` and
`checks: compare` stop counting a node once it is DOWN."""

ROUTES = """\
## Routes after a fault

swarmsim measures the [time unreachable](../measures.md#unreachable) from the node that has gone longest without a
fault. Clients on other nodes may wait longer. A node that is back from a crash before gossip suspects it waits 30 s
for its old name, and refuses requests to published ports meanwhile.

A running node that misses two rotations of the gossip keys
[has no routes after it reconnects](limitations.md#gossip-key-skipped), although it is READY.
`swarmsim run missed-key-rotations` shows this."""

CLEAN_EXITS = """\
## Containers that exit with 0

A task that exits with 0 causes no outage if it publishes no port, and if it is never restarted or its restart delay is
at least a minute. But a service that used to keep running is down once its containers have exited for good, unless
it has the role of a job."""

MEASURED_TIMES = """\
## Measured times

To [measure a start or stop](../times.md#what-can-be-measured), swarmsim subtracts the time that a task waited for
its predecessor and for the restart delay. It also corrects for nodes whose clocks are wrong, but cannot do so for a
former leader."""


def page() -> Iterator[str]:
    yield "# Metrics"
    yield (
        "[`sweep` and `diff`](../sweeps.md) measure these in each run, and `sweep --measure NAME` chooses among them. "
        "Times are in seconds; with several services, the [times of an outage](../measures.md) are the highest among "
        "them."
    )
    rows = ((f"`{name}`", metric.title, metric.description) for name, metric in METRICS.items())
    yield table(("name", "title in reports", "meaning"), rows)
    optional = (f"`{name}` only if it is longer than `{m.extends}`" for name, m in METRICS.items() if m.extends)
    yield f"A sweep always reports the pass rate. Without `--measure`, it shows {', and '.join(optional)}."

    yield "## Phases of an outage"
    yield "JSON names the [phases](../measures.md#two-causes). Reports describe them in these words."
    reasons: dict[str, dict[str, None]] = {}
    for reason in Reason:
        if reason not in View.AVAILABLE.value:
            phrase = reason.phrase.format(needs="SERVICE", peer="NODE")
            reasons.setdefault(reason.phase.format(needs="SERVICE", peer="NODE"), {})[phrase] = None
    yield table(("phase", "in reports"), ((f"`{phase}`", ", or ".join(texts)) for phase, texts in reasons.items()))
    yield (
        "Each period is charged to the obstacle whose end let the recovery go on. A report says `noticing that w1 was "
        "off` (`detection`), `noticing that a node was cut off` or `frozen` only if the managers then replace the "
        "task. If no node can take the replacement, JSON calls that time `node off`, and the rest `pending`. If the "
        "node returns first, or the service is global, the replica waits for the node. `no leader` is the time in "
        "which only a leader is missing. An image is pulled while its task is held back, and whichever ends last gets "
        "the time."
    )
    yield (
        "The parts are listed in the order in which they began. A phase that recurs is one part, unless a node or the "
        "leader is lost in between. `after failed starts` means that the last task never served, and `brief "
        "recoveries` are the times of less than a second in which all replicas were back."
    )

    yield DOWNTIME_RULES

    yield "## Causes of downtime"
    yield (
        "In JSON, a cause has the verb of a timeline entry and a circumstance, as in `crash: no leader`. If "
        "several entries are in force, it has all their verbs, as in `crash and partition: no leader`. Each moment "
        "of a service's time down gets the first of these circumstances that applies:"
    )
    yield _circumstances(down_causes)
    yield "The restart that follows has the same cause. Any other time has the cause with which the service went down:"
    yield _circumstances(first_causes)
    yield (
        "An entry point has the cause of a service on its path, or else `no quorum`, `no route`, `closed` or `moved`. "
        "If it takes faults "
        "on several nodes to keep a service down, the time goes to the latest of them."
    )

    yield "## Mean uptime"
    yield (
        "The confidence interval of a [mean uptime](../sweeps.md#uptime) allows for outages that no run had. Their "
        "assumed length is the longest of three times: the longest mean repair time, the longest outage seen, and the "
        "mean outage of a dense run, in which each outage is weighted by its length. If a dense run ends with an "
        "outage that no repair ends, it is half a run. If it has no outage, the time to replace a replica is used."
    )
    yield (
        "There is a dense run for each entry with a rate, one for all together, and one during each of the three "
        "longest planned faults. Each node or container fails about 12 to 50 times in it. So it can miss a limit of "
        "more restarts than that, or an outage that needs many failures at once."
    )
    yield (
        "Downtime is *planned* if its entry has no rate, condition, random length or random target. It widens the "
        "interval only as far as the runs differ in it."
    )
    yield (
        "More seeds are needed if unseen outages could more than double the measured downtime. If a run ended "
        "early or was not measured, the uptime has no lower bound. Time in which a service is turned off is left out."
    )

    yield DESIGN_RULES

    yield "## Baselines and comparisons"
    yield "These compare the figures of each service with earlier ones, or with those of unmodified SwarmKit."
    yield table(
        ("comparison", "figures", "worse if one grows by more than"),
        [
            (
                "[`test --baseline`](../ci.md#keep-recovery-times)",
                "the highest `recovery` of all seeds, and in long runs the time down at the lowest uptime",
                f"both `--tolerance` and {MIN_INCREASE:g} s",
            ),
            (
                "[`survive --baseline`](../survive.md#fail-only-for-what-is-new)",
                "`recovery` and the longest time down, for each finding, against the same kind of failure too, "
                "and apart for failures that take away the leader",
                f"{TOLERANCE:.0%} plus 1 s",
            ),
            (
                "[`checks: compare`](../checks.md)",
                "`down`, `lost`, and the sum of `down` and `degraded`",
                f"{comparison.TOLERANCE:.0%} plus 1 s (or the requests of 1 s), with {comparison.WORSE_SEEDS} seeds",
            ),
        ],
    )
    yield GLOBAL_SERVICES
    yield ROUTES
    yield CLEAN_EXITS
    yield MEASURED_TIMES
