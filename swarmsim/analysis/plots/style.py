"""Defines the colors, font and layout that all figures use, and fits text into the available space.

The color-blind-safe palette is Okabe and Ito's (Wong, Nature Methods 8:441, 2011). Color is never the only signal: a
height, hatch, word or marker repeats it. The font is matplotlib's bundled DejaVu Sans, and text in an SVG is stored as
outlines, so a figure is byte-for-byte the same on every computer.
"""

import io
from collections.abc import Callable, Sequence
from functools import cache, wraps
from itertools import accumulate, takewhile
from pathlib import Path
from typing import Any, NamedTuple

from matplotlib import style
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.font_manager import FontProperties, findfont, get_font
from matplotlib.lines import Line2D
from matplotlib.patches import Rectangle
from matplotlib.text import Text
from matplotlib.textpath import text_to_path

from swarmsim.blocks import one_line
from swarmsim.text import printable

Props = dict[str, Any]  # keyword arguments for a matplotlib artist, or rcParams

ORANGE, SKY, GREEN, YELLOW = "#E69F00", "#56B4E9", "#009E73", "#F0E442"
BLUE, VERMILLION, PURPLE, BLACK = "#0072B2", "#D55E00", "#CC79A7", "#000000"
#: Grays: `INK` for text, `SOFT` for axes and secondary text, `PALE` for grid lines, `OFF` for a host that is off.
INK, SOFT, PALE, OFF = "#222222", "#595959", "#E6E6E6", "#C4C4C4"

FONT = "DejaVu Sans"
SMALL, NORMAL, LARGE = 7.0, 8.5, 12.0  # font sizes in points
MEASURING_SIZE = 100.0  # text is measured at this size, and the result is scaled

#: The width and margins of a figure, in inches. All panels have the same margins, so their time axes line up.
WIDTH, LEFT, RIGHT = 8.0, 1.0, 0.2
AXIS_WIDTH = WIDTH - LEFT - RIGHT
#: The figure fills half of a screen that is 1,920 dots wide. Its smallest font is then 11 dots high.
DPI = 120

STYLE: Props = {
    "font.family": [FONT],
    "font.size": NORMAL,
    "text.color": INK,
    "text.hinting": "none",  # keeps text widths the same in every file format
    "text.parse_math": False,  # a scenario's question may contain a $
    "axes.edgecolor": SOFT,
    "axes.labelcolor": INK,
    "axes.linewidth": 0.6,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "xtick.color": SOFT,
    "xtick.labelcolor": INK,
    "xtick.labelsize": NORMAL,
    "ytick.labelsize": NORMAL,
    "ytick.labelcolor": INK,
    "hatch.linewidth": 0.6,
    "figure.facecolor": "white",
    "savefig.facecolor": "white",
    "svg.fonttype": "path",
    "svg.hashsalt": "swarmsim",
    "path.simplify": False,
}


def styled[**P, R](draw: Callable[P, R]) -> Callable[P, R]:
    """Decorate a function so that it draws in swarmsim's style, without using or changing the user's settings."""

    @wraps(draw)
    def wrapper(*args: P.args, **kwargs: P.kwargs) -> R:
        with style.context(["default", STYLE]):
            return draw(*args, **kwargs)

    return wrapper


class Picture(Figure):
    """A figure that displays in a notebook and always saves to the same bytes. It needs no window and no pyplot."""

    alt_text = ""  # a description of the figure, for readers who cannot see it

    @styled
    def savefig(self, fname: Any, *, transparent: bool | None = None, **settings: Any) -> None:
        """Save the figure as matplotlib does, in swarmsim's style and without metadata that varies between runs."""
        kind = settings.pop("format", None) or Path(str(fname)).suffix.lstrip(".").lower() or "svg"
        settings.setdefault("metadata", _metadata(kind, printable(self.alt_text)))
        for text in self.findobj(Text):  # an SVG file repeats each text in a comment
            text.set_text("\n".join(map(drawable, text.get_text().split("\n"))))
        super().savefig(fname, format=kind, transparent=transparent, **settings)

    def _repr_png_(self) -> bytes:
        out = io.BytesIO()
        self.savefig(out, format="png")
        return out.getvalue()

    def __repr__(self) -> str:
        return f"<{self.alt_text or 'a figure'}>"


class Panel(Axes):
    """The axes of a panel that has a figure of its own, which a notebook displays."""

    def _repr_png_(self) -> bytes:
        figure = figure_of(self)
        assert isinstance(figure, Picture), "a panel outside a picture"
        return figure._repr_png_()


def _metadata(kind: str, title: str) -> dict[str, Any]:
    """Return the file metadata for a format, without the dates and versions that would vary between runs."""
    if kind == "svg":
        return {"Date": None, "Creator": "swarmsim", "Title": title}
    if kind == "png":
        return {"Software": "swarmsim", "Title": title}
    if kind == "pdf":
        return {"CreationDate": None, "Creator": "swarmsim", "Producer": None, "Title": title}
    return {}


