"""The mistakes that swarmsim itself is known to make."""

from collections.abc import Iterator

ADVICE = """\
- **`why`** does not name a version that another service has run on the same volume."""

RUNS = """\
- **Requests** time out instead of being refused if a power cut ends while another fault keeps the engine stopped.
- **Uptime** stops counting a container when its node withdraws it. It still answers the other nodes' requests until
  gossip has told them, which usually takes less than a second.
- **Explanations** can describe a long wait by one of its moments.
  They can name the fault that began an outage, and leave out a later one that made it last.
- **Runbooks.** `shrink` does not remove a runbook's nodes.
- **Failure rates.** `diff` ignores uptime. The reported uptime of an entry point has the dependencies of the last stack
  file that defines it; an expectation that depends on that is UNKNOWN. If two faults would each keep a service down,
  only one gets the time."""

PROGRAMS = """\
- **A program's clock.** Some clocks are real, and [no warning says so](clocks.md#real-clocks-without-a-warning)."""

BROWSER = """\
- **The viewer** estimates from the faults whether a manager is reachable before the end of a run, unless the scenario
  reads `reachability`. The estimate can be 3 s early, and can miss the effect of a link that loses only some
  packets."""


def page() -> Iterator[str]:
    yield "# Known faults"
    yield "These are faults of swarmsim itself, and not of Docker."
    yield from ("## Advice on stacks and swarms", ADVICE)
    yield from ("## Runs and verdicts", RUNS)
    yield from ("## Tests of programs", PROGRAMS)
    yield from ("## In the browser", BROWSER)
