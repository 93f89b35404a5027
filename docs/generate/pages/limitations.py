"""The states from which a real swarm does not recover."""

from __future__ import annotations

from collections.abc import Iterator

from swarmsim.analysis.invariants.limitations import LIMITATIONS
from swarmsim.analysis.judging.crash_point import BY_DESIGN

KNOWN_FAULTS = """\
These are faults of swarmsim itself, and not of Docker.

- **`plan`** gives the duration of a deploy, and judges `--max-downtime` and lost requests, as if a database with the
  finding `no-start` had started. That finding is an error anyway.
- **`why`** assumes that a container which failed within two minutes wrote no data. If its successor runs on another
  node, the move is not reported. "It also affects" can name services that would have changed anyway. A MongoDB replica
  set with only two members is taken for separate databases. A version that another service has run on the same volume
  is not named. If a program crashes after an update of only its placement, `why` assumes that a rollback does not help.
  A writable bind mount of configuration files is taken for data.
- **`survive`** leaves a lasting outage after `clean-exit` or `unhealthy` out of its table of services if the cell has
  another outage to show. Only the finding reports it then.
- **Requests** time out instead of being refused if a power cut ends while another fault keeps the engine stopped.
- **Explanations** can describe a long wait by one of its moments.
  If `recover` brings back only some nodes of a fault, a cause still gives the length of the whole fault.
- **Repeated entries.** An expectation is judged for every repetition, but its PASS shows the time of the last one
  instead of the worst.
- **Runbooks.** `shrink` does not remove a runbook's nodes.
- **Failure rates.** A failure just before `duration` can make a deadline UNKNOWN. Baselines and `diff` ignore uptime.
  A repair that is open at `duration` ends there, so its later effects, such as an expired certificate, are not judged.
  An entry point has the dependencies of the last stack file that defines it, and a port in host mode counts as up
  after its task has moved to another node. If two faults would each keep a service down, only one gets the time.
  With `stop_at`, a script or a controller, an uptime is judged up to the end of the run, even without `duration`.
- **`--failure`.** `serve`, `play` and `Simulation` do not apply the check `survives`.
- **Crash points.** Some points of the example `scale-down-keeps-removed-task` leave the service down, and are reported
  as a violation although only SwarmKit acts. A job that runs twice counts as a difference.
- **A program's clock.** Some clocks are real, and [no warning says so](clocks.md#real-clocks-without-a-warning).
- **Saved tests.** A saved test passes if you add a global service that matches no node.
- **Labs.** In the browser, a short range of seeds has no directed cases. Use `swarmsim lab check` before you submit."""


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
    yield "## Known faults"
    yield KNOWN_FAULTS
