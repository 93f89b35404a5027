"""The timeline tells each event once, at its own time, and only as far as the trace decides it."""

import re
from itertools import pairwise
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.logs import CommittedEntry
from swarmsim.analysis.report.columns import format_cell
from swarmsim.analysis.report.timeline.gossip_notes import GossipNote
from swarmsim.analysis.report.timeline.lines import NoteGroup
from swarmsim.analysis.report.timeline.notes import CountedEvent
from swarmsim.analysis.report.timeline.raft_notes import NewRoles
from swarmsim.analysis.report.timeline.table import timeline_lines
from swarmsim.analysis.report.timeline.wording import format_group, timeline_rows
from swarmsim.text import format_timestamp
from swarmsim.trace import events as ev

pytestmark = pytest.mark.slow

WORKERS = {"managers": 1, "workers": 3}


def run(seed: int = 1, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**keys), seed=seed)


def servers(count: int, *timeline: dict[str, Any], seed: int = 1, **raft: Any) -> swarmsim.Result:
    cluster = {"managers": count, "raft": {"rules": "textbook", **raft}}
    return run(seed, cluster=cluster, timeline=timeline, duration="2s")


def table(result: swarmsim.Result, kind: type | None = None) -> list[NoteGroup[Any]]:
    return [row for row in timeline_rows(result.history, result.verdicts, (), False) if kind in (None, row.kind)]


def text(result: swarmsim.Result, kind: type) -> str:
    return format_group(table(result, kind)[0], result.history)[0]


def test_a_service_in_an_expectation_gets_the_first_column() -> None:
    pinned = {"image": "a:1", "deploy": {"placement": {"constraints": ["node.hostname == w1"]}}}
    services = dict.fromkeys(("aa", "bb", "cc"), pinned) | {"web": {"image": "web:1", "deploy": {"replicas": 4}}}
    timeline, expect = [{"at": "10s", "crash": "w1", "for": "40s"}], [{"service": "web", "running": "2..", "at": "20s"}]
    result = run(cluster=WORKERS, services=services, timeline=timeline, expect=expect)

    heading = timeline_lines(result, (), 60)[1]

    assert heading.text.split()[:2] == ["time", "web"]


@pytest.mark.parametrize(
    ("fields", "own_rows"), [({"action": "CREATE"}, 0), ({"now": "ASSIGNED"}, 0), ({"now": "PENDING", "was": "NEW"}, 1)]
)
def test_a_counted_write_has_a_row_unless_the_row_of_its_decision_tells_it(
    fields: dict[str, str], own_rows: int
) -> None:
    services = {"web": {"image": "web:1", "deploy": {"replicas": 4}}}
    expect = [{"event": "TaskChanged", "count": "1..", "from": "crash", **fields}]
    result = run(cluster=WORKERS, services=services, timeline=[{"at": "10s", "crash": "w1"}], expect=expect)

    assert result.verdicts[0].counted
    assert len(table(result, CountedEvent)) == own_rows


def test_the_rows_have_as_many_indirect_probes_as_were_counted() -> None:
    timeline = [{"at": "10s", "loss": "w1", "peers": "w2", "share": "100%", "for": "20s"}]
    result = run(cluster=WORKERS, timeline=timeline, expect=[{"event": "ProbeRescued", "count": "2.."}], duration="40s")

    told = [step.recorded.seq for row in table(result, GossipNote) for step in row.first.steps]
    told += [note.seq for row in table(result, CountedEvent) for note in row.all_notes]

    assert sorted(told) == list(result.verdicts[0].counted)


@pytest.mark.parametrize("count", [3, 5])
def test_a_vote_that_is_still_on_its_way_is_not_named(count: int) -> None:
    slow = {"at": "0s", "delay": "m2", "direction": "out", "by": "50ms", "for": "1s"}
    result = servers(count, slow, {"at": "10ms", "campaign": "m1"}, elected=False)
    won = next(iter(result.trace.of(ev.BecameLeader)))

    named = set(re.findall(r"m\d", text(result, ev.BecameLeader)))

    assert "m2" in {vote.event.node for vote in result.trace.of(ev.VoteGranted) if vote.at < won.at}
    assert named == {"m1", result.trace[won.cause].event.node}
    assert "m2" not in named


def test_a_row_of_several_servers_says_when_the_last_one_applied_the_change() -> None:
    result = servers(4, {"at": "1s", "change_members": "m1", "add": ["m4"]}, spare=["m4"])

    row = table(result, ev.MembershipChanged)[0]

    assert row.until > row.at
    assert format_timestamp(row.until, " s") in text(result, ev.MembershipChanged)


@pytest.mark.parametrize("seed", range(1, 6))
def test_a_column_changes_only_on_a_row_about_that_change(seed: int) -> None:
    result = servers(4, {"at": "10ms", "campaign": ["m1", "m4"]}, seed=seed, elected=False)
    history, rows = result.history, table(result)

    for before, row in pairwise(rows):
        earlier = {name: format_cell(history, name, before.at) for name in history.nodes.by_name}
        changed = {name for name, cell in earlier.items() if cell != format_cell(history, name, row.at)}
        if row.kind is NewRoles:
            assert changed == {name for names in row.first.nodes.values() for name in names}
        elif row.kind is not ev.BecameLeader:
            assert all(format_cell(history, name, row.at - 1) == earlier[name] for name in changed)
    assert table(result, NewRoles)


def test_one_commit_is_one_row_with_the_term_of_its_last_entry() -> None:
    result = servers(3, {"at": "10ms", "campaign": "m1"}, logs={name: [1, 2, 4] for name in ("m1", "m2", "m3")})

    (row,) = table(result, CommittedEntry)

    assert [fact.index for fact in row.facts] == [1, 2, 3, 4]
    assert re.findall(r"term (\d+)", text(result, CommittedEntry)) == ["5"]
