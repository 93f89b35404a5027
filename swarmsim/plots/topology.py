"""The reachability graph as a picture: hosts on a circle, and a line for each link that works.

A plain line works in both directions, an arrow only in its own. Managers are squares and all other hosts circles.
In a large cluster, hosts that the partitions treat alike share one symbol.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from math import cos, pi, sin
from typing import NamedTuple

from matplotlib.axes import Axes
from matplotlib.patches import Circle, FancyArrowPatch, Rectangle

from ..api.values import Micros
from ..history import History, read
from ..history.reachability import CONTROL, PORTS, Split, checked_port
from ..trace.recorder import Trace
from .names import short_names
from .style import BLUE, INK, OFF, ORANGE, SMALL, SOFT, Key, Look, fitted, fitted_end, head, panel, styled, width_of
from .time_axis import said

#: In inches: the height of the panel, the radius of the circle of hosts, and half the width of a symbol.
HEIGHT, RADIUS, SYMBOL = 2.05, 0.55, 0.075
MAX_GRAPHS, MAX_SYMBOLS = 3, 12

QUORUM = Key("quorum", BLUE)
CONNECTED = Key("connected", "white")
CUT_OFF = Key("cut off", ORANGE, hatch="/////")
NO_QUORUM = Key("no quorum", "white", hatch="xxxxx")
DOWN = Key("off", OFF, OFF)
LINK = Key("working link", SOFT, line="-")


class Snapshot(NamedTuple):
    at: Micros
    port: str


class Symbol(NamedTuple):
    hosts: Sequence[str]
    key: Key
    manager: bool


def snapshots(history: History, until: Micros) -> list[Snapshot]:
    """The times at which the active partitions change, once for each port that they affect."""
    reachability = history.reachability
    times = [at for at in reachability.blocks.times if at <= until]
    return [Snapshot(at, split.port) for at in times for split in reachability.splits(at)]


@styled
def topology(
    trace: Trace | History,
    axes: Axes | None = None,
    end: float | None = None,
    *,
    at: float | None = None,
    port: int | str | None = None,
) -> Axes:
    """Which hosts can reach each other during each partition.

    `at` (in seconds) and `port` select one time and one port. Without a partition the graph is that of the end.
    """
    history = read(trace)
    until = history.end if end is None else round(end * 1e6)
    chosen = None if port is None else checked_port(port)
    if at is None:
        found = list(dict.fromkeys(Snapshot(one.at, chosen or one.port) for one in snapshots(history, until)))
    else:
        until = round(at * 1e6)
        found = [] if chosen else [Snapshot(until, split.port) for split in history.reachability.splits(until)]
    found = found or [Snapshot(until, chosen or CONTROL)]
    shown = found[:MAX_GRAPHS]
    axes = panel(axes, HEIGHT)
    width = width_of(axes)
    axes.set(xlim=(0, width), ylim=(HEIGHT, 0))
    axes.set_axis_off()
    room = width / len(shown)
    used = [key for i, one in enumerate(shown) for key in _graph(axes, history, one, (i + 0.5) * room, room)]
    more = f" (first {len(shown)} of {len(found)})" if len(found) > len(shown) else ""
    keys = [key for key in (QUORUM, NO_QUORUM, CONNECTED, CUT_OFF, DOWN) if key in used]
    head(axes, f"Reachability{more}", [*keys, LINK])
    return axes


def _graph(axes: Axes, history: History, snapshot: Snapshot, middle: float, room: float) -> list[Key]:
    """Draw one graph, and return the keys that it uses."""
    at, port = snapshot
    symbols = _symbols(history, history.reachability.split(at, port), at)
    hidden = sum(len(symbol.hosts) for symbol in symbols[MAX_SYMBOLS:])
    symbols = symbols[:MAX_SYMBOLS]
    angles = {one.hosts[0]: 2 * pi * (i + 0.5) / len(symbols) for i, one in enumerate(symbols)}
    centre = 0.26 + RADIUS + 0.1
    places = {name: (middle - RADIUS * sin(angle), centre - RADIUS * cos(angle)) for name, angle in angles.items()}
    graph = history.reachability.graph(at, port, places)
    for a, b in graph.edges:
        if not graph.has_edge(b, a):
            look: Look = {"mutation_scale": 8, "shrinkA": 7, "shrinkB": 7, "color": INK, "linewidth": 0.8}
            axes.add_patch(FancyArrowPatch(places[a], places[b], arrowstyle="-|>", **look))
        elif a < b:
            axes.plot(*zip(places[a], places[b], strict=True), color=SOFT, linewidth=0.7, zorder=1)
    short = short_names(history)
    for symbol in symbols:
        name = symbol.hosts[0]
        _symbol(axes, symbol, places[name], angles[name], _label(symbol, short, room / 2 - RADIUS - 0.2))
    used_by = "Raft" if history.only_raft and port == CONTROL else PORTS[port]
    caption = f"at {said(at)}, {'ESP' if port == 'esp' else f'port {port}'}: {used_by}"
    axes.text(middle, HEIGHT - 0.2, fitted(caption, room - 0.1, SMALL + 0.5), size=SMALL + 0.5, ha="center")
    if hidden:
        axes.text(middle, HEIGHT - 0.06, f"{hidden} more hosts are not shown", size=SMALL, ha="center", color=SOFT)
    return [symbol.key for symbol in symbols]


def _symbols(history: History, split: Split, at: Micros) -> list[Symbol]:
    """In the order of the circle: hosts on the same side of a partition are neighbours."""
    reachability = history.reachability
    members = reachability.membership.at(at).members
    cut_off = set(split.cut_off)

    def key(name: str) -> Key:
        if not reachability.is_up(name, at, split.port):
            return DOWN
        if name in cut_off:
            return CUT_OFF
        if split.port == CONTROL and name in members and (name in split.quorum or not split.quorum):
            return QUORUM if split.quorum else NO_QUORUM
        return CONNECTED

    alike: dict[tuple[int, Key, bool], list[str]] = {}
    for i, group in enumerate(reachability.groups(reachability.hosts(at), at)):
        for name in group:
            alike.setdefault((i, key(name), name in members), []).append(name)
    grouped = [Symbol(names, look, manager) for (_, look, manager), names in alike.items()]
    everyone = [one._replace(hosts=[name]) for one in grouped for name in one.hosts]
    managers = [
        one._replace(hosts=hosts)
        for one in grouped
        for hosts in ([[name] for name in one.hosts] if one.manager else [one.hosts])
    ]
    return next((symbols for symbols in (everyone, managers) if len(symbols) <= MAX_SYMBOLS), grouped)


def _label(symbol: Symbol, short: Mapping[str, str], room: float) -> str:
    more = f"\n+ {len(symbol.hosts) - 1}" if len(symbol.hosts) > 1 else ""
    return fitted_end(short[symbol.hosts[0]], room, SMALL + 0.5) + more


def _symbol(axes: Axes, symbol: Symbol, place: tuple[float, float], angle: float, label: str) -> None:
    (x, y), key = place, symbol.key
    look: Look = {"facecolor": key.colour, "edgecolor": key.edge, "hatch": key.hatch or None, "linewidth": 0.6}
    square = Rectangle((x - SYMBOL, y - SYMBOL), 2 * SYMBOL, 2 * SYMBOL, zorder=2, **look)
    axes.add_patch(square if symbol.manager else Circle(place, SYMBOL, zorder=2, **look))
    right, down = -sin(angle), -cos(angle)
    align = "center" if abs(right) < 0.1 else "left" if right > 0 else "right"
    axes.text(
        x + 0.14 * right, y + (0.23 if "\n" in label else 0.17) * down, label, size=SMALL + 0.5, ha=align, va="center"
    )
