"""Draws the reachability graph: hosts on a circle, with a line for each link that works.

A plain line works in both directions, and an arrow in one direction only. Managers are squares, and all other hosts are
circles. In a large cluster, hosts that the partitions affect in the same way are drawn as one symbol.
"""

from collections.abc import Mapping, Sequence
from math import cos, pi, sin
from typing import NamedTuple

from matplotlib.axes import Axes
from matplotlib.patches import Circle, FancyArrowPatch, Rectangle

from swarmsim.api.values import Micros
from swarmsim.text import format_seconds
from swarmsim.trace.partitions import CONTROL
from ..history import History, TraceSource, read
from ..history.reachability import PORTS, Split, checked_port
from . import style
from .names import short_names
from .style import INK, OFF, SMALL, SOFT, VERMILLION, LegendKey, Props
from .time_axis import Time, plot_period, read_time

#: In inches: the height of the panel, the radius of the circle of hosts, and half the width of a symbol.
HEIGHT, RADIUS, SYMBOL_RADIUS = 2.05, 0.55, 0.075
MIN_GRAPH_WIDTH = 2.2  # in inches, so the figure of a run has room for three graphs
MAX_SYMBOLS = 12

# None of these looks like a Raft role, which the same figure shows.
QUORUM = LegendKey("quorum", SOFT)
CONNECTED = LegendKey("connected", "white")
CUT_OFF = LegendKey("cut off", VERMILLION, hatch="-----")
NO_PATH_TO_QUORUM = CUT_OFF._replace(label="cannot reach the quorum")
NO_QUORUM = LegendKey("no quorum", "white", hatch="xxxxx")
DOWN = LegendKey("off", OFF, OFF)
LINK = LegendKey("working link", SOFT, line="-")


class GraphChoice(NamedTuple):
    """The time and the port for which one graph is drawn."""

    at: Micros
    port: str


class Symbol(NamedTuple):
    hosts: Sequence[str]
    key: LegendKey
    manager: bool


def graph_choices(history: History, until: Micros) -> list[GraphChoice]:
    """Return each time at which the active partitions change, once for each port that they affect."""
    reachability = history.reachability
    times = [at for at in reachability.blocks.times if at <= until]
    return [GraphChoice(at, split.port) for at in times for split in reachability.splits(at)]


@style.styled
def topology(
    trace: TraceSource,
    axes: Axes | None = None,
    end: Time | None = None,
    *,
    ax: Axes | None = None,
    start: Time | None = None,
    at: Time | None = None,
    port: int | str | None = None,
) -> Axes:
    """Plot which hosts can reach each other during each partition.

    `at` and `port` select one time and one port. If there is no partition, the graph shows the end of the
    run.
    """
    history = read(trace)
    until = history.end if end is None else read_time(end, "end")
    since = plot_period(history, start, end).since
    chosen_port = None if port is None else checked_port(port)
    if at is None:
        graphs = [choice for choice in graph_choices(history, until) if choice.at >= since]
        graphs[:0] = [GraphChoice(since, split.port) for split in history.reachability.splits(since)] if since else []
        choices = list(dict.fromkeys(GraphChoice(c.at, chosen_port or c.port) for c in graphs))
    else:
        until = read_time(at, "at")
        splits = [] if chosen_port else history.reachability.splits(until)
        choices = [GraphChoice(until, split.port) for split in splits]
    choices = choices or [GraphChoice(until, chosen_port or CONTROL)]
    axes = style.panel_axes(axes or ax, HEIGHT)
    width = style.width_of(axes)
    shown = choices[: max(1, int(width / MIN_GRAPH_WIDTH))]
    axes.set(xlim=(0, width), ylim=(HEIGHT, 0), aspect="equal", anchor="N")
    axes.set_axis_off()
    graph_width = width / len(shown)
    used: list[LegendKey] = []
    for i, choice in enumerate(shown):
        used += _draw_graph(axes, history, choice, (i + 0.5) * graph_width, graph_width)
    suffix = f" (first {len(shown)} of {len(choices)})" if len(choices) > len(shown) else ""
    keys = [key for key in (QUORUM, NO_QUORUM, CONNECTED, NO_PATH_TO_QUORUM, CUT_OFF, DOWN) if key in used]
    style.draw_header(axes, f"Reachability{suffix}", [*keys, LINK])
    return axes


