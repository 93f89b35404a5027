"""Tests the sequence diagrams of Raft and gossip, against the recording for the HTML report."""

from __future__ import annotations

import re
from functools import cache
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.transforms import Bbox

import swarmsim
from swarmsim.analysis import plots
from swarmsim.analysis.plots.sequence import draw
from swarmsim.analysis.plots.sequence_rows import MAX_ROWS, Arrow, Diagram, Note, Row
from swarmsim.analysis.web.recording import Recording
from swarmsim.errors import SwarmsimError
from swarmsim.runner.messages.choice import diagram_of
from swarmsim.runner.messages.log import MARGIN, MAX_ITEMS, RaftLog
from swarmsim.runner.result import Result
from swarmsim.trace import events as ev

SCENARIOS = Path(__file__).parents[3] / "scenarios"
SPLIT_VOTE = "orchestration/raft/random-timeouts-end-split-vote"
REPAIR = "orchestration/raft/conflicting-entries-are-replaced"
INDIRECT = "orchestration/gossip/helpers-probe-unreachable-node"
REFUTATION = "orchestration/gossip/suspected-node-refutes"
SNAPSHOT = "lessons/13-snapshots"
PAGES = 3


def shipped() -> list[Any]:
    """Return each scenario of Raft or gossip with its protocol. Only a sample runs in CI."""
    cases = []
    for path in sorted(SCENARIOS.rglob("*.yaml")):
        name = path.relative_to(SCENARIOS).with_suffix("").as_posix()
        is_raft = "raft" in name or re.search(r"only: raft|raft: textbook", path.read_text(encoding="utf-8"))
        if is_raft or "gossip" in name or name in ("leader-crash", "partition-leader", "worker-crash"):
            what = "gossip" if "gossip" in name or name == "worker-crash" else "raft"
            marks = [] if name in (REPAIR, REFUTATION, "worker-crash") else [pytest.mark.nightly]
            cases.append(pytest.param(name, what, marks=marks, id=name))
    return cases


@cache
def run(name: str) -> Result:
    return swarmsim.run(SCENARIOS / f"{name}.yaml")


def run_text(folder: Path, text: str) -> Result:
    (folder / "scenario.yaml").write_text(text, encoding="utf-8")
    return swarmsim.run(folder / "scenario.yaml")


def pages(result: Result, what: str, count: int = PAGES) -> list[Diagram]:
    found = [diagram_of(result, what, 0)]
    while len(found) < count and found[-1].next_start is not None:
        found.append(diagram_of(result, what, found[-1].next_start))
    return found


def recorded_fates(result: Result, what: str, until: int) -> dict[tuple[int, str, str], set[bool]]:
    """Return whether the messages were delivered, by their time, sender and receiver."""
    recordings: list[Recording] = []
    assert result.repeat_observed(lambda cluster: recordings.append(Recording(cluster, 200_000)))
    rows = recordings[0].rows
    discarded = {(row[2], row[3], row[5]) for row in rows if row[0] == "discarded"}
    stops = (ev.HostCrashed, ev.NodeLeft, *([ev.ManagerStopped] if what == "raft" else []))
    switches = [r for r in result.trace if isinstance(r.event, (*stops, ev.HostStarted, ev.RaftRestarted))]
    # A message that is delivered can make its receiver fail at once.
    failures = {
        (r.event.node, r.at) for r in result.trace if isinstance(r.event, ev.ProcessPanicked | ev.ManagerStopped)
    }
    fates: dict[tuple[int, str, str], set[bool]] = {}
    for _, time, src, dst, protocol, _, delay, arrives, _ in (r for r in rows if r[0] == "message" and r[1] <= until):
        if protocol == what:
            earlier = [r.event for r in switches if r.event.node == dst and r.at <= time + delay]
            is_on = not earlier or not isinstance(earlier[-1], stops) or (dst, time + delay) in failures
            is_delivered = bool(arrives) and is_on and (src, dst, time + delay) not in discarded
            fates.setdefault((time, src, dst), set()).add(is_delivered)
    return fates


