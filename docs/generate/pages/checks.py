"""The kinds of verdict, the parts of the convergence bound, and the invariants."""

from collections.abc import Iterator

from swarmsim.analysis.checks import cause, related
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

END_RULES = """\
## The end of a run

A run [without `duration`](../checks.md#when-a-run-ends) does not wait for the following, so set a `duration` if you
want to watch them:

- activity that never stops, such as a crash loop after its first crash, the later exits of a service with a `run`
  time, a lossy link, a client's requests or your component's timers;
- housekeeping, such as certificates that expire, or tasks that are orphaned after a day;
- a node that has not reconnected after ten minutes, and other work that takes more than a week, except a release's
  first crash while no other release is crashing.

An upper limit on a [count](../scenarios.md#count-events) is UNKNOWN if such a run ends while the next counted event
is due. Give the count an `until`, or set a `duration`."""

HARM_RULES = """\
## Rules for harm

- `convergence: waived` accepts all [harm](../checks.md#harm) except harm to data, and `checks: invariants` accepts
  all. With `services: [web]` and `{violates: applications}`, the program in `web` may also fail, but does not have to.
- A count accepts harm only if it covers the end of the run, has no `nodes` or `per`, and is more than an upper limit
  such as `..1`.
- `x-sim.accept` counts if it is in the service's spec when the harm begins, or in a later one. Docker's client drops
  `x-sim`, so give a service that a program creates a label such as `x-sim.accept=empty-volume`.
- [Data](findings.md#data-that-matters) is followed by its volume or path, also from one service to another. Replicas
  that share files, a cache, and data about which nothing is known come to no harm.
- A container that exits with 0 is no harm if it is a finished one-off task, or will be started again and is no
  server. A global service needs no replica on a node that is DOWN.
- In a stack or an imported swarm, a service with `condition: none` is a one-off task, unless it has a port, a route,
  a role, or the command of a known server or queue worker.
- The run waits for a version's first crash if that is due within ten minutes. If `duration` cuts off that wait or the
  fault, the verdict is UNKNOWN. A route that gossip restores within five minutes of the end is no lasting harm.
- A node that stays locked or expired is accepted by an expectation on its `state` at the end.
- It is also UNKNOWN if you gave no nodes, and other nodes might have avoided the harm.
- A FAIL for other harm also states such doubtful harm, and prints the lines that accept both.
- A verdict's time is when its harm began. The [outcome](../checks.md#outcomes) of its run is never "recovered".
- The additional failure cases of `survive` only warn, unless you ask for them with `--failure` or `--fail-on`.

## What tests an expectation

An entry has *affected* a service if it changed its spec, hit one of its tasks or a node that had one, drained such a
node, or caused an outage. An update to the same spec and a scale to the same number have not.

- An expectation of a recovery or an update needs an entry that affected its own service. With `after`, only that
  entry counts, and an update must be under way then or later.
- An expectation that a service stays well is also tested by an entry that affected a service that it needs, another
  service of `expect`, or a manager.
- An entry on a node that the expectation names tests both kinds.
- An expectation with `after: 0s` is about the first start, which tests it.

These rules do not apply to a file without entries."""

HELD_RULES = """\
## Conditions that already held

A condition that [was true before `after`](../checks.md#expectations-that-prove-nothing) is judged by what it does
next:

| Before the deadline, it | `within` | `reached_within` |
|---|---|---|
| becomes false, and true again | is judged from then on | is judged from then on |
| becomes false, and stays false | FAIL | UNKNOWN |
| is never false, except through a later entry | PASS, if an entry hit its subject and it stays true | UNKNOWN |

For example, `running: 6..` is never false during a partition, because it counts the containers on both sides. The
service did have an outage that the condition could not see, so that `within` is UNKNOWN instead of PASS. Use
`restored_within` there."""

CAUSE_RULES = """\
Sets of entries are tried only if no single one helps. A removal must help with the run's own seed, and with another
failing seed if the next ten have any. Only `--all`, `why`, JSON and Python show every result.

The work is limited, and a file's failures after the first get only a sixth of that limit.
If the search gives up, `--all` prints a `why` command that tries for longer. A run with a crash point or your own
program gets no tested cause, nor does a file of the regression suite under `test`."""

BROKEN_RULES = """\
## Broken rules in a test

To find the [invariants that broke](../ci.md#what-test-prints),
`test` repeats a failed run with the invariants, unless it is very long or runs your program. That
changes no verdict. If no invariant broke, a file of the [regression suite](../components.md#the-regression-suite)
names its rule of orchestration, and the order is then only a guess. The JSON and JUnit reports have every failure."""

SKIPPED_FILES = """\
## Skipped files of the regression suite

A file is [skipped](../components.md#the-regression-suite) if a component changes a choice that it pins. If all files
are skipped, the result is UNKNOWN. A dispatcher of your own needs every heartbeat, so `test` does not run the pinned
files of an hour or more with it."""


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
    yield "A one-off or periodic task that exits with 0 is no reason, except with `checks: invariants`."
    yield table(("reason", "condition"), ((f"`{reason.name}`", reason.summary) for reason in REASONS))

    yield "## Violations as data"
    yield "`result.violations`, `--json`, JUnit reports and traces describe each violation with these fields."
    yield table(("field", "contents"), ((f"`{key}`", text) for key, text in JSON_KEYS.items()))
    yield "A run's `findings` include explained problems too. Each adds the `name` of its reason, and its `outcome`:"
    yield table(("outcome", "JSON value"), ((outcome.label, f"`{outcome.value}`") for outcome in Outcome))
    yield END_RULES
    yield HARM_RULES
    yield HELD_RULES
    yield "## The search for a cause"
    yield details(cause)
    yield CAUSE_RULES
    yield "## Related entries"
    yield details(related)
    yield details(related.to_service)
    yield BROKEN_RULES
    yield SKIPPED_FILES
