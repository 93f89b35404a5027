"""How the Engine API of `serve` differs from that of a real daemon."""

from collections.abc import Iterator

DIFFERENCES = """\
## Differences

The server differs from a real daemon in these ways:

- `build`, `cp`, `restart`, `network connect`, cluster volumes and plugins are refused. Published ports do not
  listen.
- Some old API versions and fields that Docker has dropped [still work](../../swarmsim/tools/serve/api_versions.py).
- Hosts have no swap, so a container is always killed at its memory limit.
- `docker login` accepts any password, but [do not use real ones](../scripts.md#dockers-configuration). Certificates,
  tokens and unlock keys protect nothing.
- Images have no size, labels or command, and `docker image inspect` finds them before they are pulled.
- Logs show only starts, health changes and exits. Containers survive all signals but KILL, TERM, INT and QUIT.
- A task's pull sends no `pull` event, and health checks send no `exec_create`, `exec_start` or `exec_die`. On
  Docker, these wake a listener and push other events out of the buffer.
- A restarted manager never repeats the events of its committed log. Docker sometimes repeats the last few.
- Only overlay networks assign addresses, and the containers of `docker run` join none.
- Reads need a reachable leader, but delay and packet loss do not slow them down.
- A service can have 100,000 replicas, and a request 4 MiB. The heartbeat period must be at least 100 ms.
- The simulation stops after about a million events, to limit memory. You can still read and save it.

## Events

- With `stop_engine`, a stream reports the stopping containers and then ends without an error. A crash cuts it.
- A new daemon starts with an empty buffer of 256 events. A manager then reports the changes that it missed, or every
  object if it gets a snapshot.
- A swarm object's creation or update has the leader's time, even if it arrives late. A removal has the local time.
- `since` applies only to the buffer, which is read backwards until an event is older than `since`. An old event that
  arrived late can therefore hide newer ones that arrived before it.

These rules were recorded on Debian 12's older engine, with one exception. That engine also cuts the stream when it
is stopped, so the ending without an error follows the simulated engine's source."""


def page() -> Iterator[str]:
    yield "# The served API"
    yield "[`swarmsim serve`](../serve.md) answers the requests of Docker's clients."
    yield DIFFERENCES
