"""Draws matplotlib figures of a run, from its trace alone. Read `run_figure` first: it stacks the panels.

    figure = plots.save_run_figure(result, "out/run.svg")       # or result.plot()
    axes = plots.lanes(trace)                                   # a single panel: the Raft roles
    axes = plots.replicas(result, ax=ax, end=60)                # into your own axes, up to 60 s
    axes = plots.topology(trace, at=30, port=7946)              # reachability between hosts; it has no time axis
    figure = plots.logs(result, at=["0s", "crash", "end"])      # the Raft logs, on a slide
    figure = plots.tasks(result, "web")                         # one service's tasks, on a slide
    figure = plots.messages(result, "raft", start=5, end=20)    # a sequence diagram; it repeats the run

Each panel has its own file, which first prepares the data and then draws it. A panel function takes a `Result`, a
`Cluster` or a trace, optional axes as `ax` or `axes` (by default it creates a figure), and `start` and `end`, in
seconds or as durations. To add a panel, write its file and list it in `FIGURES`.

All figures follow these rules:

- Color is never the only signal. Heights, hatches, markers and text repeat it, for grayscale and color-blind readers.
- Texts never overlap. Each text is measured first, and is shortened or left out if it does not fit.
- Runs of any size fit. Excess rows are merged and counted, and dense data is thinned to the resolution (`steps`).
- The same run gives the same bytes: files have no dates, fixed IDs, and text as outlines.
- pyplot is not used, so nothing needs a window or changes the user's settings.
"""

from collections.abc import Callable
from typing import Any

from ..checks.heading import Heading
from .entries import entries
from .gossip import gossip
from .lanes import lanes
from .logs import logs
from .messages import messages
from .replicas import replicas
from .run_figure import run_figure, save_run_figure
from .stages import stages
from .style import Picture
from .tasks import tasks
from .tasks_by_node import tasks_by_node
from .topology import topology

#: All figures by name, starting with the combined figure of a run.
FIGURES: dict[str, Callable[..., Any]] = {
    "run": run_figure,
    "entries": entries,
    "gossip": gossip,
    "lanes": lanes,
    "logs": logs,
    "replicas": replicas,
    "stages": stages,
    "tasks-by-node": tasks_by_node,
    "topology": topology,
}

__all__ = [
    "FIGURES",
    "Heading",
    "Picture",
    "entries",
    "gossip",
    "lanes",
    "logs",
    "messages",
    "replicas",
    "run_figure",
    "save_run_figure",
    "stages",
    "tasks",
    "tasks_by_node",
    "topology",
]
