"""Draws how the address of one task spreads from node to node."""

from matplotlib.axes import Axes
from matplotlib.ticker import MaxNLocator

from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.trace.events import EndpointLearned
from ..history import TraceSource, read
from . import style
from .stages import find_task
from .time_axis import Time, plot_period

HEIGHT = 2.0


@style.styled
def gossip(
    trace: TraceSource,
    axes: Axes | None = None,
    end: Time | None = None,
    task: str = "",
    *,
    ax: Axes | None = None,
    start: Time | None = None,
) -> Axes:
    """Plot how many nodes have learned the address of one task by gossip, over time.

    `task` is a service, a slot such as `web.2`, or a task's ID. Of several tasks, the newest is shown. The default is
    the task that was announced last. Only tasks with a published port or an overlay network are announced.
    """
    history, axes = read(trace), style.panel_axes(axes or ax, HEIGHT)
    learned: dict[str, dict[str, Micros]] = {}  # by task and node
    since, until = plot_period(history, start, end)
    for recorded in history.trace.of(EndpointLearned):
        if recorded.at <= until:
            learned.setdefault(recorded.event.task, {}).setdefault(recorded.event.node, recorded.at)
    learned = {id: times for id, times in learned.items() if min(times.values()) >= since}
    id = find_task(history, task) if task else next(reversed(learned), "")
    if task and not id:
        raise SwarmsimError(f"`task`: this run has no service or task `{task}`")
    if id not in learned:
        style.draw_header(axes, "Gossip")
        style.draw_placeholder(axes, "no address was announced")
        return axes
    times = list(learned[id].values())
    delays = [(at - times[0]) / 1e6 for at in times]
    axes.step(delays, range(1, len(times) + 1), where="post", color=style.BLUE, marker=".")
    axes.set(xlabel="seconds since the first node knew", ylabel="nodes that know", ylim=(0, 1.1 * len(times)))
    axes.yaxis.set_major_locator(MaxNLocator("auto", integer=True))
    name = style.truncate(history.tasks.by_id[id].last.name, style.width_of(axes) / 2)
    style.draw_header(axes, f"Gossip about {name}")
    return axes