def panel_axes(axes: Axes | None, height: float) -> Axes:
    """Return `axes`, or if it is None, the axes of a new figure with a panel that is `height` inches high."""
    if axes is not None:
        axes.spines[["top", "right"]].set_visible(False)  # a user's axes were created without `STYLE`
        return axes
    above, below = 0.5, 0.45
    total = above + height + below
    figure = Picture(figsize=(WIDTH, total), dpi=DPI)
    box = (LEFT / WIDTH, below / total, 1 - (LEFT + RIGHT) / WIDTH, height / total)
    return figure.add_axes(box, axes_class=Panel)


# ---- fitting text -----------------------------------------------------------------------------------------


def drawable(text: str) -> str:
    """Return a text on one line, with an escape such as `\\u65e5` for each character that the font lacks."""
    known = _font_characters()
    return "".join(letter if ord(letter) in known else ascii(letter)[1:-1] for letter in one_line(text))


@cache
def _font_characters() -> set[int]:
    normal, bold = (get_font(findfont(FontProperties(family=FONT, weight=weight))) for weight in ("normal", "bold"))
    return normal.get_charmap().keys() & bold.get_charmap().keys()


def text_width(text: str, size: float = NORMAL, weight: str = "normal") -> float:
    """Estimate a text's width in inches. For speed, this ignores kerning, which makes some texts a little narrower."""
    return sum(_char_width(letter, weight) for letter in text) * size / 72


@cache
def _char_width(letter: str, weight: str) -> float:
    """Return a character's width as a multiple of the font size. It is measured between two `|` to avoid kerning."""
    return (_measure(f"|{drawable(letter)}|", weight) - _measure("||", weight)) / MEASURING_SIZE


def _measure(text: str, weight: str) -> float:
    font = FontProperties(family=FONT, size=MEASURING_SIZE, weight=weight)
    width, _, _ = text_to_path.get_text_width_height_descent(text, font, ismath=False)
    return float(width)


def _fitting(text: str, max_width: float, size: float, weight: str = "normal") -> int:
    """Return how many characters from the start of a text fit. The others are not measured."""
    widths = accumulate(text_width(letter, size, weight) for letter in text)
    return len(list(takewhile(lambda width: width <= max_width + 1e-9, widths)))


def truncate(text: str, max_width: float, size: float = NORMAL, weight: str = "normal") -> str:
    """Shorten a text to `max_width` inches, replacing its end with an ellipsis."""
    text = drawable(text)
    if _fitting(text, max_width, size, weight) == len(text):
        return text
    return text[: _fitting(text, max_width - text_width("…", size, weight), size, weight)].rstrip() + "…"


def truncate_start(text: str, max_width: float, size: float = NORMAL) -> str:
    """Shorten a text to `max_width` inches, keeping its end, because long names often differ only there."""
    text = drawable(text)
    if len(text) <= max(1, _fitting(text, max_width, size)):
        return text
    return "…" + text[-max(1, _fitting(text[::-1], max_width - text_width("…", size), size)) :]


def wrap_name(text: str, max_width: float, max_lines: int, size: float = NORMAL) -> str:
    """Wrap a long name into at most `max_lines` lines, breaking after a hyphen or similar character if possible."""
    out: list[str] = []
    text = drawable(text)
    while text and len(out) < max_lines - 1:
        out.append(_first_line(text, max_width, "-_. ", size))
        text = text.removeprefix(out[-1])
    return "\n".join([*out, truncate_start(text, max_width, size)] if text else out)


def wrap_text(text: str, max_width: float, max_lines: float, size: float = NORMAL, weight: str = "normal") -> list[str]:
    """Wrap a text into at most `max_lines` lines, which may be `inf`. If it does not fit, it ends in an ellipsis."""
    out: list[str] = []
    text = drawable(" ".join(text.split()))
    while text and len(out) < max_lines - 1:
        out.append(_first_line(text, max_width, " ", size, weight).rstrip())
        text = text.removeprefix(out[-1]).lstrip()
    return [*out, truncate(text, max_width, size, weight)] if text else out


def _first_line(text: str, max_width: float, separators: str, size: float, weight: str = "normal") -> str:
    """Return the longest start of a text that fits. If possible, it ends after one of the `separators`."""
    length = _fitting(text, max_width, size, weight)
    breaks = [i + 1 for i, letter in enumerate(text[:length]) if letter in separators]
    return text[: breaks[-1] if breaks and length < len(text) else max(length, 1)]


def width_of(axes: Axes) -> float:
    """Return the width of the axes in inches."""
    return float(axes.get_position().width * figure_of(axes).get_figwidth())


