"""The logs are drawn as rows of boxes. The tests read the drawn objects, and compare them with the live servers."""

from datetime import timedelta
from functools import cache
from itertools import combinations
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from matplotlib.axes import Axes
from matplotlib.colors import same_color
from matplotlib.patches import Rectangle

import swarmsim
from swarmsim import SwarmsimError, plots
from swarmsim.analysis.history.log_states import LogEntry, LogState
from swarmsim.analysis.plots import style
from swarmsim.analysis.plots.log_columns import LogRow, fold
from swarmsim.analysis.plots.logs import CUT_OFF, TERM_COLORS
from swarmsim.swarm.manager.raft_node.storage import LogRefused, RaftStorage
from swarmsim.swarm.raft.messages import Entry, EntryType
from swarmsim.trace import events
from swarmsim.world.cluster import Cluster
from swarmsim.world.sim.clock import call_later
from tests.support import nightly
from .drawn import cut_off, overlaps, panels, texts
from .extremes import a_log_for_each_of_forty_servers, hundreds_of_terms_and_thousands_of_entries
from .test_style import DEFICIENCIES, contrast, distance, linear

SCENARIOS = Path(__file__).parents[3] / "scenarios"
RAFT_SCENARIOS = sorted(
    path
    for path in SCENARIOS.rglob("*.yaml")
    if {"raft", "ablation", "disks", "figures"} & set(path.relative_to(SCENARIOS).parts)
    or "raft" in path.read_text(encoding="utf-8").lower()
)
TEXTBOOK = {"managers": 3, "raft": "textbook"}
LAST_PRIORITY = 10**9


class Box(NamedTuple):
    first: int
    last: int
    texts: tuple[str, ...]  # the term, and then any note
    is_snapshot: bool
    is_committed: bool
    is_lost: bool
    color: Any


def read_boxes(axes: Axes) -> list[dict[str, list[Box]]]:
    """Return the boxes of each server at each moment. Their rows and indexes are read off the labels beside them."""
    labels = [(*text.get_position(), text.get_text(), text) for text in axes.texts]
    corners = [(x, y) for x, y, text, _ in labels if text == "index"]
    pictures: dict[tuple[float, float], dict[str, list[Box]]] = {corner: {} for corner in corners}
    for patch in axes.patches:
        if not isinstance(patch, Rectangle) or patch.get_label() not in ("entry", "snapshot"):
            continue
        box = patch.get_bbox()
        middle = (box.y0 + box.y1) / 2
        top, left = max((y, x) for x, y in corners if x < box.x0 and y < box.y0)
        beside = [(x, text) for x, y, text, t in labels if abs(y - middle) < 1e-6 and x < left and is_name(t)]
        indexes = [int(n) for x, y, text, _ in labels if y == top and box.x0 < x < box.x1 for n in text.split("–")]
        inside = tuple(text for x, y, text, _ in labels if box.contains(x, y))
        is_lost = any(box.contains(*line.get_xydata()[0]) for line in axes.lines)
        is_solid, is_snapshot = patch.get_linestyle() == "solid", patch.get_label() == "snapshot"
        drawn = Box(indexes[0], indexes[-1], inside, is_snapshot, is_solid, is_lost, patch.get_facecolor())
        pictures[left, top].setdefault(max(beside)[1], []).append(drawn)
    return list(pictures.values())


def is_name(text: Any) -> bool:
    return bool(text.get_weight() == "bold" and text.get_ha() == "left")


def run(**scenario: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**scenario), seed=1)


def slide(result: Any, *at: Any) -> list[dict[str, list[Box]]]:
    figure = plots.logs(result, at=at)
    assert_legible(figure)
    return read_boxes(figure.axes[0])


def assert_legible(figure: plots.Picture) -> None:
    boxes = texts(figure)
    assert not overlaps(boxes)
    assert not cut_off(boxes, figure)


def proposals(count: int, start: int = 3) -> list[dict[str, str]]:
    return [{"at": f"{start + n}s", "propose": "leader", "value": f"x={n}"} for n in range(count)]


@cache
def repaired() -> swarmsim.Result:
    """The new leader replaces an entry that the old one could not commit."""
    timeline = [
        {"at": "1s", "propose": "m1", "value": "x=1"},
        {"at": "2s", "partition": "m1", "for": "3s", "name": "cut"},
        {"at": "2100ms", "propose": "m1", "value": "x=2"},
        {"at": "4s", "propose": "leader", "value": "x=3"},
    ]
    return run(cluster=TEXTBOOK, timeline=timeline, duration="8s")


