"""The rules of `test --crash-points`."""

from collections.abc import Iterator

from swarmsim.tools.scripts.command import SCRIPT_RERUNS
from swarmsim.tools.suite.crash_points import MAX_POINTS


def page() -> Iterator[str]:
    yield f"""# Rules of crash points

[The tutorial](../crash-points.md) introduces `test --crash-points`. Your *logic* is the program after `--`, or else
your orchestrator classes.

## The points

| What is tested | Points | Interruptions |
|---|---|---|
| classes, or SwarmKit alone | your writes, and from `steady` on each change of a service, node or task | \
`crash` the leader for 10 s; `freeze` it for 30 s |
| a script or a controller | its writes | `kill`; `lose_answer`; for an update, `conflict` |
| a controller | from `steady` on, other changes of any object but a task | `kill`, so that it misses the event |
| a script or a controller | its reads around each of those points | see the next table |

A killed program starts again after 5 s, with its files. A script that exits with an error is run again up to
{SCRIPT_RERUNS} times, and gets a warning if it still fails. If it then runs a job more often than undisturbed, that is
a caveat and no difference.

A `conflict` changes the object's version, and adds a label to a service or node. That label must survive, unless the
program also removes labels that it has read, as `docker stack deploy` does.

| Interruption | What the program gets | When |
|---|---|---|
| `fail_read` | the error of a swarm without a leader | at the last read before the point, and the first after it |
| `kill_task` | a task that has just died, and which Swarm will replace | at those reads, if they show tasks |
| `early_read` | the tasks before the orchestrator or the scheduler has reacted | at a read right after its write |
| `end_events` | the end of its event stream | just before a change that it did not make |

Each kind of read, such as `GET /tasks?service=web`, is tried separately. Of the writes that leave an object unchanged,
only the first is a point. Polling more often therefore adds no points.

With `away`, your logic does not return until the next entry of the timeline has happened, so it misses a state. This is
not tried before `steady`, or if that entry has `when` or `mtbf`. At a change that it did not make itself, a
controller is also tried in another way: it is suspended for that time instead of killed, so that it keeps its memory.

At most {MAX_POINTS} points are tried, your own writes first; `--max-points` changes that. Points that were left out
fail a strict run. If there is no point, or no write of your logic was tried, the result is UNKNOWN.

## Time

An interrupted run lasts twice as long as yours (at most a day longer), plus six minutes, or one minute for a program.
Each start of a script still gets its whole `command.time_limit`, and each poll takes real time. If a script without a
deadline makes the test slow, lower that limit, as in `--set command.time_limit=2m`.

After an interruption of the leader, the timeline stands still until the swarm has a leader and its nodes again, so
commands wait and faults last longer. For a program, the timeline goes on. If that run fails, it is repeated with a
timeline that waits for the program, and the point fails only if both runs do.

A controller that still fails is given more time: three times its longest sleep, and at least 15 minutes for a cooldown.
If it keeps polling, that time ends after about 2,000 requests or 50 restarts, so set a `duration` that covers a long
cooldown. If it sleeps for more than three days, the point is UNKNOWN.

## The verdict

Each run must:

- pass the [checks](../checks.md) and your invariants, and converge;
- meet the expectations about the end state, except those that have a time, count events or name the leader;
- have the [same end](checks.md#verdicts) as the undisturbed run, unless your logic was `away` or the
  interruption was `kill_task`.

With the same two exceptions, a program must also keep each condition with `from` or `until` that already held when it
was interrupted. If the condition breaks before the program has written anything, that is only a warning. So is an end
state that a periodic program meets only in a part of its cycle.

A periodic controller has no end state, so it must keep its *rhythm* instead. In the last half of the run, it must make
the same changes as undisturbed, at the same intervals give or take a quarter, and stop no job before its end. Otherwise
the point gets a warning, which fails a strict run. Later rounds that only repeat the changes of your run need no
points. A rhythm needs three rounds in the undisturbed run. Values that keep growing, and objects with a time in their
name, have no rhythm.

Some failures are only warnings, unless you pass `--strict`: a known limitation, a
[difference by SwarmKit's design](limitations.md#differences-at-crash-points), and the effects of a timeline entry that
went differently than in the undisturbed run. In the last two cases, the point still fails if your logic had already
skipped a write of the undisturbed run, or made an extra one.

A PASS does not cover:

- two interruptions in one run, or one just before a write that a timer triggers;
- a kill in the middle of a read, or a task that is pending or slow to start, unless your scenario causes that;
- damage that is repaired later, unless it breaks a condition with `from`;
- a needless restart that only repeats an earlier one;
- a rollout that fails or never ends; [`explore`](../scripts.md#explore) tries that;
- a program's own files, and what it sends to other servers;
- interruptions at `docker run`, `exec`, `kill` and other requests that change only one node.

## Saved points

Each group of points with the same effect gets a scenario in `out/`. Its `after_write` names the write by its object and
its new values, so the point follows it to any time. If that write no longer occurs, the run is UNKNOWN.

A point without `after_write` has only a time. It gets a warning if no write happens at that time any more.

## From pytest

For classes, pass `--swarmsim-crash-points`, or write `assert swarmsim.crash_points("switch.yaml", components=[Mine])`.\
"""
