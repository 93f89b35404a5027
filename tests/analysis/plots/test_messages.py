"""Tests the sequence diagrams of Raft and gossip, against the recording for the HTML report."""

import re
from dataclasses import replace
from functools import cache
from itertools import combinations
from pathlib import Path
from typing import Any, NamedTuple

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
from swarmsim.runner.messages.labels import fault_label
from swarmsim.runner.messages.log import MARGIN, MAX_ITEMS
from swarmsim.runner.messages.raft_log import RaftLog
from swarmsim.runner.messages.rows import observe
from swarmsim.runner.result import Result
from swarmsim.trace import events as ev

SCENARIOS = Path(__file__).parents[3] / "scenarios"
SPLIT_VOTE = "orchestration/raft/random-timeouts-end-split-vote"
REPAIR = "orchestration/raft/conflicting-entries-are-replaced"
INDIRECT = "orchestration/gossip/helpers-probe-unreachable-node"
REFUTATION = "orchestration/gossip/suspected-node-refutes"
SNAPSHOT = "lessons/13-snapshots"
PAGES = 3
Fates = dict[tuple[int, str, str], set[tuple[int, bool]]]


def shipped() -> list[Any]:
    """Return each scenario of Raft or gossip with its protocol. Only a sample runs in CI."""
    cases = []
    for path in sorted(SCENARIOS.rglob("*.yaml")):
        name = path.relative_to(SCENARIOS).with_suffix("").as_posix()
        is_raft = "raft" in name or re.search(r"only: raft|: textbook", path.read_text(encoding="utf-8"))
        if is_raft or "gossip" in name or name in ("leader-crash", "partition-leader", "worker-crash"):
            what = "gossip" if "gossip" in name or name == "worker-crash" else "raft"
            marks = [] if name in (REPAIR, SPLIT_VOTE, REFUTATION, "worker-crash") else [pytest.mark.nightly]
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


def recorded_fates(result: Result, what: str, until: int) -> Fates:
    """Return when the messages were due and whether they were delivered, by their time, sender and receiver."""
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
    fates: Fates = {}
    for _, time, src, dst, protocol, _, delay, arrives, _ in (r for r in rows if r[0] == "message" and r[1] <= until):
        if protocol == what:
            earlier = [r.event for r in switches if r.event.node == dst and r.at <= time + delay]
            is_on = not earlier or not isinstance(earlier[-1], stops) or (dst, time + delay) in failures
            is_delivered = bool(arrives) and is_on and (src, dst, time + delay) not in discarded
            fates.setdefault((time, src, dst), set()).add((time + delay, is_delivered))
    return fates


def cause_of(note: Row) -> str | None:
    """Return a pattern for the message that must have reached a node before this note, if it needs one."""
    if isinstance(note, Arrow) or "(from " in note.label:  # the sender has no line
        return None
    patterns = {
        r"suspects (\S+)": r"\1 is suspect",
        r"(\S+ is (dead|alive))": r"\1|more",
        r"refutes.*": "is (suspect|dead)",
        r"does not suspect.*|still waits.*": "ack",
        r"commits \S+": "commit|AppendEntries|stored",
        r"commits .*: [2-9] of .*": "stored",
        r"leader, term .*: [2-9] of.*": "votes for",
        r"overwrites.*": "AppendEntries",
        r"installs.*": "InstallSnapshot",
    }
    return next((m.expand(cause) for p, cause in patterns.items() if (m := re.fullmatch(p, note.label))), None)


class Mark(NamedTuple):
    """Something that is drawn on a node's line."""

    y: float
    time: int
    what: str  # sends, gets or notes
    row: Row


