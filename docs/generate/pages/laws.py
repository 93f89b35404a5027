"""The laws that verdicts obey, with their exceptions. `tests/laws` tests them."""

from __future__ import annotations

from collections.abc import Iterator

EXCEPTIONS = """\
The laws are about final verdicts. Each exception has a name, under which the tests count it. It may apply to at most
5% of a law's cases. Several laws share one:

- `untested`: an expectation that would pass is UNKNOWN, because nothing in that run
  [tested it](../checks.md#a-test-must-test-something). This never excuses a FAIL."""

LAWS = """\
## 1. A looser expectation passes if a tighter one does

An expectation is looser if it has a longer limit or a wider range. There are two exceptions, both for a `within` or
`reached_within` whose condition [already held](../checks.md#expectations-that-prove-nothing) before `after`:

- **A wider range may never become false**, so it shows no recovery. After one node crashes, `running: 3` with
  `reached_within: 30s` passes. `running: 1..` is UNKNOWN, because it was true all along.
- **A longer limit may include a late effect of the same fault.** Suppose that the only manager is frozen for 30 s,
  and that `web` loses a replica for a few seconds when the manager resumes. With `nothing_happens`, `running: 3`
  passes with `within: 20s`, because it held until the fault ended. With `within: 35s` it fails, because the replica
  is missing at the deadline.

## 2. A run that ends by itself has the verdict of a much longer one

This holds if the swarm [comes to rest](../checks.md#when-a-run-ends). The exception is `uptime`, which may be
UNKNOWN in the short run, but never has the opposite verdict. For example, after `kill: web`, the service is down for
6 s of about 30 s. `uptime: 99%` is then UNKNOWN, but passes with `duration: 1h`.

## 3. A shorthand gives the same verdict as the entries that it stands for

This holds for `times`, `parallel`, `for_each`, `repeat`, and options such as `--crash`. The exception is a refused
step, which stops its round of a runbook. For example, if a node's `drain` is refused, a runbook does not go on to
reboot that node, whereas separate entries do. Both runs fail, but only the second has the reboot's outage.

Likewise, a partition into groups gives the verdict of partitions with `peers`, and a `recover` or `heal` at a fixed
time gives that of `for`.

## 4. A later fault does not change the verdict on an outage that has ended

A fault is *later* if it begins after the expectation's `after` time. If `after` names the end of an entry, such as
`reboot.end`, a fault that begins exactly then is later too.

The exception is a fault that harms a service without being [related](../scenarios.md#related-entries) to it. For
example, you partition a node that runs no task of `web`. If that upsets gossip and `web` loses a route, the new
outage counts against `reachable_within`.

**Nor does a later fault excuse what an earlier entry did.** Suppose that you drain a node, and expect `web` to keep
three replicas running. While the drained container is still stopping, a later entry kills a replica. The kill hides
the outage that the drain was about to cause, so the verdict is UNKNOWN instead of PASS.

The exception is a fault that really repairs the service. For example, a container hangs, and a later `kill` makes
the swarm replace it. `serving: 3` with `within: 1m` then passes, although it would fail without the kill.

To tell these two cases apart, swarmsim repeats the run without the later entries. It does that for at most ten
entries of a run. For further entries, the verdict says "not checked".

## 5. Every way to run a file agrees

`run`, `test`, `sweep`, `shrink`, pytest and Python give the same verdicts. Two things can differ:

- **The [exit codes](../running.md#exit-codes)** of the commands.
- **What is [untested](../checks.md#a-test-must-test-something)**, if a command has several runs. `run` with one seed
  can be UNKNOWN while `test` passes that seed, because another seed tested the expectation, or another run called the
  component.

## 6. Lasting harm fails, whenever the run ends

A run with [lasting harm](../checks.md#harm) passes only if its file accepts that harm, and the lines that the FAIL
prints do accept it. A run without such harm does not fail `harm`. A `duration` that ends the run before the swarm has
dealt with its last fault can make the verdict UNKNOWN, but does not reverse it."""


def page() -> Iterator[str]:
    yield "# Laws of verdicts"
    yield (
        "Read [How a run is judged](../checks.md) first. "
        "The examples use a service `web` with three replicas, each on its own node."
    )
    yield EXCEPTIONS
    yield LAWS
