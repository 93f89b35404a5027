"""The states from which a real swarm does not recover."""

from collections.abc import Iterator

from swarmsim.analysis.invariants.limitations import LIMITATIONS
from swarmsim.analysis.judging.crash_point import BY_DESIGN


def page() -> Iterator[str]:
    yield "# List of limitations"
    yield (
        "A real swarm does not recover from these states without an operator. "
        "[SwarmKit limitations](../limitations.md) explains how they affect a run's result."
    )
    for item in LIMITATIONS:
        yield f"## `{item.name}`"
        yield f"{item.summary[0].upper()}{item.summary[1:]}."
        yield (
            f"- What to do: {item.advice}\n"
            f"- Condition: {item.condition}\n"
            f"- Evidence: {item.observed} {item.evidence}\n"
            f"- Example: `swarmsim run {item.name}` runs [its scenario](../../{item.scenario})."
        )
    yield "## Differences at crash points"
    yield (
        "After an interruption, unmodified SwarmKit may end differently for these reasons. "
        "[`--crash-points`](../crash-points.md) reports them like limitations."
    )
    yield "\n".join(f"- `{name}`: {reason} ({source})." for name, (reason, source) in BY_DESIGN.items())
    yield (
        "The last one explains an expectation with `pending`, `nodes`, `per` or a node's `running`, and only if "
        "no rule is disabled, and the only components are orchestrators that write neither the service nor any node. "
        "It also explains why an orchestrator has moved fewer tasks or drained fewer nodes, if tasks were placed "
        "differently and the interruption did not follow its own change of a service."
    )