def drawn_marks(diagram: Diagram, figure: Any) -> dict[str, list[Mark]]:
    """Return the marks on each line from the top down. Their lines and heights are read from the figure."""
    axes = figure.axes[0]
    names = {text.get_position()[0]: text.get_text() for text in axes.texts if text.get_text() in diagram.lines}
    boxes = iter(text for text in axes.texts if text.get_bbox_patch())
    strokes = iter(line.get_xydata() for line in axes.lines if line.get_marker() == "o")
    crosses = {tuple(line.get_xydata()[0]) for line in axes.lines if line.get_marker() == "x"}
    heads = {tuple(line.get_xydata()[0]) for line in axes.lines if isinstance(line.get_marker(), tuple)}
    marks: dict[str, list[Mark]] = {name: [] for name in diagram.lines}
    for row in diagram.rows:
        box = next(boxes)
        if isinstance(row, Note):
            marks[row.line].append(Mark(box.get_position()[1], row.time, "notes", row))
            continue
        assert row.ends is not None
        for target in row.targets:
            (x, y), end = next(strokes)
            assert end[1] > y
            marks[names[x]].append(Mark(y, row.time, "sends", row))
            if target in row.ends:
                assert tuple(end) in (crosses if target in row.lost else heads)
            if target in row.ends and target not in row.lost:
                marks[names[min(names, key=lambda x: abs(x - end[0]))]].append(
                    Mark(end[1], row.ends[target].time, "gets", row)
                )
    return {name: sorted(without_repeats(some), key=lambda mark: mark.y) for name, some in marks.items()}


def without_repeats(marks: list[Mark]) -> list[Mark]:
    """A message to several nodes has one start."""
    return list({(mark.what, id(mark.row)): mark for mark in marks}.values())


def story(result: Result, node: str, start: int | None = None) -> list[str]:
    """Return what the first page of Raft's diagram shows on one line."""
    diagram = diagram_of(result, "raft", start)
    return [f"{mark.what} {mark.row.label}" for mark in drawn_marks(diagram, draw(diagram))[node]]


def textbook(*timeline: dict[str, Any], managers: int = 5, without: tuple[str, ...] = (), **raft: Any) -> Result:
    cluster = {"managers": managers, "raft": {"rules": "textbook", **raft}}
    return swarmsim.run(
        swarmsim.Scenario(cluster=cluster, timeline=list(timeline), without=list(without), duration="9s")
    )


def assert_texts_are_apart(figure: Any) -> None:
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

    received: dict[str, list[str]] = {}
    for diagram in (diagram for diagram in diagrams if diagram.rows):
        figure = draw(diagram)
        assert len(diagram.rows) <= MAX_ROWS
        assert_texts_are_apart(figure)
        for arrow in (row for row in diagram.rows if isinstance(row, Arrow)):
            for target, end in (arrow.ends or {}).items():
                assert_fate_is_recorded(arrow, target, end.time, fates[arrow.time, arrow.source, target])
        for node, marks in drawn_marks(diagram, figure).items():
            assert [mark.time for mark in marks] == sorted(mark.time for mark in marks)
            assert len({mark.y for mark in marks}) == len(marks)
            for mark in marks:
                if mark.what == "gets":
                    received.setdefault(node, []).append(mark.row.label)
                elif cause := cause_of(mark.row):
                    assert any(re.search(cause, label) for label in received.get(node, ())), mark.row


def assert_fate_is_recorded(arrow: Arrow, target: str, time: int, fates: set[tuple[int, bool]]) -> None:
    if "RequestVote" in arrow.label and any(is_delivered for _, is_delivered in fates):
        assert time >= min(fates)[0]  # SwarmKit's health check delays or drops it after the network has delivered it
    elif target in arrow.lost:
        assert not all(is_delivered for _, is_delivered in fates), arrow
    else:
        assert (time, True) in fates, arrow


def test_a_server_answers_the_request_that_reached_it_first() -> None:
    result = textbook(elected=False)

    assert story(result, "m2")[:3] == [
        "notes candidate, term 1: own vote",
        "sends RequestVote, term 1",
        "gets RequestVote, term 1",
    ]
    diagram = diagram_of(result, "raft")
    for voter, marks in drawn_marks(diagram, draw(diagram)).items():
        if voter not in ("m1", "m2"):
            assert isinstance(request := marks[0].row, Arrow)
            assert marks[1].row.label == f"votes for {request.source}, term 1"


def test_a_tally_counts_the_answers_that_are_drawn_above_it() -> None:
    result = textbook({"at": "1s", "propose": "leader", "value": "x"}, elected=False)
    election, commit = story(result, "m1", 0), story(result, "m1")

    assert election[: election.index("notes leader, term 1: 3 of 5 votes")].count("gets votes for m1, term 1") == 2
    assert commit[: commit.index("notes commits 1: 3 of 5 confirmed")].count("gets stored 1") == 2


