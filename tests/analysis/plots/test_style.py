"""The figures' shared parts: text fitting, time axes, downsampling, and distinguishable colors."""

from itertools import combinations, pairwise

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from matplotlib.font_manager import FontProperties
from matplotlib.textpath import text_to_path

from swarmsim.analysis.history import History, StepFunction
from swarmsim.analysis.plots import style
from swarmsim.analysis.plots.lanes import SHAPES
from swarmsim.analysis.plots.names import list_nodes, short_names
from swarmsim.analysis.plots.steps import RESOLUTION, Slab, downsample, thin_out, to_polygons
from swarmsim.analysis.plots.tasks_by_node import KEYS
from swarmsim.analysis.plots.time_axis import MAX_TICKS, axis_unit, plot_end, tick_interval, tick_label
from swarmsim.text import format_rough
from swarmsim.trace.events import SwarmReady
from swarmsim.trace.recorder import Trace
from .story import Story, us


@settings(deadline=None)
@given(st.text(max_size=60), st.floats(0.2, 3))
@pytest.mark.slow
def test_truncated_text_fits_its_width(text: str, room: float) -> None:
    assert style.text_width(style.truncate(text, room)) <= max(room, style.text_width("…"))


@pytest.mark.parametrize("weight", ["normal", "bold"])
@pytest.mark.parametrize(
    "text", ["The swarm does not have a leader", "few managers: 5 of 7 (fi, ff)", "`web.1` → w3 · ×"]
)
def test_estimated_text_width_matches_matplotlib(text: str, weight: str) -> None:
    """The reference lays out the whole text. Kerning makes it slightly narrower, never wider."""
    font = FontProperties(family=style.FONT, size=style.NORMAL, weight=weight)
    width, _, _ = text_to_path.get_text_width_height_descent(text, font, ismath=False)

    assert 0.97 < width / 72 / style.text_width(text, style.NORMAL, weight) < 1.005


@settings(deadline=None)
@given(st.text("abc-_. ", max_size=60), st.floats(0.3, 3), st.integers(1, 4))
def test_wrapped_name_keeps_its_end_and_respects_the_line_limit(name: str, room: float, most: int) -> None:
    lines = style.wrap_name(name, room, most).split("\n")

    assert len(lines) <= most
    assert all(style.text_width(line) <= room for line in lines)
    assert not name or lines[-1][-1] == name[-1]


def test_a_long_question_is_wrapped_and_cut() -> None:
    lines = style.wrap_text("word " * 60, 3.0, 2)

    assert len(lines) == 2
    assert lines[1].endswith("…")


@settings(deadline=None)
@given(st.integers(1, 10**15))
def test_a_time_axis_has_no_more_ticks_than_fit(end: int) -> None:
    seconds = end / 1e6
    step = tick_interval(seconds)
    count = int(seconds / step + 1e-9)
    assert count <= MAX_TICKS
    labels = [tick_label(i * step, step, seconds) for i in range(count + 1)]
    assert len(set(labels)) == len(labels)


@pytest.mark.parametrize(
    ("seconds", "unit", "second_label"),
    [
        (0.08, "seconds", "0.01"),
        (10, "seconds", "1"),
        (60, "seconds", "5"),
        (600, "seconds", "60"),
        (1_800, "minutes", "5"),
        (10_800, "hours : minutes", "0:15"),
        (86_400, "hours : minutes", "2:00"),
        (40 * 86_400, "days", "5"),
    ],
)
def test_time_axis_unit_depends_on_the_length_of_the_run(seconds: float, unit: str, second_label: str) -> None:
    step = tick_interval(seconds)

    assert axis_unit(seconds) == unit
    assert tick_label(step, step, seconds) == second_label


@pytest.mark.parametrize(
    ("seconds", "text"),
    [
        (0.045, "45 ms"),
        (0.3, "0.3 s"),
        (16.44, "16.4 s"),
        (725, "12 min 5 s"),
        (7_380, "2 h 3 min"),
        (3_459_600, "40 d 1 h"),
    ],
)
def test_duration_is_formatted_in_readable_units(seconds: float, text: str) -> None:
    assert format_rough(us(seconds)) == text


def test_a_picture_ends_with_the_run_or_the_last_event_and_never_at_zero() -> None:
    story = Story()
    story.crash(12, "w1")
    assert plot_end(History(story.trace)) == us(12)
    assert plot_end(History(story.end(60))) == us(60)
    assert plot_end(History(story.trace), 30) == us(30)
    assert plot_end(History(Trace())) == us(1)