def row_height(axes: Axes) -> float:
    """Return the height of one row of the panel in inches."""
    low, high = sorted(axes.get_ylim())
    return float(axes.get_position().height * figure_of(axes).get_figheight() / (high - low))


def figure_of(axes: Axes) -> Figure:
    figure = axes.get_figure(root=True)
    assert figure is not None, "axes without a figure"
    return figure


# ---- headers, rows and legends ----------------------------------------------------------------------------


class LegendKey(NamedTuple):
    """One entry of a panel's legend. It is drawn as a patch, unless it has a `line` style or a `marker`."""

    label: str
    color: str
    edge: str = INK
    hatch: str = ""
    line: Any = ""
    marker: str = ""
    height: float = 1.0


def draw_header(axes: Axes, title: str, keys: Sequence[LegendKey] = ()) -> None:
    """Draw the panel's title, with the legend to its right. Entries that do not fit go into further lines above."""
    # `inch_x` and `inch_y` are one inch in axes coordinates.
    inch_x = 1 / width_of(axes)
    inch_y = 1 / (axes.get_position().height * figure_of(axes).get_figheight())
    y = 1 + 0.13 * inch_y
    placement: Props = {"transform": axes.transAxes, "clip_on": False}
    axes.text(0, y, title, weight="bold", va="center", **placement)
    x, left = 1.0, text_width(title, NORMAL, "bold") * inch_x + 0.15 * inch_x
    for key in reversed(keys):
        x -= text_width(key.label, SMALL + 0.5) * inch_x
        if x - 0.3 * inch_x < left:
            left = 0  # only the first line has the title
            x, y = 1 - text_width(key.label, SMALL + 0.5) * inch_x, y + 0.145 * inch_y
        axes.text(x, y, key.label, size=SMALL + 0.5, va="center", **placement)
        x -= 0.3 * inch_x
        axes.add_artist(_legend_swatch(key, x, y, inch_x, inch_y, axes))
        x -= 0.14 * inch_x


def marker_props(key: LegendKey) -> Props:
    """Return the properties of a marker. Its dark edge keeps it visible on any background and in grayscale."""
    edge = {"markeredgecolor": INK, "markeredgewidth": 0.6}
    return {"marker": key.marker, "markersize": 5.0, "markerfacecolor": key.color, **edge}


def patch_props(key: LegendKey, edge_width: float) -> Props:
    return {"facecolor": key.color, "edgecolor": key.edge, "hatch": key.hatch or None, "linewidth": edge_width}


def _legend_swatch(key: LegendKey, x: float, y: float, inch_x: float, inch_y: float, axes: Axes) -> Artist:
    placement: Props = {"transform": axes.transAxes, "clip_on": False}
    if key.marker:
        return Line2D([x + 0.17 * inch_x], [y], linestyle="", **marker_props(key), **placement)
    if key.line:
        return Line2D([x, x + 0.25 * inch_x], [y, y], color=key.color, linestyle=key.line, linewidth=1.3, **placement)
    height = 0.11 * inch_y * key.height
    return Rectangle((x, y - height / 2), 0.25 * inch_x, height, **patch_props(key, 0.5), **placement)


def set_up_rows(axes: Axes, names: Sequence[str], scale_width: float = 0.0) -> None:
    """Set up one labeled row for each name, from the top down: row `i` reaches from y = i to y = i + 1.

    `scale_width` inches are left free between the labels and the axes.
    """
    axes.set_ylim(max(len(names), 1), 0)
    size = min(NORMAL, row_height(axes) * 72 * 0.8)
    max_lines = 1 if row_height(axes) < 0.5 else 3
    shown = [wrap_name(name, LEFT - 0.2 - scale_width, max_lines, size) for name in names]
    axes.set_yticks([i + 0.5 for i in range(len(names))], shown, size=size)
    axes.tick_params(axis="y", length=0, pad=4 + scale_width * 72)
    axes.spines["left"].set_visible(False)


def draw_scale_label(axes: Axes, y: float, text: str, size: float) -> None:
    """Write a number of a row's own scale just left of the axes."""
    axes.text(-0.006, y, text, transform=axes.get_yaxis_transform(), size=size, color=SOFT, ha="right", va="center")


def draw_row_lines(axes: Axes, count: int) -> None:
    """Draw thin lines between the rows."""
    for i in range(1, count):
        axes.axhline(i, color=PALE, linewidth=0.6, zorder=0.6)


def draw_placeholder(axes: Axes, text: str) -> None:
    """Show a message in the middle of a panel that has no data."""
    axes.set_ylim(1, 0)
    axes.set_yticks([])
    axes.spines["left"].set_visible(False)
    axes.text(0.5, 0.5, text, transform=axes.transAxes, ha="center", va="center", color=SOFT, style="italic")
