"""How to read the figures and the viewer's files."""

from collections.abc import Iterator

USUAL = """\
## The usual figure

Each row at the top stands for an expectation. A built-in check has a row only if it did not pass. If there would be
more than six rows, some passed expectations are only counted. The panels below show what changed after `steady`. A
Raft-only cluster, or a swarm that lost a write, also gets [its logs](../running.md#draw-the-logs): just before their
two main repairs, and at the end."""

TASKS = """\
## Tasks

[`--tasks`](../running.md#draw-a-services-tasks) has the faults, the commands and the leader at the top. Below, a dot
marks the creation of a task, and a bar the life of its container, coloured by version. A replacement is numbered, as
in `task 2`. The line under a bar is solid while the managers count on the task. It is dotted once they want it stopped,
but have not heard that it has. A stroke in a wait shows from when the node may start the task. A mark that does not fit
is repeated below the axis."""

MESSAGES = """\
## Messages

[`--messages`](../running.md#draw-the-messages) draws a line for each node. An arrow ends where its message arrives,
so each line has the order in which its node saw things. A cross marks a message that did not arrive. With SwarmKit's
rules, a RequestVote arrives once its sender has passed the voter's health check. A line starts with its node's role
and term, and its colour follows the role. A red box marks a violation. Heartbeats and successful probes are left
out, unless they change something.

A task's diagram shows its latest creation in the period, which is the whole run by default, and a change of leader
on its way."""

LOGS = """\
## Logs

[`--logs`](../running.md#draw-the-logs) draws a box for each entry. Its edge is solid if that server knows that the
entry is committed, and red if another entry was committed there first. A cross marks an entry that is gone in the
next picture. In long logs, one box stands for a range of indexes, but never hides where two logs begin to differ.
A server that a partition cuts off from a majority is shaded, and the moment's title names any other broken link.

A moment that does not occur in the run is left out, with a note. In Python, it is an error."""

LINKS = """\
## Variables in a link

The dialog of **Share…** searches the link's finished text, and lists each variable as replaced or kept:

- A tag, an account number, an address or any other name is replaced wherever it appears, also in the nodes and in your
  actions. So are the registry and repository of an image that came from a variable, apart from a service's name. You
  can choose to keep these values. A renamed node or service gets other random delays.
- A value is kept if the run would change without it, as with a role, a port, a duration or the image `postgres`.
- A [hidden value](../stacks.md#hidden-values) is always replaced in its variable.
- A variable is also listed as kept if the text has its value for another reason, as with a password that is a
  service's name, or with the value `1`. The link does not tell its receiver so."""

SAVED_TESTS = """\
## Saved tests

**Save as a test** writes a [scenario that repeats your actions](../viewer.md#saved-tests).

With `--raft`, the test acts on `leader` instead of this run's winner, and waits 10 s more after each election. It
expects the committed values if they are the same with all ten seeds.

The test reads the stack file in its own folder. You can embed a copy of the stack instead, and then get a warning
when the file differs from that copy.

If you left a service broken, the test accepts that, and also passes once you repair it. Any service that you add
later must converge. Other [harm](../checks.md#harm) that you caused is accepted too, and a comment says so."""

VIEWER_LIMITS = """\
## Limits of the viewer

- A file that you open in the page may have 100,000 characters and 200 nodes.
- A live page records the first 300,000 messages and state changes.
- A report holds the first 15,000 messages and state changes. The report of a very large run holds none of them.
- The server holds the 12 runs that were used last. A tab whose run was dropped says so, and repeats your actions
  when you reload it."""


def page() -> Iterator[str]:
    yield "# Figures and pages"
    yield "These are the details of the figures of [`run`](../running.md), and of the [viewer](../viewer.md)."
    yield USUAL
    yield TASKS
    yield MESSAGES
    yield LOGS
    yield LINKS
    yield SAVED_TESTS
    yield VIEWER_LIMITS