# ---- against the live servers ----


class LiveLog(NamedTuple):
    entries: dict[int, Entry]
    snapshot: int
    commit: int | None  # None if the log was read from the disk, which may have a later snapshot than the memory


def live_logs(cluster: Cluster) -> dict[str, LiveLog]:
    """Read each log from its server's memory or, if the server is off or still writing, from its disk."""
    logs = {}
    for name, host in cluster.hosts.items():
        raft = cluster.nodes[name].manager.raft
        if host.up and raft is not None and not raft.raw.has_ready() and not host.disk.has_unsynced("raft"):
            log = raft.raw.log
            entries = log.slice(log.first_index, log.last_index + 1)
            logs[name] = LiveLog({entry.index: entry for entry in entries}, log.first_index - 1, log.commit_index)
        elif keys := host.disk.peek("node").get("raft-dek"):
            try:
                disk = RaftStorage.open(host.disk.peek("raft"), keys)[0].recovered
            except LogRefused:
                continue
            snapshot = disk.snapshot.index if disk.snapshot else 0
            logs[name] = LiveLog({entry.index: entry for entry in disk.entries}, snapshot, None)
    return logs


def check_against_servers(result: swarmsim.Result) -> None:
    changes = result.trace.of(events.EntriesAppended, events.SnapshotInstalled, events.HostCrashed, events.HostStarted)
    times = sorted({0, *(at for recorded in changes for at in (recorded.at - 1, recorded.at) if at > 0)})
    times = [at for at in times if at < result.history.end]
    times = nightly.evenly_spaced(min(5, len(times)), times)
    seen: list[dict[str, LiveLog]] = []

    def observe(cluster: Cluster) -> None:
        for at in times:
            call_later(cluster.env, lambda _: seen.append(live_logs(cluster)), LAST_PRIORITY, at - cluster.env.now)

    assert result.repeat_observed(observe)
    seen.append(live_logs(result.cluster))

    if "newer-snapshot-only" in result.scenario.data.get("without", ()):
        del seen[-1]["s3"]  # it died of installing an older snapshot, which is drawn; its disk also has the newer one

    pictures = slide(result, *(f"{at}us" for at in times), "end")

    for at, picture, logs in zip([*times, "end"], pictures, seen, strict=True):
        for name, log in logs.items():
            check_row(picture.get(name, []), log, f"{name} at {at}")


def check_row(boxes: list[Box], log: LiveLog, where: str) -> None:
    covered = [index for box in boxes for index in range(box.first, box.last + 1)]
    assert covered == list(range(1, log.snapshot + len(log.entries) + 1)), where
    if log.commit is not None:
        assert [box.last for box in boxes if box.is_snapshot] == ([log.snapshot] if log.snapshot else []), where
        assert all(box.is_committed == (index <= log.commit) for box in boxes for index in box[:2]), where
    for box in (box for box in boxes if box.first > log.snapshot and not box.is_snapshot):
        first, last = log.entries[box.first], log.entries[box.last]
        assert box.texts[0] == "–".join(dict.fromkeys((str(first.term), str(last.term)))), where
        note = "".join(box.texts[1:])
        if box.first < box.last:
            assert note == "•••", where
        elif first.type is not EntryType.NORMAL:
            assert note in ("members", "±"), where
        elif first.data is None:
            assert note in ("empty", "∅"), where
        else:
            assert (first.data if type(first.data) is str else "").startswith(note.removesuffix("…")), where


@pytest.mark.slow
@pytest.mark.parametrize("path", nightly.sample(8, RAFT_SCENARIOS), ids=lambda path: path.stem)
def test_each_box_of_a_shipped_scenario_equals_the_live_log(path: Path) -> None:
    check_against_servers(swarmsim.run(str(path), seed=1))


# ---- what the boxes show ----


def test_a_box_shows_term_value_commit_and_what_the_next_picture_has_lost() -> None:
    before, after = slide(repaired(), "4500ms", "end")

    assert [(box.texts, box.is_committed, box.is_lost) for box in before["m1"]] == [
        (("1", "x=1"), True, False),
        (("1", "x=2"), False, True),
    ]
    assert after["m1"] == after["m2"] == after["m3"] == before["m2"]
    assert [box.texts[1] for box in after["m1"]] == ["x=1", "empty", "x=3"]


