"""Raft's rare events have a row, and a failed election or a surprising DOWN has its reason."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import History
from swarmsim.analysis.history.logs import LogOverwrite
from swarmsim.analysis.history.replication import CatchUp
from swarmsim.analysis.history.silences import NoVote, Silences
from swarmsim.analysis.report.timeline.lines import NoteGroup
from swarmsim.analysis.report.timeline.notes import NodeDown
from swarmsim.analysis.report.timeline.raft_notes import CommittedLate, GroupChanged, LeaderBackoff, WriteStalled
from swarmsim.analysis.report.timeline.wording import format_group, timeline_rows
from swarmsim.tools.explore.generators.generate import generate_scenario
from swarmsim.trace import events as ev
from swarmsim.trace.reader import read_trace
from tests.support import nightly
from tests.support.shipped import example_scenarios

FILES = example_scenarios()
RARE = (WriteStalled, CommittedLate, CatchUp, LogOverwrite, GroupChanged, LeaderBackoff)
SCALE = {"at": "12s", "scale": "app", "replicas": 4, "via": "m1"}


def run(*timeline: dict[str, Any], seed: int = 1, duration: str = "200s", **cluster: Any) -> History:
    keys: dict[str, Any] = {"cluster": {"managers": 3} | cluster, "timeline": list(timeline), "duration": duration}
    if "only" not in cluster:
        keys["cluster"].setdefault("workers", 2)
        keys["services"] = {"app": {"image": "app:1", "deploy": {"replicas": 2}}}
    return swarmsim.run(swarmsim.Scenario(**keys), seed).history


def rows_of(history: History, *kinds: type) -> list[NoteGroup[Any]]:
    return [row for row in timeline_rows(history, [], [], with_details=False) if row.kind in kinds]


def text_of(row: NoteGroup[Any], history: History) -> str:
    return " / ".join(format_group(row, history, with_details=False))


def numbers(text: str) -> list[int]:
    return [int(number) for number in re.findall(r"(?<![\w.-])\d+(?![\w.])", text)]


def first_reasons(history: History, node: str) -> dict[str, NoVote]:
    candidacy = next(r for r in history.trace.of(ev.BecameCandidate) if r.event.node == node)
    return {name: vote.why for name, vote in Silences(history).missing_votes(candidacy).items()}


def test_ordinary_commits_have_no_row() -> None:
    assert not rows_of(run(SCALE, {"at": "20s", "crash": "w1"}), *RARE)


def test_write_of_an_isolated_leader_stalls_and_is_replaced() -> None:
    history = run({"at": "11s", "partition": "m1", "for": "40s"}, SCALE)

    [stalled], [replaced] = rows_of(history, WriteStalled), rows_of(history, LogOverwrite)
    write = stalled.first.write
    assert (stalled.at // 10**6, write.stored_by, write.committed) == (12, ["m1"], None)
    assert (replaced.first.node, replaced.first.lost) == ("m1", {write.index: write.term})
    assert not rows_of(history, CommittedLate)


def test_raft_only_write_that_a_minority_stores_has_a_row() -> None:
    split = {"at": "1s", "partition": [["m1", "m2"], ["m3", "m4", "m5"]]}
    history = run(split, {"at": "1100ms", "propose": "m1"}, only="raft", managers=5, duration="5s")

    assert [row.first.write.stored_by for row in rows_of(history, WriteStalled)] == [["m1", "m2"]]


def test_overwrite_follows_the_entries_that_cause_it() -> None:
    split = {"at": "1s", "partition": ["m1", "m2"], "for": "2s"}
    writes = [{"at": "2s", "propose": "m1"}, {"at": "2500ms", "propose": "leader"}]
    timing = {"rules": "paper", "tick": "clock", "election": "150ms..300ms", "heartbeat": "50ms", "check_quorum": False}
    history = run(split, *writes, only="raft", managers=5, raft=timing, duration="6s")

    rows = rows_of(history, CatchUp, LogOverwrite)
    for node in ("m1", "m2"):
        kinds = [row.kind for row in rows if node in {event.node for event in row.events(history)}]
        assert kinds == [CatchUp, LogOverwrite]


def test_late_commit_has_a_row_and_dates_the_down_that_it_holds() -> None:
    history = run({"at": "10s", "partition": [["m1", "m2"], ["m3", "m4"]], "for": "90s"}, managers=4, workers=0)

    [late] = rows_of(history, CommittedLate)
    expiry = history.trace[late.first.write.appended.cause]
    down = next(row for row in rows_of(history, NodeDown) if row.first.node == expiry.event.node)
    assert expiry.at + 70_000_000 < late.at == down.at
    assert f"{expiry.at / 1e6:.1f} s" in text_of(down, history)


@pytest.mark.parametrize("away", ["3s", "40s"])
def test_follower_that_returns_gets_the_entries_that_it_missed(away: str) -> None:
    history = run({"at": "11s", "crash": "m2", "for": away}, SCALE)

    [row] = rows_of(history, CatchUp)
    appends = [r.event for r in history.trace.of(ev.EntriesAppended) if r.event.node == "m2" and r.at > 11_000_000]
    assert numbers(text_of(row, history)) == [len(appends[0].terms)]


def test_follower_behind_a_compacted_log_gets_a_snapshot() -> None:
    compaction = {"snapshot_interval": 5, "log_entries_for_slow_followers": 1}
    history = run({"at": "11s", "crash": "m2", "for": "40s"}, SCALE, swarm=compaction)

    [installed] = history.trace.of(ev.SnapshotInstalled)
    assert numbers(text_of(rows_of(history, CatchUp)[0], history))[0] == installed.event.index


def test_backoff_from_the_leader_is_shown_by_default() -> None:
    history = run({"at": "10s", "partition": "m3", "for": "90s"})

    [row] = rows_of(history, LeaderBackoff)
    waits = [r.event.wait for r in history.trace.of(ev.ConnectionDelayed) if r.event[:2] == ("m1", "m3")]
    assert f"{waits[0] / 1e6:.1f} s" in text_of(row, history)


def test_step_down_names_the_server_with_the_higher_term() -> None:
    history = run({"at": "10s", "partition": "m3", "for": "90s"})

    row = rows_of(history, ev.SteppedDown)[0]
    term = history.nodes.by_name["m3"].term.at(row.at)
    assert (row.first.peer, numbers(text_of(row, history))) == ("m3", [term])


def test_handover_names_the_successor_and_no_lost_term() -> None:
    history = run({"at": "10s", "demote": "m1"})

    [row] = rows_of(history, ev.SteppedDown)
    assert history.nodes.leader.at(history.end) in text_of(row, history)
    assert not numbers(text_of(row, history))


def test_each_change_of_the_group_has_one_row_with_its_quorum() -> None:
    history = run({"at": "10s", "promote": "w1"}, {"at": "30s", "demote": "m3"})

    changes = rows_of(history, GroupChanged)
    assert [(row.first.added, row.first.removed) for row in changes] == [(["w1"], []), ([], ["m3"])]
    assert [numbers(text_of(row, history)) for row in changes] == [[3, 4], [2, 3]]
    assert [row.first.is_new for row in rows_of(history, CatchUp)] == [True]


def test_forced_cluster_adds_no_members() -> None:
    history = run({"at": "10s", "crash": ["m1", "m2"]}, {"at": "30s", "init_swarm": "m3", "force_new_cluster": True})

    assert not rows_of(history, GroupChanged, CatchUp)


def test_candidate_with_an_older_log_is_refused() -> None:
    steps = ({"at": "1s", "propose": "m1"}, {"at": "1300ms", "crash": "m1"}, {"at": "2s", "campaign": "m3"})
    history = run(
        {"at": "500ms", "partition": "m3", "for": "1s"},
        *steps,
        only="raft",
        duration="3s",
        raft={"check_quorum": False},
    )

    assert first_reasons(history, "m3") == {"m1": NoVote.OFF, "m2": NoVote.OLDER_LOG}


def test_requests_over_slow_links_fail_the_health_check() -> None:
    history = run({"at": "5s", "delay": "managers", "peers": "managers", "by": "2s"}, {"at": "6s", "crash": "m1"})

    assert first_reasons(history, "m2") == {"m1": NoVote.OFF, "m3": NoVote.HEALTH_CHECK}


def test_follower_with_a_leader_ignores_the_candidate() -> None:
    history = run({"at": "5s", "partition": "m3", "peers": "m1"})

    assert first_reasons(history, "m3") == {"m1": NoVote.CUT_OFF, "m2": NoVote.LEASE}


def test_only_a_healthy_node_gets_a_reason_for_being_down() -> None:
    steps = ({"at": "10s", "crash": ["m1", "m2"]}, {"at": "70s", "init_swarm": "m3", "force_new_cluster": True})
    history = run(*steps, workers=12)

    has_reason = {row.first.node: " / " in text_of(row, history) for row in rows_of(history, NodeDown)}
    assert set(has_reason) > {"m1", "m2"}
    assert has_reason == {node: node.startswith("w") for node in has_reason}


def test_trace_without_the_new_fields_keeps_its_digest_and_rows() -> None:
    history = run({"at": "10s", "partition": "m3", "for": "90s"})
    new = {*ev.UNHASHED_FIELDS[ev.SteppedDown], *ev.UNHASHED_FIELDS[ev.BecameCandidate]}
    events = [json.loads(line) for line in history.trace.lines()]
    for event in events:
        for field in new if event["ev"] in ("SteppedDown", "BecameCandidate") else ():
            event.pop(field, None)

    old = History(read_trace(map(json.dumps, events), "old.jsonl"))

    assert old.trace.digest() == history.trace.digest()
    assert not numbers(text_of(rows_of(old, ev.SteppedDown)[0], old))


# ---- agreement with the trace ----------------------------------------------------------------------------


def check_against_trace(history: History) -> None:
    for row in rows_of(history, *RARE, ev.SteppedDown, ev.BecameCandidate):
        text = text_of(row, history)
        if row.kind is CatchUp:
            check_catch_up(row, text, history)
        elif row.kind in (WriteStalled, CommittedLate):
            check_writes(row, history)
        elif row.kind is GroupChanged:
            size = len(history.trace[row.seq].event.members)
            assert numbers(text) == [size // 2 + 1, size]
        elif row.kind is LogOverwrite and "never committed" in text:
            assert applied(history, row.at).isdisjoint(row.first.lost.items())
        elif row.kind is ev.SteppedDown and (claim := re.search(r"(\S+) has the higher term (\d+)", text)):
            assert row.first.term < int(claim[2]) <= max(history.nodes.by_name[claim[1]].term.values)
        elif row.kind is ev.BecameCandidate:
            check_voters(row, text, history)


def applied(history: History, until: int) -> set[tuple[int, int]]:
    events = (r.event for r in history.trace.of(ev.EntriesApplied) if r.at <= until)
    return {position for e in events for position in enumerate(e.terms, e.first)}


def check_catch_up(row: NoteGroup[CatchUp], text: str, history: History) -> None:
    events = row.events(history)
    snapshot = max((e.index for e in events if type(e) is ev.SnapshotInstalled), default=0)
    indexes = {i for e in events if type(e) is ev.EntriesAppended for i, _ in enumerate(e.terms, e.first)}
    count = len([index for index in indexes if index > snapshot])
    assert numbers(text.partition(" / ")[0]) == [snapshot] * (snapshot > 0) + [count] * (count > 1)
    assert row.first.leader != events[0].node
    assert "leader" in history.nodes.by_name[row.first.leader].role.values


def check_writes(row: NoteGroup[Any], history: History) -> None:
    for note in row.notes:
        write = note.fact.write
        position = write.index, write.term
        appends = [
            r for r in history.trace.of(ev.EntriesAppended) if position in enumerate(r.event.terms, r.event.first)
        ]
        at_once = {r.event.node for r in appends if r.at < write.appended.at + 500_000 and r.event.term == write.term}
        assert at_once <= set(write.stored_by) <= {r.event.node for r in appends}
        assert "leader" in history.nodes.by_name[write.leader].role.values
        if row.kind is CommittedLate:
            assert position in applied(history, note.at) - applied(history, note.at - 1)


def check_voters(row: NoteGroup[ev.BecameCandidate], text: str, history: History) -> None:
    elections = {(note.fact.node, note.fact.term) for note in row.all_notes if type(note.fact) is ev.BecameCandidate}
    refusals = [r.event for r in history.trace.of(ev.VoteRefused) if (r.event.candidate, r.event.term) in elections]
    for voters, reason in re.findall(r"(\w+(?:, \w+)*(?: and \w+)?) refuses?, as (\S+ \w+)", text):
        why = "voted" if "voted" in reason else "its log"
        named = set(re.findall(r"\w+", voters)) & set(history.nodes.by_name)
        assert named <= {refusal.node for refusal in refusals if refusal.why.startswith(why)}
    assert {int(term) for term in re.findall(r"in term (\d+)", text)} <= {term for _, term in elections}


@pytest.mark.parametrize("path", nightly.sample(3, FILES), ids=lambda path: path.stem)
@pytest.mark.slow
def test_raft_rows_of_shipped_scenarios_agree_with_the_trace(path: Path) -> None:
    check_against_trace(swarmsim.run(swarmsim.load(path), 1).history)


@pytest.mark.parametrize("seed", nightly.first(6, range(300)))
@pytest.mark.slow
def test_raft_rows_of_generated_scenarios_agree_with_the_trace(seed: int) -> None:
    data = generate_scenario(seed, raft_only=seed % 3 == 0)
    check_against_trace(swarmsim.run(swarmsim.Scenario(**data), seed).history)
