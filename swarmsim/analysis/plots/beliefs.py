"""Draws a row for each node that gossip had doubts about, with the other nodes stacked by what they believed."""

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection

from swarmsim.trace.events import FaultStarted, PeerSuspected, SuspicionListed
from ..history import History
from ..history.beliefs import Tally, read_beliefs
from . import style
from .entries import entry_windows, shade_faults
from .names import short_names
from .steps import Slab, downsample, to_polygons
from .style import GREEN, SMALL, VERMILLION, YELLOW, LegendKey
from .time_axis import draw_time_axis, plot_end

MAX_ROWS, ROW_HEIGHT = 6, 0.5
SUSPECTED = LegendKey("suspected", YELLOW, hatch="//////")
#: The look of each belief, from the bottom of the stack to the top.
KEYS = (LegendKey("dead", VERMILLION, hatch="xxxx"), SUSPECTED, LegendKey("alive", GREEN))


def belief_rows(history: History) -> dict[str, list[Tally]]:
    """Return the tallies of the targets of faults, and then of the accused and the new nodes, most accused first."""
    tallies = history.derived(read_beliefs)
    targets = {name for recorded in history.trace.of(FaultStarted) for name in recorded.event.nodes}
    worst = {peer: max((tally.dead, tally.suspected) for tally in tallies[peer]) for peer in tallies}
    ranked = sorted(tallies, key=lambda peer: (peer in targets, worst[peer]), reverse=True)
    shown = [peer for peer in ranked if peer in targets or any(worst[peer]) or not tallies[peer][0].alive]
    return {peer: tallies[peer] for peer in shown or ranked}


def beliefs_height(history: History) -> float:
    return ROW_HEIGHT * min(MAX_ROWS, max(2, len(belief_rows(history))))


def beliefs(history: History, axes: Axes, end: float, labels: bool = True) -> None:
    """Plot how many nodes believed that each node was alive or dead, over time."""
    until, all_rows, names = plot_end(history, end), belief_rows(history), short_names(history)
    rows = dict(list(all_rows.items())[:MAX_ROWS])
    draw_time_axis(axes, history, until, labels)
    shade_faults(axes, entry_windows(history, until))
    if not rows:
        style.draw_placeholder(axes, "no node was suspected")
        style.draw_header(axes, "Gossip")
        return
    peak = max(1, *(tally.alive + tally.suspected + tally.dead for tallies in rows.values() for tally in tallies))
    style.set_up_rows(axes, [names.get(peer, peer) for peer in rows], style.text_width(str(peak), SMALL) + 0.06)
    used = set()
    for i, tallies in enumerate(rows.values()):
        times = [min(tally.recorded.at, until) for tally in tallies]
        stacks = [(tally.dead, tally.suspected, tally.alive) for tally in tallies]
        spans = downsample(list(zip(times, [*times[1:], until], stacks, strict=True)), until)
        bottom, scale = i + 0.92, 0.76 / peak
        for k, key in enumerate(KEYS):
            slabs = (Slab(a, b, bottom - scale * sum(n[:k]), bottom - scale * sum(n[: k + 1])) for a, b, n in spans)
            if shapes := to_polygons(slabs):
                axes.add_collection(PolyCollection(shapes, zorder=1.2, **style.patch_props(key, 0.3)), autolim=False)
                used.add(key)
        for count in (0, peak):
            style.draw_scale_label(axes, bottom - scale * count, str(count), SMALL)
    shown = f" ({len(rows)} of {len(all_rows)} shown)" if len(all_rows) > len(rows) else ""
    keys = [key for key in reversed(KEYS) if key in used]
    has_hearsay = any(recorded.event.is_hearsay for recorded in history.trace.of(PeerSuspected))
    if not has_hearsay and not any(history.trace.of(SuspicionListed)):  # an old trace may lack the others
        keys = [key._replace(label="suspected after own probe") if key is SUSPECTED else key for key in keys]
    style.draw_header(axes, f"Gossip: how many nodes believed what{shown}", keys)