@pytest.mark.parametrize("kept", [0, 1])
def test_a_server_s_own_compaction_is_drawn_and_is_no_loss(kept: int) -> None:
    cluster = {**TEXTBOOK, "swarm": {"snapshot_interval": 3, "log_entries_for_slow_followers": kept}}
    result = run(cluster=cluster, timeline=[{"at": "2s", "crash": "m3", "for": "10s"}, *proposals(7)], duration="15s")

    early, late = slide(result, "4500ms", "11s")

    assert [(box.last, box.is_lost) for box in early["m1"]] == [(1, False), (2, False)]
    assert [box.last for box in late["m1"] if box.is_snapshot] == [6 - kept]
    assert "m3" not in late
    check_against_servers(result)


def test_an_entry_that_a_snapshot_of_other_entries_replaces_is_lost() -> None:
    cluster = {**TEXTBOOK, "swarm": {"snapshot_interval": 3, "log_entries_for_slow_followers": 0}}
    cut = [{"at": "1s", "partition": "m1", "for": "8s"}, {"at": "1100ms", "propose": "m1", "value": "old"}]

    before, after = slide(run(cluster=cluster, timeline=[*cut, *proposals(3)], duration="12s"), "8s", "end")

    assert [box.is_lost for box in before["m1"]] == [True]
    assert [box.is_snapshot for box in after["m1"]] == [True, False]


def test_empty_entries_and_uncommitted_changes_of_the_members_have_labels() -> None:
    timeline = [{"at": "1s", "crash": ["m2", "m3"]}, {"at": "2s", "change_members": "m1", "drop": "m3"}]
    cluster = {"managers": 3, "only": "raft"}

    (logs,) = slide(run(cluster=cluster, timeline=timeline, duration="3s"), "2500ms")

    assert [(box.texts[1], box.is_committed) for box in logs["m1"][-2:]] == [("empty", True), ("members", False)]


def test_colors_go_by_the_terms_that_occur_and_equal_logs_look_equal() -> None:
    terms = [1, 3, 9, 10, 12, 19, 28]
    result = run(cluster={"managers": 3, "raft": {"rules": "textbook", "logs": {"m1": terms, "m2": terms}}})

    (logs,) = slide(result, 0)

    assert logs["m1"] == logs["m2"]
    assert len({box.color for box in logs["m1"]}) == len(terms)


@pytest.mark.parametrize(("at", "count"), [("2s", 0), ("end", 4)])
def test_a_commit_that_contradicts_an_earlier_one_is_marked(at: str, count: int) -> None:
    figure = plots.logs(swarmsim.run(str(SCENARIOS / "figures" / "figure-8.yaml")), at=[at])

    entries = [patch for patch in figure.axes[0].patches if patch.get_label() == "entry"]

    assert sum(same_color(patch.get_edgecolor(), style.VERMILLION) for patch in entries) == count


def test_text_on_boxes_has_enough_contrast() -> None:
    assert all(contrast(linear(style.INK), linear(color)) >= 4.5 for color in TERM_COLORS)


@pytest.mark.parametrize("deficiency", DEFICIENCIES)
def test_term_colors_are_distinguishable_with_color_blindness(deficiency: str) -> None:
    def seen(color: str) -> tuple[float, ...]:
        return tuple(sum(w * c for w, c in zip(row, linear(color), strict=True)) for row in DEFICIENCIES[deficiency])

    for a, b in combinations((*TERM_COLORS, "white"), 2):  # a box without one known term is white
        assert distance(seen(a), seen(b)) > 0.09, f"{a} and {b}"


def test_figure_7_fits_on_a_slide_without_a_fold() -> None:
    leader = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]
    others = [leader[:9], leader[:4], [*leader, 6], [*leader, 7, 7], [*leader[:5], 4, 4], [1, 1, 1, 2, 2, 2, *[3] * 5]]
    given = {f"m{n}": log for n, log in enumerate([leader, *others], 1)}
    cluster = {"managers": 7, "raft": {"rules": "textbook", "logs": given}}
    result = run(cluster=cluster, timeline=[{"at": "10ms", "campaign": "m1"}], duration="1s")

    figure = plots.logs(result, at=["0s", "end"])

    start, _ = read_boxes(figure.axes[0])
    assert {name: [int(box.texts[0]) for box in boxes] for name, boxes in start.items()} == given
    assert [box.first for box in start["m7"] if box.is_lost] == list(range(4, 12))
    assert figure.get_figwidth() / figure.get_figheight() == pytest.approx(16 / 9)
    assert min(text.get_size() for text in figure.axes[0].texts) >= 10
    assert_legible(figure)