@settings(deadline=None)
@given(st.lists(st.tuples(st.integers(0, 10**9), st.integers(0, 3)), max_size=200))
def test_downsampled_steps_keep_the_last_value_and_change_at_most_once_per_dot(changes: list[tuple[int, int]]) -> None:
    end = 10**9
    steps = StepFunction(0)
    for at, value in sorted(changes):
        steps.put(at, value)
    fine = list(steps.spans(0, end + 1))

    rough = downsample(fine, end)

    assert rough[-1][1:] == fine[-1][1:]
    assert all(a[1] == b[0] for a, b in pairwise(rough))
    dots = [start // (end // RESOLUTION) for start, _, _ in rough[1:]]
    assert len(set(dots)) == len(dots)


def test_marks_are_thinned_to_one_per_position() -> None:
    assert thin_out([0, 1, 2, 500, 501, 999], 1000, 10) == [0, 500, 999]


def test_adjacent_slabs_are_joined_and_gaps_separate_them() -> None:
    shapes = to_polygons(
        [Slab(0, us(1), 0, 1), Slab(us(1), us(2), 0, 2), Slab(us(2), us(3), 0, 0), Slab(us(3), us(4), 0, 1)]
    )

    assert [shape[0][0] for shape in shapes] == [0, 3]
    assert shapes[0] == [(0, 1), (1, 1), (1, 2), (2, 2), (2, 0), (1, 0), (1, 0), (0, 0)]


def test_names_lose_their_domain_only_if_they_stay_unique() -> None:
    distinct, ambiguous, short = Trace(), Trace(), Trace()
    distinct.record(SwarmReady("", ("alpha.example.org", "beta.example.org"), ()), 0, 0)
    ambiguous.record(SwarmReady("", ("node.east.example.org", "node.west.example.org"), ()), 0, 0)
    short.record(SwarmReady("", ("m.1", "m.2"), ()), 0, 0)

    assert list(short_names(History(distinct)).values()) == ["alpha", "beta"]
    assert list(short_names(History(ambiguous)).values()) == ["node.east.example.org", "node.west.example.org"]
    assert list(short_names(History(short)).values()) == ["m.1", "m.2"]
    assert list_nodes(["alpha.example.org"], short_names(History(distinct))) == "alpha"


# ---- colours ----------------------------------------------------------------------------------------------

#: Linear RGB as seen without green, red or blue cones (Machado, Oliveira and Fernandes 2009, severity 1).
DEFICIENCIES = {
    "deuteranopia": ((0.367, 0.861, -0.228), (0.280, 0.673, 0.047), (-0.012, 0.043, 0.969)),
    "protanopia": ((0.152, 1.053, -0.205), (0.115, 0.786, 0.099), (-0.004, -0.048, 1.052)),
    "tritanopia": ((1.256, -0.077, -0.179), (-0.078, 0.931, 0.148), (0.005, 0.691, 0.304)),
}


def linear(colour: str) -> tuple[float, float, float]:
    from matplotlib.colors import to_rgb

    r, g, b = ((c / 12.92 if c <= 0.04045 else ((c + 0.055) / 1.055) ** 2.4) for c in to_rgb(colour))
    return r, g, b


def contrast(a: tuple[float, ...], b: tuple[float, ...]) -> float:
    """WCAG's ratio of relative luminances, 1 to 21."""
    low, high = sorted(0.2126 * r + 0.7152 * g + 0.0722 * b for r, g, b in (a, b))
    return (high + 0.05) / (low + 0.05)


def distance(a: tuple[float, ...], b: tuple[float, ...]) -> float:
    return sum((x - y) ** 2 for x, y in zip(a, b, strict=True)) ** 0.5


@pytest.mark.parametrize("deficiency", DEFICIENCIES)
def test_panel_colors_are_distinguishable_with_color_blindness(deficiency: str) -> None:
    rows = DEFICIENCIES[deficiency]

    def seen(colour: str) -> tuple[float, ...]:
        rgb = linear(colour)
        return tuple(sum(w * c for w, c in zip(row, rgb, strict=True)) for row in rows)

    for colours in ([shape.color for shape in SHAPES.values()], [key.color for key in KEYS.values()]):
        for a, b in combinations(sorted(set(colours)), 2):
            assert distance(seen(a), seen(b)) > 0.09, f"{a} and {b}"


def test_text_has_enough_contrast_with_its_background() -> None:
    """WCAG 2: 4.5 to 1."""
    from swarmsim.analysis.plots.run_figure import STATE_COLORS

    white = linear("white")
    for colour in (style.INK, style.SOFT, *STATE_COLORS.values()):
        assert contrast(linear(colour), white) >= 4.5, colour
    assert contrast(white, linear(SHAPES["leader"].color)) >= 4.5
