"""The rules for the clocks that a script or controller reads."""

from collections.abc import Iterator


def page() -> Iterator[str]:
    yield """# A program's clocks

Scripts and controllers run in [simulated time](../scripts.md#simulated-time). This page has the details and exceptions.

## Simulated clocks

The simulated clocks agree across processes and restarts. Python's monotonic clocks count from 2024-01-01, as on a host
that has been up for a long time.

While `curl` or a blocking Python client waits for another server, simulated time stands still for up to three real
seconds. For an `asyncio` client, that limit is half a second.

`read -t` differs from bash's own:

| Case | In swarmsim | In bash |
|---|---|---|
| Only part of a line arrives in time | waits for the rest | returns 142 with that part |
| The limit has a unit, as in `-t 1s` | waits that long | returns 1 at once |
| `TMOUT` is set | does not expire in simulated time | is the default of `-t` |

## File times

File times and `/proc/uptime` are real. If a program reads one, for example with `os.path.getmtime`, `stat -c %Y` or
`find -mmin`, swarmsim says so. A script's failure is then UNKNOWN, and so is any run of a controller. Locks, imports
and a file's size or existence do not affect the verdict.

As an exception, a controller can read the time of a file that does not change during the run, such as its settings:

- In Python, the file has its real age when the controller starts, so the exact time differs between runs. A time before
  2025 stays as it is.
- With `stat` or `date -r`, a failure is UNKNOWN, and a PASS has a caveat.

## SQLite

SQLite's clock is real. If a program asks for it, as with `datetime('now')` or `current_timestamp`, a failure is
UNKNOWN, and a controller's PASS has a caveat. To notice this in Python, swarmsim wraps SQLite's date functions, so a
schema cannot use them with `PRAGMA trusted_schema=OFF`.

## Real clocks without a warning

swarmsim does not notice the following real clocks. A correct program that depends on one of them can fail:

- clocks in C or Rust extensions, such as NumPy's `datetime64("now")` and pydantic's `FutureDatetime`;
- SQLite's clock, if Python opens the database without `sqlite3.connect`;
- the clocks of other servers, such as `now()` in PostgreSQL and the expiry of keys in Redis;
- `uptime`, and a tool that you call by its full path, such as `/usr/bin/stat`.

An alarm without a handler, and a socket's timeout on a request to the simulator, do not expire in simulated time."""