def cause_of(note: Note) -> str | None:
    """Return a pattern for the message that must have reached a node before this note, if it needs one."""
    if "(from " in note.label:  # the sender has no line
        return None
    patterns = {
        r"suspects (\S+)": r"\1 is suspect",
        r"(\S+ is (dead|alive))": r"\1|more",
        r"refutes.*": "is (suspect|dead)",
        r"does not suspect.*|still waits.*": "ack",
        r"commits \S+": "commit|AppendEntries|stored",
        r"commits .*: [2-9] of .*": "stored",
        r"overwrites.*": "AppendEntries",
        r"installs.*": "InstallSnapshot",
    }
    return next((m.expand(cause) for p, cause in patterns.items() if (m := re.fullmatch(p, note.label))), None)


def assert_texts_are_apart(diagram: Diagram) -> None:
    figure = draw(diagram)
    renderer = FigureCanvasAgg(figure).get_renderer()
    boxes: list[tuple[str, Bbox]] = [(t.get_text(), t.get_window_extent(renderer)) for t in figure.axes[0].texts]
    assert [(a, b) for (a, one), (b, other) in combinations(boxes, 2) if one.overlaps(other)] == []
    assert [text for text, box in boxes if not all(figure.bbox.contains(*corner) for corner in box.corners())] == []


def labels(rows: list[Row]) -> list[str]:
    return [row.label for row in rows]


def is_in_order(expected: list[str], rows: list[Row]) -> bool:
    remaining = iter(labels(rows))
    return all(label in remaining for label in expected)


@pytest.mark.parametrize(("name", "what"), shipped())
def test_a_diagram_agrees_with_the_recording(name: str, what: str) -> None:
    result = run(name)
    diagrams = pages(result, what)
    rows = [row for diagram in diagrams for row in diagram.rows]
    fates = recorded_fates(result, what, max((row.time for row in rows), default=0))

    assert [row.time for row in rows] == sorted(row.time for row in rows)
    for i, row in enumerate(rows):
        if isinstance(row, Arrow):
            for target in row.targets:
                assert (target not in row.lost) in fates[row.time, row.source, target], row
        elif cause := cause_of(row):
            received = [r for r in rows[:i] if isinstance(r, Arrow) and row.line in set(r.targets) - set(r.lost)]
            assert any(re.search(cause, arrow.label) for arrow in received), row
    for diagram in diagrams:
        assert len(diagram.rows) <= MAX_ROWS
        assert_texts_are_apart(diagram)


@pytest.mark.parametrize(
    ("name", "what", "start", "expected"),
    [
        (SPLIT_VOTE, "raft", None, ["candidate, term 3"] * 2 + ["vote refused: already voted", "leader, term 4"]),
        (REPAIR, "raft", 2_000_000, ["refused: no match at 4", "AppendEntries 3–5", "overwrites 3–5", "stored 5"]),
        (SNAPSHOT, "raft", 180_000, ["commits 8: 2 of 3 confirmed", "heartbeat: commit 8", "InstallSnapshot, up to 8"]),
        (SPLIT_VOTE, "raft", None, ["no majority in term 3", "candidate, term 4", "leader, term 4"]),
        (SNAPSHOT, "raft", 180_000, ["InstallSnapshot, up to 8", "installs snapshot up to 8", "stored 8"]),
        (INDIRECT, "gossip", None, ["ping", "ping-req: try w1", "ping for w2", "ack from w1", "does not suspect w1"]),
        (REFUTATION, "gossip", None, ["no ack: suspects w2", "refutes: incarnation 2", "ack: w2 is alive"]),
    ],
)
def test_a_diagram_shows_the_mechanism(name: str, what: str, start: int | None, expected: list[str]) -> None:
    assert is_in_order(expected, diagram_of(run(name), what, start).rows)


