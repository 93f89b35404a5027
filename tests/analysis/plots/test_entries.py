"""The panel of faults and steps: labels, shading and label placement."""

from hypothesis import given, settings
from hypothesis import strategies as st
from matplotlib.patches import Rectangle

from swarmsim.analysis.history import History
from swarmsim.analysis.plots.entries import MARKERS, MAX_ROWS, EntryWindow, entries, entry_windows, place_labels
from swarmsim.analysis.plots.lanes import lanes
from swarmsim.trace.events import ComponentCommand, EntryNotFired, SteadyReached
from swarmsim.trace.recorder import Trace
from .story import Story, us


def labels(trace: Trace) -> list[str]:
    return [w.label for w in entry_windows(History(trace), us(60))]


def test_fault_label_has_its_verb_and_targets() -> None:
    story = Story()
    story.fault(1, "crash", "w1", detail="power off")
    story.fault(2, "partition", "m1", entry="p", peers=("m2", "m3"))
    story.fault(3, "loss", "w2", entry="l", peers=("m1", "m2", "m3", "w1", "w3"), detail="30%")
    story.fault(4, "kill", "web.1", "web.2", detail="exit 137")

    assert labels(story.end(60)) == [
        "crash w1: power off",
        "partition m1 from m2, m3",
        "loss w2 to all others: 30%",
        "kill web.1, web.2: exit 137",
    ]


def test_raft_step_label_has_its_entries_or_membership_change() -> None:
    story = Story(3, 0)
    story.step(1, "propose", "m1", "1000 entries")
    story.step(2, "change_members", "m1", "add m4, drop m2")
    story.step(3, "campaign", "m2")

    assert labels(story.end(60)) == [
        "propose m1: 1000 entries",
        "change_members m1: add m4, drop m2",
        "campaign m2",
    ]


def test_label_names_the_first_nodes_and_counts_the_rest() -> None:
    story = Story(3, 9)
    story.fault(1, "crash", *story.workers)

    assert labels(story.end(60)) == ["crash w1, w2, w3 + 6"]


def test_step_label_mentions_a_refusal() -> None:
    story = Story()
    story.step(1, "scale", "web", "to 6")
    story.step(2, "drain", "w1", error="no leader")
    story.add(3, SteadyReached())
    story.add(4, EntryNotFired("third", "no leader"))

    assert labels(story.end(60)) == ["scale web to 6", "drain w1 (refused)", "steady", "third skipped"]


def test_fault_window_lasts_until_its_end_and_a_kill_has_no_duration() -> None:
    story = Story()
    story.fault(1, "crash", "w1", entry="a")
    story.fault(2, "crash", "w2", entry="b")
    story.fault(3, "kill", "web.1", entry="c")
    story.fault_ends(30, "crash", "w1", entry="a")

    assert [w.until for w in entry_windows(History(story.end(60)), us(60))] == [us(30), us(60), None]


def test_host_crash_without_a_timeline_entry_is_shown_as_a_fault() -> None:
    """Notebooks control hosts directly, without a timeline."""
    story = Story()
    story.crash(10, "w1")
    story.comes_back(30, "w1")
    story.crash(40, "w2")

    windows = [(w.label, w.start, w.until) for w in entry_windows(History(story.end(60)), us(60))]

    assert windows == [("crash w1: power off", us(10), us(30)), ("crash w2: power off", us(40), us(60))]


def test_initial_service_creation_has_no_label() -> None:
    story = Story()
    story.step(0, "", "web")

    assert labels(story.end(60)) == []


def test_shades_are_darker_where_faults_overlap() -> None:
    story = Story()
    story.fault(10, "crash", "w1", entry="a")
    story.fault(20, "crash", "w2", entry="b")
    story.fault_ends(30, "crash", "w1", entry="a")
    story.fault_ends(40, "crash", "w2", entry="b")

    bands = [p for p in lanes(story.end(60)).patches if isinstance(p, Rectangle) and p.get_alpha()]

    shades = [(p.get_x(), p.get_x() + p.get_width(), p.get_alpha()) for p in bands]
    assert shades == [(10, 20, 0.08), (20, 30, 0.16), (30, 40, 0.08)]


def test_a_trace_without_faults_has_no_shade() -> None:
    assert not [p for p in lanes(Story().end(60)).patches if p.get_alpha()]


def test_labels_that_do_not_fit_are_counted() -> None:
    story = Story()
    for i in range(20):
        story.step(1, "scale", "web", f"to {i}")

    texts = [t.get_text() for t in entries(story.end(60)).texts]

    assert f"and {20 - MAX_ROWS} more, not shown" in texts


@settings(deadline=None)
@given(
    st.lists(
        st.tuples(st.integers(0, 59), st.none() | st.integers(0, 60), st.text("abc ", min_size=1, max_size=90)),
        max_size=25,
    )
)
def test_no_label_overlaps_another_entry(specs: list[tuple[int, int | None, str]]) -> None:
    """Check the packing by comparing all pairs in each row."""
    width, end = 8.0, us(60)
    given_windows = [
        EntryWindow(us(a), None if b is None else us(max(a, b)), "step" if b is None else "fault", text)
        for a, b, text in specs
    ]

    placed, left_out = place_labels(given_windows, end, width)

    assert len(placed) + left_out == len(given_windows)
    spans = [(p.row, *_covered(p.window, p.x, p.text, end, width)) for p in placed]
    for i, (row, start, until) in enumerate(spans):
        assert start >= -0.1 and until <= width + 0.1
        assert not any(r == row and start < u and s < until for r, s, u in spans[:i])


def _covered(window: EntryWindow, x: float, text: str, end: int, width: float) -> tuple[float, float]:
    """Return the horizontal extent of a bar and its label, in inches."""
    from swarmsim.analysis.plots.entries import LABEL_SIZE
    from swarmsim.analysis.plots.style import text_width

    start, until = window.start * width / end, (window.until or window.start) * width / end
    return min(start, x), max(until, x + text_width(text, LABEL_SIZE))


def test_the_legend_tells_a_components_command_from_an_operators() -> None:
    story = Story()
    story.step(1, "scale", "web", "3")
    story.add(2, ComponentCommand(9, "Autoscaler", "scale", "web", "4"))

    windows = entry_windows(History(story.end(60)), us(60))

    assert [MARKERS[window.kind].label for window in windows] == ["operator command", "component's command"]
