"""The laws that verdicts obey, with their exceptions. `tests/laws` tests them."""

from collections.abc import Iterator

EXCEPTIONS = """\
The laws are about final verdicts. Each exception has a name, under which the tests count it. It may apply to at most
5% of a law's cases. Several laws share these:

- `untested`: an expectation that would pass is UNKNOWN, because nothing in that run
  [tested it](../checks.md#a-test-must-test-something). This never excuses a FAIL.
- `not-fired`: an entry never took place in one of the runs, so the times that depend on it do not exist. That run does
  not pass."""

LAWS = """\
## 1. A looser expectation passes if a tighter one does

An expectation is looser if it has a longer limit or a wider range. Besides `untested`, there are two exceptions, both
for a `within` or `reached_within` whose condition [already held](../checks.md#expectations-that-prove-nothing) before
`after`:

- **A wider range may never become false** (`never-false`), so it shows no recovery. After one node crashes,
  `running: 3` with `reached_within: 30s` passes. `running: 1..` is UNKNOWN, because it was true all along. With
  `nothing_happens`, as in the tests, this exception does not apply.
- **A longer limit may include a late effect of the same fault** (`late-effect`). Suppose that the only manager is
  frozen for 30 s, and that `web` loses a replica for a few seconds when the manager resumes. With `nothing_happens`,
  `running: 3` passes with `within: 20s`, because it held until the fault ended. With `within: 35s` it fails, because
  the replica is missing at the deadline. This also applies if a later entry ends the condition first, or hides that
  effect, which makes the verdict UNKNOWN.

## 2. A run that ends by itself has the verdict of a much longer one

This holds if the swarm [comes to rest](../checks.md#when-a-run-ends), except for `untested`.

An `uptime` without an end is a share of the run, so it has its own rule. It never has the opposite verdict of the
longer run. Unless it has met its limit so far, it does not pass. For example, after `kill: web`, the service is
down for 6 s of about 30 s. `uptime: 99%` is then UNKNOWN, but passes with `duration: 1h`. A limit that is met so far
has the verdict of the longer run, except that it may be UNKNOWN if containers keep exiting (`restless-uptime`).

## 3. A shorthand gives the same verdict as the entries that it stands for

This holds for `times`, `parallel`, `for_each`, `repeat`, and options such as `--crash`. The exception is a refused
step, which stops its round of a runbook (`stopped-runbook`). For example, if a node's `drain` is refused, a runbook
does not go on to reboot that node, whereas separate entries do. Both runs fail, but only the second has the reboot's
outage.

An expectation that names a repeated entry has the worst verdict of its repetitions. Those that tested nothing are left
out, so it is untested only if all of them are.

Likewise, a partition into groups gives the verdict of partitions with `peers`, and a `recover` or `heal` at a fixed
time gives that of `for`, except for `untested` and `not-fired`.

## 4. A later fault does not change the verdict on an outage that has ended

A fault is *later* if it begins after the expectation's `after` time. If `after` names the end of an entry, such as
`reboot.end`, a fault that begins exactly then is later too.

There are two exceptions besides `untested`:

- `lost-route`: the fault harms a service without being [related](../scenarios.md#related-entries) to it. For example,
  you partition a node that runs no task of `web`. If that upsets gossip and `web` loses a route, the new outage counts
  against `reachable_within`.
- `open-outage`: the verdict could still change, because it is UNKNOWN, its outage never ended, or it is a failed
  `within`, whose condition the later fault may make true.

**Nor does a later fault excuse what an earlier entry did.** Suppose that you drain a node, and expect `web` to keep
three replicas running. While the drained container is still stopping, a later entry kills a replica. The kill hides
the outage that the drain was about to cause, so the verdict is UNKNOWN instead of PASS.

A fault that really repairs the service is no excuse. For example, a container hangs, and a later `kill` makes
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
prints do accept it, together with any harm that is still in doubt. A run without such harm does not fail `harm`. A
`duration` that ends the run before the swarm has dealt with its last fault can make the verdict UNKNOWN, but does not
reverse it.

## 7. A correct cluster converges

After faults that end, the swarm converges and has all its replicas. The exceptions are a run in which a command was
refused (`refused-step`), and one whose [outcome](../checks.md#outcomes) is `limitation` or `unsatisfiable`
(`cannot-converge`).

## 8. A tested cause can be taken literally

If you edit the file as the [tested cause](../checks.md#the-cause-of-a-failure) says, you get the result that it states.
The exception is `untested`: without its only fault, an expectation needs `nothing_happens: true` to pass. At least 98%
of the stated removals also help with four of five further seeds.

A cause names no entry that began after the verdict was certain. The exception is a condition that broke twice, and so
passes only without both an early and a late entry (`broke-twice`).

## 9. A shorter limit or an unrelated entry does not turn FAIL into PASS

Here, an entry is unrelated if no container, task or node changes differently because of it, not even by a microsecond.
The exception is `outside-limit`: with `after`, a shorter `restored_within` may end before a later entry, whose outage
then no longer counts.

## 10. A setting that the report names shortens the outage

This law is about the [settings](../measures.md#settings) beside parts of over two seconds, in an outage of one fault. A
quarter of such a duration, or the removal of such a key, shortens the outage by over half a second. A setting that the
report calls tied with it must change too.

The exception is `early-return`: a fault that is much shorter ends before its node is marked DOWN. A global service's
task then waits for the restart delay, which it otherwise skips. Three quarters of that `for` must still help.

## 11. All parts of swarmsim give the same answer

- While an entry point is down for lack of a route, some client loses its requests. The exception is
  `being-withdrawn`, a [known fault](known-faults.md#runs-and-verdicts) that lasts less than a second.
- `request`, `needs` and uptime agree within 3 s on when a call between two services gets no answer. The exception is
  `never-announced`: without any fault, gossip can miss the caller's node for a minute, and only requests see that.
- A FAIL of `restored_within` names the faults that a result's `outages` give as the cause of the first outage. The
  exception is `after-deadline`: a fault that begins after the deadline cannot explain the FAIL, and need not be named.
  Nor need one that only then takes the last replica, for less than a second.
- `reachability` is what the leader's API answers.
- No design meets a target of `sweep` while `survive` has an error about its data.
- With the same nodes and seed, `plan NEW --from OLD` finds the harm that `run OLD --deploy NEW` adds to that of `OLD`.
- `survive --failure F` and `run --failure F` find the same harm, and have the same verdict, apart from
  [an outage that would end with its fault](../survive.md#errors-and-warnings).
- A service comes to the same harm whether a file, `Cluster.create` or the docker CLI created it.

One run cannot show where Docker might put a task. So if nothing keeps a service on the node of its data, `plan` and
`survive` also fail for an update that only may move it, and `plan` assumes that a new pin names the node with the data.

## 12. A second judge gives the same verdicts

The tests have a naive judge, the *witness*, which watches the simulated hosts instead of reading the trace. It does not
know what is untested. Such an expectation must pass for the witness, and is compared again with
`nothing_happens: true`. The two judges may differ where only the trace has the answer:

- `recorded-cause`: the verdict depends on which of two entries caused an outage. The generated cases avoid such
  expectations.
- `lost-requests`: lost requests add to the time for which a service was unreachable.
- `assumed-route`: swarmsim had to assume a route, and so says UNKNOWN.
- `route-forecast`: the time unreachable includes the forecast of a route that returns after the run.
- `ends-unreachable`: a service ends unreachable, which the check `harm` reports instead of a caveat.
- `missing-node`: a recovery of all services passes with a caveat while a global service lacks a node."""


def page() -> Iterator[str]:
    yield "# Laws of verdicts"
    yield (
        "Read [How a run is judged](../checks.md) first. "
        "The examples use a service `web` with three replicas, each on its own node."
    )
    yield EXCEPTIONS
    yield LAWS