def test_a_rescued_probe_does_not_end_a_suspicion(tmp_path: Path) -> None:
    faults = "{at: 5s, partition: w2, peers: m1, for: 15s}, {at: 5s, partition: w2, peers: w1, for: 3s}"
    result = run_text(tmp_path, f"cluster: {{managers: 1, workers: 2}}\ntimeline: [{faults}]\nduration: 25s")
    suspects: set[tuple[str, str]] = set()
    rescues = []
    for note in (row for page in pages(result, "gossip", 10) for row in page.rows if isinstance(row, Note)):
        if match := re.search(r"suspects (\S+)", note.label):
            suspects.add((note.line, match[1]))
        elif match := re.fullmatch(r"(\S+) is alive", note.label):
            suspects.discard((note.line, match[1]))
        elif match := re.match(r"(does not suspect|still waits for) (\S+)", note.label):
            rescues.append((match[1] == "still waits for", (note.line, match[2]) in suspects))

    assert set(rescues) == {(True, True), (False, False)}


def test_a_message_to_several_nodes_is_one_row_with_a_cross_at_the_node_that_is_off() -> None:
    diagram = diagram_of(run(SPLIT_VOTE), "raft", 2_000_000)
    request = next(row for row in diagram.rows if isinstance(row, Arrow))

    assert (request.source, request.targets, request.lost, diagram.off) == ("m3", ("m1", "m2"), ("m1",), ("m1",))


def test_the_next_page_continues_without_a_gap_or_a_repetition() -> None:
    first, second = pages(run(INDIRECT), "gossip", 2)
    across = diagram_of(run(INDIRECT), "gossip", first.rows[-5].time).rows
    both = [row for row in [*first.rows, *second.rows] if row.time >= across[0].time]

    assert across == both[: len(across)]
    assert across[-1] in second.rows


def test_a_large_cluster_shows_its_eight_busiest_nodes(tmp_path: Path) -> None:
    result = run_text(tmp_path, "cluster: {managers: 3, workers: 17}\nduration: 30s\ntimeline: [{at: 5s, crash: w16}]")
    diagram = diagram_of(result, "gossip")

    assert len(diagram.lines) == 8
    assert "w16" in diagram.lines
    assert f"{len(result.cluster.hosts) - 8} other nodes" in diagram.caption
    assert_texts_are_apart(diagram)


def test_a_late_period_keeps_no_earlier_messages_and_few_routine_ones(tmp_path: Path) -> None:
    cluster = "cluster: {managers: 3, only: raft, probes: exact}\nduration: 20m\n"
    result, log = run_text(tmp_path, cluster + "timeline: [{at: 19m, crash: m1}]"), RaftLog(300_000_000, 1_200_000_000)

    assert result.repeat_observed(log.attach)
    assert min(item.time for item in log.items) >= log.start - MARGIN
    assert len(log.items) < 1.5 * MAX_ITEMS < log.sent_count
    assert "leader, term 3" in labels(diagram_of(result, "raft", log.start).rows)


@pytest.mark.parametrize(("what", "start"), [("raft", 10**9), ("gossip", 0)])
def test_an_empty_diagram_says_why(what: str, start: int) -> None:
    diagram = diagram_of(run(SPLIT_VOTE), what, start)

    assert not diagram.rows
    assert diagram.caption in [text.get_text() for text in draw(diagram).axes[0].texts]


@pytest.mark.parametrize(
    ("what", "period"),
    [
        ("rafts", {}),
        ("web.1", {}),
        ("raft", {"start": -1}),
        ("raft", {"start": 2, "end": "1s"}),
        ("raft", {"end": "x"}),
    ],
)
def test_a_bad_subject_or_period_is_refused(what: str, period: dict[str, Any]) -> None:
    with pytest.raises(SwarmsimError):
        plots.messages(run(SPLIT_VOTE), what, **period)


def test_a_refusal_of_an_old_term_follows_the_message_that_it_refuses() -> None:
    timeline = [{"at": "1s", "partition": "m1", "for": "2s"}, {"at": "1.1s", "propose": "m1", "value": "x=1"}]
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 3, "raft": "textbook"}, timeline=timeline))

    diagram = diagram_of(result, "raft", 3_000_000, 3_500_000)

    arrows = [row for row in diagram.rows if isinstance(row, Arrow)]
    refusal = next(arrow for arrow in arrows if arrow.dashed and arrow.targets == ("m1",))
    assert any(a.source == "m1" and refusal.source in a.targets and a.time < refusal.time for a in arrows)
    assert "cut off" not in diagram.caption
