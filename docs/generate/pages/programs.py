"""The exact rules by which scripts and controllers are judged."""

from collections.abc import Iterator

JUDGED = """\
## What is judged

| Run | Script | Controller |
|---|---|---|
| `run`, `test` | [its exit code and its own damage](../scripts.md#the-verdict); `expect` and all checks, whatever \
the exit code | `expect` and all checks; FAIL in a [crash loop](#a-controllers-run); UNKNOWN if no write \
was accepted, unless an expectation has `nothing_happens: true` |
| the same, with `command.fault` or a scenario that `explore` saved | the same, but an error exit \
[excuses](../scripts.md#after-a-failure) `expect`, *convergence*, *applications* and *harm* | as in `run` or \
`explore` |
| `explore`, undisturbed | as in `run`, but an expectation may be untested; no faults are tried unless it passes | \
the same |
| `explore`, with a generated fault | as in a saved scenario, but without *convergence*, *applications* and \
*timeline* | only the safety rules, and a crash loop |
| `explore`, in a [situation](#situations) | only its exit code, its own damage and the safety rules | as with a \
generated fault |
| `--crash-points`, undisturbed | as in `run`, after up to three more runs if it exits with an error | as in `run` |
| a crash point | it is run again after an error, so its exit code excuses nothing; [the checks, `expect` about the \
end, and the same end as undisturbed](crash-point-rules.md#the-verdict) | the same rules for the end; FAIL in a \
crash loop |
| `serve` | any exit code but 0 fails; its deployments, `expect` and all checks; no goal | not available |
| [the pytest fixture](../serve.md#test-a-script-with-pytest) | `run()` returns the verdict of `run`, without a \
goal; the scenario's `expect` is judged when the test ends | `result()` and `settle()` judge as `run` does; \
`expect` is judged when the test ends; a controller that is in a crash loop or never wrote fails the test |

Either program fails if it [tries another daemon](../scripts.md#dockers-configuration). A failure is UNKNOWN if the
program waited for [a clock that is not simulated](../scripts.md#simulated-time)."""

SITUATIONS = """\
## Situations

`explore` derives these from the writes of the undisturbed run, and tries each with the first seed.

| Situation | Tried if the program | What is different |
|---|---|---|
| `missing` | writes a new image | The registry lacks that image. |
| `late-crash` | writes a new image | Its containers crash 10 s after `monitor` has ended. |
| `paused` | is a script that gives a service a new image | An earlier update has failed and is paused, and the new \
image is missing. |
| `full` | starts tasks of a service, or drains a node | One service uses `start-first`, and reserves all of a generic \
resource `room`. |
| `slow` | writes a new image, or drains several nodes | A new task needs a minute to start. |
| `neighbour` | updates a service | A global service has the same labels, and a name that begins alike. An error exit \
is not excused. |
| `drained`, `down` | drains a node, or is a controller | The first such node, or the first worker, is drained or down \
from the start. |
| `other-client` | updates a service after at least 15 s, or 3 s for a controller, and not by a stack deploy | Another \
client deploys that service first. |
| `leader` | writes | The leader crashes for 30 s, 1 s after the first update. |
| `restart` | is a controller | The engine of its manager restarts. |

A script whose file has a timeline gets neither `paused` nor `down`. If a controller writes only at its start, every run
gets the first of these changes to which it reacts: a worker is drained or lost, a service's `x-sim.load` rises, or a
worker joins. For any other change, write a timeline.

In a situation, a script that has not written for a minute sleeps for at least 4 s at a time. If yours counts more than
300 polls, raise `command.time_limit`."""

SAFETY_RULES = """\
## Safety rules

These rules hold for scripts and controllers in `explore`, `run`, `test` and the fixture. To accept one, list its name
in `command.accept`.

| Name | The program fails if |
|---|---|
| `undone-deploy` | it takes back a setting that another client deployed during its run, although no task of that \
deploy had failed and `expect` does not ask for the old `image` |
| `undone-drain` | it leaves a node active that somebody else had drained, and `expect` does not ask for that |
| a key, such as `healthcheck` | a write other than a scale or a rollback [loses that \
protection](findings.md#lost-protections) |
| `broken-rollback` | it starts on a paused update, and ends by going back to that update's image |
| `left-running` | it reports failure, and leaves a service that it has started and that its undisturbed run removes, \
although its manager could answer |
| `drain-without-room` | it drains a further node after a replica has lacked room for a minute, and exits with 0; a \
replica that is pinned to one node does not count |
| `early-drain` | in the situation `slow`, it drains a node with a replica while another is still starting, and exits \
with 0 |
| `no-reaction` | as a controller, it changes nothing from the start of a temporary fault until over a minute after \
its end, but would without that fault |
| `late-crash` | it exits with 0, and its new containers crash before that or within a minute; in the situation, a \
later crash is a warning |

`left-running` and `no-reaction` need a second run, which the fixture does not make. A scale that replaces every task is
a warning. Nothing judges whether a down node is treated like a drained one."""

CONTROLLER_RULES = """\
## A controller's run

A controller is in a *crash loop* if its last three exits were errors, and it has not since run for longer than the
time from the first to the third. An exit while its manager had no leader or was down does not count. Outside a crash
loop, repeated errors without any fault are a caveat, which fails a strict run.

The report has a note if its writes change nothing, or if a job was stopped before its end.

`expect` is judged when the controller is stopped. If the swarm is still converging, the run continues, but only the
built-in checks use that extra time. A scenario with `mtbf` cannot have expectations about the final state, because
its failures continue to the end.

With pytest, a failed test shows the controller's last output. The test's own API requests do not count as the
controller's, except with `port` or outside Linux."""

GOAL_RULES = """\
## A script's goal

The *goal* is the state that a script leaves [without faults](../scripts.md#the-verdict). It covers services, nodes,
networks, secrets, configs and the swarm's settings. The order of a list counts only where it has a meaning, as in a
container's arguments. Values that differ between two runs without faults, such as times, are not compared.
`docker run`, `exec`, `push` and volumes get no faults and are not compared either.

A script that would pass is UNKNOWN in these cases:

- It exits with 0, but its deploy fails without faults, so it has no goal.
- It never sends the request that `command.fault` names.
- It gives `docker stack deploy` a file with `x-sim` keys other than `accept`. Docker does not send those, so write
  them in `deploy.labels`, as in `x-sim.fail: start`."""

ERROR_RULES = """\
## After an error exit

A generated fault [excuses](../scripts.md#after-a-failure) a script's expectations. A warning names each such
expectation, and `explore` counts these runs. The faults of `explore` are generated, and so is `command.fault`. A
scenario that `explore` saves has one of these keys: `command.fault`, or `command.generated: true`. Remove the latter
to make its faults your own.

To judge a script's own damage, swarmsim takes the goal from a run in which no image is missing or broken. A script
may stop a *canary*: a service whose rollout failed or met a fault, while another service still runs its earlier
image."""

NO_GOAL = """\
## Without a goal

`serve` and the [pytest fixture](../serve.md#test-a-script-with-pytest) do not first run the script without faults.
They therefore know no goal, and judge only the requests that reached the swarm. In `serve`, a script that does not
sleep after its last change need not wait for its tasks."""


def page() -> Iterator[str]:
    yield "# Rules for programs"
    yield "These are the details of testing a [script](../scripts.md) or a [controller](../controllers.md)."
    yield JUDGED
    yield SITUATIONS
    yield SAFETY_RULES
    yield CONTROLLER_RULES
    yield GOAL_RULES
    yield ERROR_RULES
    yield NO_GOAL