def _draw_graph(axes: Axes, history: History, choice: GraphChoice, middle: float, width: float) -> list[LegendKey]:
    """Draw one graph, and return the keys that it uses."""
    at, port = choice
    symbols = _make_symbols(history, history.reachability.split(at, port), at)
    hidden = sum(len(symbol.hosts) for symbol in symbols[MAX_SYMBOLS:])
    symbols = symbols[:MAX_SYMBOLS]
    angles = {symbol.hosts[0]: 2 * pi * (i + 0.5) / len(symbols) for i, symbol in enumerate(symbols)}
    center = 0.26 + RADIUS + 0.1
    places = {name: (middle - RADIUS * sin(angle), center - RADIUS * cos(angle)) for name, angle in angles.items()}
    graph = history.reachability.graph(at, port, places)
    for a, b in graph.edges:
        if not graph.has_edge(b, a):
            props: Props = {"mutation_scale": 8, "shrinkA": 7, "shrinkB": 7, "color": INK, "linewidth": 0.8}
            axes.add_patch(FancyArrowPatch(places[a], places[b], arrowstyle="-|>", **props))
        elif a < b:
            axes.plot(*zip(places[a], places[b], strict=True), color=SOFT, linewidth=0.7, zorder=1)
    names = short_names(history)
    for symbol in symbols:
        name = symbol.hosts[0]
        _draw_symbol(axes, symbol, places[name], angles[name], _label(symbol, names, width / 2 - RADIUS - 0.2))
    caption = f"at {format_seconds(at)}"
    if not history.is_raft_only:
        caption += f", {'ESP' if port == 'esp' else f'port {port}'}: {PORTS[port]}"
    axes.text(middle, HEIGHT - 0.2, style.truncate(caption, width - 0.1, SMALL + 0.5), size=SMALL + 0.5, ha="center")
    if hidden:
        axes.text(middle, HEIGHT - 0.06, f"{hidden} more hosts are not shown", size=SMALL, ha="center", color=SOFT)
    return [symbol.key for symbol in symbols]


def _make_symbols(history: History, split: Split, at: Micros) -> list[Symbol]:
    """Return the symbols in their order on the circle, in which hosts on the same side of a partition are adjacent."""
    reachability = history.reachability
    members = reachability.membership.at(at).members
    cut_off = set(split.cut_off)

    def key(name: str) -> LegendKey:
        if not reachability.is_up(name, at, split.port):
            return DOWN
        if name in cut_off:
            return NO_PATH_TO_QUORUM if split.port == CONTROL and members else CUT_OFF
        if split.port == CONTROL and name in members:
            if not split.quorum:
                return NO_QUORUM
            if name in split.quorum:
                return QUORUM
        return CONNECTED

    similar: dict[tuple[int, LegendKey, bool], list[str]] = {}
    for i, group in enumerate(reachability.partitions.at(at).sides(reachability.nodes.hosts(at))):
        for name in group:
            similar.setdefault((i, key(name), name in members), []).append(name)
    grouped = [Symbol(names, legend_key, manager) for (_, legend_key, manager), names in similar.items()]
    all_separate = [symbol._replace(hosts=[name]) for symbol in grouped for name in symbol.hosts]
    managers_separate = []
    for symbol in grouped:
        managers_separate += [symbol._replace(hosts=[name]) for name in symbol.hosts] if symbol.manager else [symbol]
    return next((symbols for symbols in (all_separate, managers_separate) if len(symbols) <= MAX_SYMBOLS), grouped)


def _label(symbol: Symbol, names: Mapping[str, str], max_width: float) -> str:
    suffix = f"\n+ {len(symbol.hosts) - 1}" if len(symbol.hosts) > 1 else ""
    return style.truncate_start(names[symbol.hosts[0]], max_width, SMALL + 0.5) + suffix


def _draw_symbol(axes: Axes, symbol: Symbol, place: tuple[float, float], angle: float, label: str) -> None:
    (x, y), key = place, symbol.key
    props = style.patch_props(key, 0.6)
    square = Rectangle((x - SYMBOL_RADIUS, y - SYMBOL_RADIUS), 2 * SYMBOL_RADIUS, 2 * SYMBOL_RADIUS, zorder=2, **props)
    axes.add_patch(square if symbol.manager else Circle(place, SYMBOL_RADIUS, zorder=2, **props))
    right, down = -sin(angle), -cos(angle)
    side = "left" if right > 0 else "right"
    align = "center" if abs(right) < 0.1 else side
    distance = 0.23 if "\n" in label else 0.17
    axes.text(x + 0.14 * right, y + distance * down, label, size=SMALL + 0.5, ha=align, va="center")