@pytest.mark.parametrize(
    ("membership", "change", "tally"),
    [
        ("applied", {"add": "m4"}, "2 of 3"),
        ("appended", {"add": "m4"}, "3 of 4"),
        ("applied", {"drop": "m2"}, "2 of 3"),
        ("appended", {"drop": "m2"}, "2 of 2"),
        ("appended", {"drop": "m1"}, "2 of 2"),
        ("appended", {"add": ["m4", "m5"]}, "[23] of 3 old and 3 of 5 new"),
    ],
)
def test_a_tally_is_of_the_members_that_decided(membership: str, change: dict[str, Any], tally: str) -> None:
    result = textbook({"at": "1s", "change_members": "m1", **change}, spare=["m4", "m5"], membership=membership)

    commit = next(label for label in labels(diagram_of(result, "raft").rows) if label.startswith("commits"))

    assert re.fullmatch(f"commits 1: {tally} confirmed", commit)


def test_a_vote_request_arrives_when_its_health_check_has_passed() -> None:
    result = run(REPAIR)
    request = next(row for row in diagram_of(result, "raft", 2_000_000).rows if row.label == "RequestVote, term 4")
    vote = next(r for r in result.trace.of(ev.VoteGranted) if (r.event.node, r.event.term) == ("m2", 4))

    assert isinstance(request, Arrow)
    assert (request.ends or {})["m2"].time == vote.at


@pytest.mark.parametrize(("without", "marked"), [(("read-quorum",), [("m1", 8_000_000)]), ((), [])])
def test_a_stale_read_is_marked_on_the_line_of_the_old_leader(without: tuple[str, ...], marked: list[Any]) -> None:
    timeline = [{"at": "4s", "propose": "m1", "value": "a"}, {"at": "5s", "partition": "m1"}]
    timeline += [{"at": "7s", "propose": "leader", "value": "b"}, {"at": "8s", "read": "m1"}]
    diagram = diagram_of(textbook(*timeline, without=without), "raft", 7_000_000)
    texts = [text.get_text() for text in draw(diagram).axes[0].texts]

    assert [(r.line, r.time) for r in diagram.rows if isinstance(r, Note) and r.tone == "violation"] == marked
    assert [texts.count(f"{role}, term {term}") for role, term in [("leader", 1), ("leader", 2), ("follower", 2)]] == [
        1,
        1,
        3,
    ]
    assert [node for node, phases in diagram.phases.items() if phases[0].is_cut_off] == ["m1"]


def test_a_line_follows_its_role_from_a_campaign_at_the_start_to_a_crash() -> None:
    result = textbook({"at": "0s", "campaign": "m2"}, {"at": "1s", "crash": "m2"}, managers=3, elected=False)

    phases = diagram_of(result, "raft", 0, 1_000_000).phases["m2"]

    assert [(phase.role, phase.term) for phase in phases] == [
        ("follower", 0),
        ("candidate", 1),
        ("leader", 1),
        ("off", 1),
    ]


def test_a_restarted_server_shows_its_term() -> None:
    result = textbook({"at": "1s", "crash": "m2", "for": "1s"}, managers=3)

    assert story(result, "m2", 2_000_000)[:2] == ["notes restarts", "notes follower, term 1"]


def test_a_message_that_is_on_its_way_is_on_both_pages() -> None:
    result = textbook({"at": "1s", "propose": "m1", "value": "x"}, managers=3)
    before, after = diagram_of(result, "raft", 1_000_000, 1_001_000), diagram_of(result, "raft", 1_001_000)
    [sent] = [row for row in before.rows if isinstance(row, Arrow)]

    assert (sent.targets, sent.ends, sent.lost) == (("m2", "m3"), {}, ())
    assert isinstance(arrived := after.rows[0], Arrow)
    assert (arrived.time, set(arrived.ends or ())) == (sent.time, {"m2", "m3"})


