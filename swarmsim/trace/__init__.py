"""The trace: the list of all events in a run, each with its time and its cause. Read `events` first.

`events` defines the events, `recorder` collects them, `saved` defines the file format, and `reader` reads such files.
`partitions` and `routes` say who can reach whom, both to the simulated world and to the analysis.
`application` has the facts from the files that an uptime needs, such as the entry points.
Checks, plots, reports and exports read only the trace. The same scenario and seed give the same trace, byte for byte,
in every process and under every PYTHONHASHSEED.
"""

from .recorder import Recorded, Trace

__all__ = ["Recorded", "Trace"]
