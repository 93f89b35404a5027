"""The kinds of verdict, the parts of the convergence bound, and the invariants."""

from __future__ import annotations

from collections.abc import Iterator

from swarmsim.analysis.checks.convergence.bound import PARTS
from swarmsim.analysis.checks.outcome import Outcome
from swarmsim.analysis.checks.violation import JSON_KEYS
from swarmsim.analysis.invariants.end_conditions import end_problems, is_healed
from swarmsim.analysis.invariants.unsatisfiable import REASONS
from swarmsim.analysis.judging.catalog import invariant_groups, verdict_descriptions
from ..markdown import details, linked, table

COMPONENT_LIMITS = """\
- A placement need not spread tasks, but if a task fits on a node, it must be placed within 30 s.
- A restart delay, an update delay, the wait for a heartbeat, and an orchestrator's drain or pause of a node may last
  up to six minutes. A delay may not be shorter than the service asks for, and a healthy node may not be marked DOWN.
- A restart supervisor that overrides `refusal` may restart a task although the restart condition or `max_attempts`
  would not. It must still replace every task that the policy would replace.
- Each command of an orchestrator restarts the time limit for convergence. The regression suite allows it to drain or
  pause a node only after that node has failed or returned.
- While nothing happens and the load is constant, an orchestrator must come to rest within 15 minutes, and not make
  the same change three times (`never-rests`).
- An orchestrator may not undo an operator's drain, pause, label, scale, update or rollback (`command-undone`). To
  override the operator, list the fields in [`owns`](#commands)."""

UPTIME_RULES = """\
## Expectations on uptime

A [limit on `uptime`](../uptime.md#set-a-target) that is met passes with a caveat in these cases:

- A service would miss it if a guessed dependency, a proxy, a lost quorum or a missing route counted. Missing routes get
  no caveat if the stack has no entry point and the only faults are node crashes at a rate.
- A service would miss it if being removed or scaled to 0 counted as down.
- An entry point would miss it if it needed a store that no service names.
- A store starts without its data, splits it, or can have two writers.

A caveat fails a strict run. If the caveat might disappear in a longer run, the strict run is UNKNOWN instead.

An entry point that misses the limit only through a guessed dependency is UNKNOWN, until you add `needs`.

Without `duration` or `until`, a service that stays down fails. If it recovers but misses the limit, or its containers
keep exiting, the verdict is UNKNOWN, until you add `duration`."""


def page() -> Iterator[str]:
    yield "# Verdicts and invariants"
    yield "Read [How a run is judged](../checks.md) first. A *slot* is the place of one replica, such as `web.3`."
    yield "## Verdicts"
    yield "Each of these can decide a run's exit code. A word in capitals stands for a name that varies."
    for name, text in verdict_descriptions().items():
        yield f"### `{name}`"
        yield linked(text)

    yield "## The bound of convergence"
    yield "The time allowed for converging is the sum of the parts that apply. A verdict other than PASS lists them."
    yield table(("part", "when it applies", "duration"), ((f"`{name}`", *part) for name, part in PARTS.items()))

    yield UPTIME_RULES

    yield "## Invariants during a run"
    yield "With [`checks: invariants`](../checks.md#invariants), and in `explore`, any of these violations ends a run."
    for name, group in invariant_groups().items():
        yield f"### `{name}`"
        yield linked(group.description)
        yield table(("kind", "violation"), ((f"`{kind}`", text) for kind, text in group.kinds.items()))

    yield "## Invariants at the end"
    yield "These must also hold at the end of such a run, if it has a leader."
    for function in (end_problems, is_healed):
        yield details(function)

    yield "## Limits for components"
    yield "A component [may make its own choices](../components.md#how-a-component-is-judged) within these limits:"
    yield COMPONENT_LIMITS

    yield "## Blaming a component"
    yield (
        "A [component is blamed](../components.md#who-is-blamed) if the violation occurs in at least six more similar "
        "runs with it than without it, or if it never occurs without it."
    )
    yield (
        "If an expectation fails in every run without the component, it may describe the component's own work. The "
        "counts then prove nothing, and the report shows the component's last write instead."
    )

    yield "## Why a service cannot be satisfied"
    yield "These reasons are checked against the specs and the nodes, and never taken from the scheduler's message."
    yield table(("reason", "condition"), ((f"`{reason.name}`", reason.summary) for reason in REASONS))

    yield "## Violations as data"
    yield "`result.violations`, `--json`, JUnit reports and traces describe each violation with these fields."
    yield table(("field", "contents"), ((f"`{key}`", text) for key, text in JSON_KEYS.items()))
    yield "A run's `findings` include explained problems too. Each adds the `name` of its reason, and its `outcome`:"
    yield table(("outcome", "JSON value"), ((outcome.label, f"`{outcome.value}`") for outcome in Outcome))