@pytest.mark.parametrize(
    ("name", "what", "start", "expected"),
    [
        (SPLIT_VOTE, "raft", None, ["candidate, term 3: own vote"] * 2 + ["no: already voted"] * 2),
        (
            REPAIR,
            "raft",
            2_000_000,
            [
                "refused: no match at 4",
                "AppendEntries 3–5 (terms 3, 4): after 2 (term 2)",
                "overwrites 3–5",
                "stored 5",
            ],
        ),
        (SNAPSHOT, "raft", 180_000, ["commits 8: 2 of 3 confirmed", "heartbeat: commit 8", "InstallSnapshot, up to 8"]),
        (
            SPLIT_VOTE,
            "raft",
            None,
            ["no majority in term 3: 1 of 3 votes", "candidate, term 4: own vote", "leader, term 4: 2 of 3 votes"],
        ),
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

    assert (request.source, request.targets, request.lost) == ("m3", ("m1", "m2"), ("m1",))
    assert diagram.phases["m1"][0].role == "off"


def test_the_next_page_continues_without_a_gap_or_a_repetition() -> None:
    first, second = pages(run(INDIRECT), "gossip", 2)
    start = first.rows[-5].time
    across = [(row.time, row.label) for row in diagram_of(run(INDIRECT), "gossip", start).rows if row.time >= start]
    later = [row for row in second.rows if row.time > first.rows[-1].time]  # without those that were on their way
    both = [(row.time, row.label) for row in [*first.rows, *later] if row.time >= start]

    assert across == both[: len(across)]
    assert across[-1][0] >= later[0].time


def test_the_repetition_ends_soon_after_the_page_is_full_and_must_be_the_same_run(tmp_path: Path) -> None:
    cluster = "cluster: {managers: 5, probes: exact, raft: {rules: textbook, elected: false}}\nduration: 60s\n"
    result = run_text(tmp_path, cluster + "timeline: [{at: 1s, crash: leader}]")
    log = RaftLog(0, result.ended_at)

    assert observe(result, log)
    assert log.end < 20_000_000
    assert not observe(replace(result, seed=result.seed + 1), RaftLog(0, 1_000_000))


def test_a_large_cluster_shows_its_eight_busiest_nodes(tmp_path: Path) -> None:
    result = run_text(tmp_path, "cluster: {managers: 3, workers: 17}\nduration: 30s\ntimeline: [{at: 5s, crash: w16}]")
    diagram = diagram_of(result, "gossip")

    assert len(diagram.lines) == 8
    assert "w16" in diagram.lines
    assert f"{len(result.cluster.hosts) - 8} other nodes" in diagram.caption
    assert_texts_are_apart(draw(diagram))


def test_a_late_period_keeps_no_earlier_messages_and_few_routine_ones(tmp_path: Path) -> None:
    cluster = "cluster: {managers: 3, only: raft, probes: exact}\nduration: 20m\n"
    result, log = run_text(tmp_path, cluster + "timeline: [{at: 19m, crash: m1}]"), RaftLog(300_000_000, 1_200_000_000)

    assert observe(result, log)
    assert min(item.time for item in log.items) >= log.start - MARGIN
    assert len(log.items) < 1.5 * MAX_ITEMS < log.sent_count
    assert "leader, term 3: 2 of 3 votes" in labels(diagram_of(result, "raft", log.start).rows)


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


def test_a_request_that_is_refused_for_its_log_shows_its_last_entry(tmp_path: Path) -> None:
    cluster = "cluster: {managers: 3, raft: {rules: textbook, logs: {m1: [1, 2], m2: [1, 2], m3: [1]}}}"
    result = run_text(tmp_path, f"{cluster}\ntimeline: [{{at: 10ms, campaign: m3}}]")

    request = next(row for row in diagram_of(result, "raft", 0, 100_000).rows if isinstance(row, Arrow))

    assert re.findall(r"\d+", request.label) == ["3", "1", "1"]


@pytest.mark.parametrize(
    ("peers", "label"), [({"peers": "w2"}, "loss 100% with w2"), ({}, "loss 100% with m1, w2 and w3")]
)
def test_a_fault_on_one_link_names_its_peer(peers: dict[str, str], label: str) -> None:
    loss = {"at": "10s", "loss": "w1", "share": "100%", "for": "30s", **peers}
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 3}, timeline=[loss]))

    assert [fault_label(each.event) for each in result.trace.of(ev.FaultStarted)] == [label]