@pytest.mark.slow
@pytest.mark.parametrize("story", [hundreds_of_terms_and_thousands_of_entries, a_log_for_each_of_forty_servers])
def test_labels_of_extreme_logs_do_not_overlap(story: Any) -> None:
    assert_legible(plots.logs(story(), at=[0, 2, 4, 6.5, 8, "end"]))


@settings(derandomize=True, max_examples=60, deadline=None)
@given(st.lists(st.tuples(st.lists(st.integers(1, 30), max_size=4), st.integers(0, 60)), min_size=1, max_size=4))
def test_a_fold_hides_no_end_no_difference_and_no_commit_index(servers: list[tuple[list[int], int]]) -> None:
    rows = []
    for lengths, commit in servers:
        terms = [term for term, length in enumerate(lengths, 1) for _ in range(length)]
        rows.append(LogRow("m", "", 1, LogState(0, dict(enumerate(map(LogEntry, terms), 1)), commit), set(), set()))

    columns = fold(rows)

    assert [index for column in columns for index in column] == list(range(1, max(r.log.last for r in rows) + 1))
    for column in columns:
        for a in (row.log for row in rows):
            assert len({(index in a.entries, index <= a.commit) for index in column}) == 1
            for b in (row.log for row in rows):
                assert len({a.entries.get(index) == b.entries.get(index) for index in column}) == 1


def test_the_long_logs_of_a_swarm_are_folded() -> None:
    services = {"web": {"image": "web:1", "deploy": {"replicas": 9}}}
    result = run(cluster={"managers": 3, "workers": 2}, services=services, timeline=[{"at": "10s", "crash": "m1"}])

    (logs,) = slide(result, "end")

    assert len(logs["m2"]) <= 12
    assert logs["m2"][-1].last > 16
    check_against_servers(result)


# ---- moments ----


def test_moments_are_any_times_of_a_scenario_and_are_drawn_in_order() -> None:
    figure = plots.logs(repaired(), at=["end", "cut.end + 1s", 0.5, timedelta(seconds=3), "cut"])

    titles = [text.get_text() for text in figure.axes[0].texts if is_name(text) and " s" in text.get_text()]

    assert titles == ["0.5 s", "2 s: cut", "3 s", "6 s: cut.end + 1s", "8 s: the end"]


@pytest.mark.parametrize(
    "at", [[], ["0s"] * 7, ["crash"], ["propose"], ["9s"], [-1], [None], ["1"], ["end + 1s"], ["1s..2s"], "0s,,end", {}]
)
def test_a_wrong_moment_is_an_error(at: Any) -> None:
    with pytest.raises(SwarmsimError, match=r"^at: "):
        plots.logs(repaired(), at=at)


def test_a_trace_has_times_and_an_end_but_no_names() -> None:
    assert slide(repaired().trace, "3s", "end") == slide(repaired(), "3s", "end")
    with pytest.raises(SwarmsimError, match="needs the result"):
        plots.logs(repaired().trace, at=["cut"])


def test_a_live_cluster_can_be_drawn() -> None:
    swarm = swarmsim.Cluster(managers=3, workers=0)
    swarm.crash("m1")
    swarm.run_for("40s")

    _, now = slide(swarm, "1s", 40)

    assert now["m1"][-1].last < now["m2"][-1].last


def test_the_usual_figure_shows_the_logs_before_their_repair_and_at_the_end() -> None:
    digest = repaired().digest

    before, after = read_boxes(panels(repaired().plot())["Logs"])

    assert [before, after] == slide(repaired(), "4500ms", "end") == read_boxes(plots.logs(repaired()))
    assert repaired().trace.copy().digest() == digest


def test_logs_that_never_differed_for_long_are_drawn_only_at_the_end() -> None:
    assert len(read_boxes(plots.logs(run(cluster=TEXTBOOK, timeline=proposals(3), duration="8s")))) == 1


@pytest.mark.parametrize(("at", "rows"), [("0.5s", 0), ("1.5s", 2), ("3s", 0)])
def test_the_servers_that_a_partition_cuts_off_are_shaded(at: str, rows: int) -> None:
    partition = {"at": "1s", "partition": ["m1", "m2"], "for": "1s"}
    result = swarmsim.run(swarmsim.Scenario(cluster=TEXTBOOK | {"managers": 5}, timeline=[partition], duration="4s"))

    (axes,) = plots.logs(result, at=[at]).axes

    assert sum(each.get_label() == CUT_OFF for each in axes.get_children()) == rows
