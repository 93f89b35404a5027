"""Reads the objects of a drawn figure: its texts, its panels, and the marks in the rows of its expectations."""

import matplotlib as mpl
import matplotlib.style
import numpy as np
from matplotlib.axes import Axes
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from matplotlib.text import Text
from matplotlib.transforms import Bbox

from swarmsim.analysis.plots.style import STYLE

TIME_PANELS = ("Managers", "Servers", "Services", "Nodes", "Gossip")
TITLES = ("Faults and commands", "Expectations", "Checks", *TIME_PANELS, "Logs")


def texts(figure: Figure) -> list[tuple[str, Bbox]]:
    """Return all visible texts, with their bounding boxes in pixels."""
    with mpl.style.context(["default", STYLE]):
        figure.draw_without_rendering()
        renderer = FigureCanvasAgg(figure).get_renderer()
        hidden = {
            id(t) for axes in figure.axes if not axes.axison for t in (*axes.xaxis.findobj(), *axes.yaxis.findobj())
        }
        for axes in figure.axes:  # matplotlib keeps labels for ticks beyond the limits, and does not draw them
            hidden |= {id(t) for t in axes.get_xticklabels() if t.get_position()[0] > axes.get_xlim()[1] * 1.0001}
        shown = [t for t in figure.findobj(Text) if t.get_visible() and t.get_text().strip() and id(t) not in hidden]
        return [(t.get_text(), t.get_window_extent(renderer)) for t in shown]


def overlaps(boxes: list[tuple[str, Bbox]]) -> list[tuple[str, str]]:
    return [
        (a, b)
        for i, (a, p) in enumerate(boxes)
        for b, q in boxes[:i]
        if min(p.x1, q.x1) - max(p.x0, q.x0) > 1 and min(p.y1, q.y1) - max(p.y0, q.y0) > 1
    ]


def cut_off(boxes: list[tuple[str, Bbox]], figure: Figure) -> list[str]:
    width, height = figure.bbox.width, figure.bbox.height
    return [t for t, b in boxes if b.x0 < 0 or b.y0 < 0 or b.x1 > width or b.y1 > height]


def panels(figure: Figure) -> dict[str, Axes]:
    """Return the panels that share the time axis, and the logs, by the first words of their titles."""
    found = {}
    for axes in figure.axes:
        bold = [text.get_text().split(":")[0] for text in axes.texts if text.get_weight() == "bold"]
        if title := next((text for text in reversed(bold) if text in TITLES), None):
            found[title] = axes
    return found


def time_panels(figure: Figure) -> dict[str, Axes]:
    return {title: axes for title, axes in panels(figure).items() if title != "Logs"}


def words(axes: Axes) -> list[str]:
    return [text.get_text() for text in axes.texts]


def marks(figure: Figure, label: str, end: float) -> list[float]:
    """Return the times of the rows' markers or box edges with this label. They are read off the figure's time axis."""
    found = time_panels(figure)
    rows, lowest = found.get("Expectations") or found["Checks"], list(found.values())[-1]
    xs = [x for line in rows.lines if line.get_label() == label for x in line.get_xdata()]
    boxes = [path.vertices for each in rows.collections if each.get_label() == label for path in each.get_paths()]
    xs += [x for box in boxes for x in box[:2, 0]]
    cut = lowest.get_xlim()[1] if lowest is not rows else end
    left, right = lowest.get_position().width * figure.get_figwidth(), rows.get_xlim()[1]
    return [float(np.interp(x, [0, left, right + 1e-9], [0, cut, end])) for x in xs]
