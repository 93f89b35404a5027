"""A row of the timeline has one time, one actor and one event, and the history's counts."""

import re
import sys
from bisect import bisect_left
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.data.lost_data import find_missing_data
from swarmsim.analysis.history import View
from swarmsim.analysis.history.replication import CatchUp
from swarmsim.analysis.report.page import report_lines
from swarmsim.analysis.report.timeline.lines import NoteGroup
from swarmsim.analysis.report.timeline.notes import AvailabilityChanged, MissedDeadline, NotFired
from swarmsim.analysis.report.timeline.table import _column_services, timeline_lines
from swarmsim.analysis.report.timeline.wording import group_actor, timeline_rows
from swarmsim.api.grouping import group_pairs
from swarmsim.text import format_timestamp
from swarmsim.tools.explore.generators.generate import generate_scenario
from swarmsim.trace import events as ev
from tests.support import nightly
from tests.support.rows import rows
from tests.support.shipped import example_scenarios

SECOND = 1_000_000
FILES = example_scenarios()
WITHOUT_ACTOR = (ev.SwarmReady, ev.HostsReady, ev.SteadyReached, ev.EndlessLoopFound, ev.RunEnded, NotFired)
WEB = {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": 6}}
CRASH = {"at": "10s", "crash": "w1"}
STAGES = ["operator", "API", "Raft", "orchestrator", "allocator", "scheduler", "dispatcher", "agents", "gossip"]


def run(*timeline: dict[str, Any], **keys: Any) -> swarmsim.Result:
    keys = {"cluster": {"managers": 3, "workers": 3}, "services": {"web": WEB}} | keys
    return swarmsim.run(swarmsim.Scenario(timeline=list(timeline), **keys))


def actors(result: swarmsim.Result) -> list[str]:
    return [row.partition(":")[0] for row in rows(result, everything=False)]


def check_causes_come_first(result: swarmsim.Result, table: list[NoteGroup[Any]]) -> None:
    held = [[note.seq for note in row.all_notes if note.is_about_its_event(result.trace)] for row in table]
    first_row = {seq: position for position, seqs in reversed(list(enumerate(held))) for seq in seqs}
    last_row_of_causes = {0: -1}
    for recorded in result.trace:
        last_row_of_causes[recorded.seq] = max(last_row_of_causes[recorded.cause], first_row.get(recorded.cause, -1))
    for position, seqs in enumerate(held):
        assert all(last_row_of_causes[seq] <= position for seq in seqs), table[position]
    containers = (r for r in result.trace.of(ev.ContainerStarted, ev.ContainerExited) if r.seq in first_row)
    for positions in group_pairs((r.event.name, first_row[r.seq]) for r in containers).values():
        assert positions == sorted(positions), "the rows about one replica are out of order"


def check_lasting_changes_have_rows(result: swarmsim.Result, table: list[NoteGroup[Any]]) -> None:
    """A count that lasts a second has an event of some row in that second, unless the desired count changed with it."""
    history, times = result.history, sorted(note.at for row in table for note in row.all_notes)
    for name in _column_services(result):
        available, desired = history.replicas.of(name).counts[View.AVAILABLE], history.services.by_name[name].desired
        for since, until, _ in available.spans(history.entries.steady_at or history.end, history.end):
            if until - since >= SECOND and not any(0 <= since - at < SECOND for at in desired.times):
                assert bisect_left(times, since) < bisect_left(times, since + SECOND), (name, since)


def check_rows(result: swarmsim.Result) -> None:
    history, missing_data = result.history, find_missing_data(result)
    for with_details in (True, False):
        table = timeline_rows(history, result.verdicts, missing_data, with_details)
        check_causes_come_first(result, table)
        check_lasting_changes_have_rows(result, table)
    services = _column_services(result)
    for room in (None, 10**6):
        is_exact = room is None or history.is_raft_only
        expected = []
        for row in timeline_rows(history, result.verdicts, missing_data, room is None):
            assert row.at == min(note.at for note in row.all_notes), row
            if row.kind not in (MissedDeadline, AvailabilityChanged, CatchUp):
                assert len(set(map(type, row.events(history)))) == 1, row
            assert group_actor(row, history) or row.kind in WITHOUT_ACTOR, row
            cells = [format_timestamp(row.at, " s") if is_exact or row.at >= 3600e6 else f"{row.at / 1e6:.1f} s"]
            for name in services:
                service, counts = history.services.by_name[name], history.replicas.of(name).counts
                if service.stored.at(row.at):
                    count = max(counts[view].at(row.at) for view in (View.AVAILABLE, View.SERVING))
                    cells.append(f"{count}/{service.desired.at(row.at)}")
            expected.append(cells)
        lines = timeline_lines(result, missing_data, room)
        assert max(len(line.text) for line in lines) <= 100
        printed = [re.findall(r"\d\S* ?s|\d+/\d+", line.text[: line.text_start]) for line in lines]
        remaining = iter(expected)  # folding may leave out rows
        assert all(cells in remaining for cells in printed if cells)
        assert room or list(filter(None, printed)) == expected


@pytest.mark.parametrize("file", nightly.sample(4, FILES), ids=lambda file: file.stem)
def test_rows_of_shipped_scenarios_have_the_time_and_counts_of_their_first_event(file: Path) -> None:
    check_rows(swarmsim.run(file))


@pytest.mark.parametrize("seed", nightly.first(3, list(range(1, 301))))
def test_rows_of_generated_scenarios_have_the_time_and_counts_of_their_first_event(seed: int) -> None:
    data = generate_scenario(seed, raft_only=seed % 10 == 3)

    check_rows(swarmsim.run(swarmsim.Scenario.from_data(data, "generated"), seed))


def test_a_create_shows_every_stage_and_one_commit() -> None:
    assert actors(swarmsim.run("service-create"))[: len(STAGES)] == STAGES


def test_only_the_first_command_that_adds_tasks_shows_the_stages() -> None:
    names = actors(run(*({"at": f"{at}s", "scale": "web", "replicas": n} for at, n in ((10, 3), (20, 6), (30, 9)))))

    assert names[3:12] == STAGES
    assert names.count("allocator") == names.count("Raft") == 1


def test_gossip_shows_a_death_and_the_spread_of_the_new_address() -> None:
    assert [row for row in rows(swarmsim.run("09-gossip"), everything=False) if row.startswith("gossip")] == [
        "gossip: m1 declares w1 dead",
        "gossip: all running nodes know the address of web.1",
    ]


def test_a_partitioned_node_is_not_said_to_know_an_address() -> None:
    texts = rows(run({"at": "10s", "partition": "w1"}, duration="50s"), everything=False)

    assert any(text.startswith("gossip: 5 nodes know the address") for text in texts)
    assert any(text.startswith("  still running as well: the old web.") for text in texts)


@pytest.mark.parametrize(("limit", "times"), [("10s", ["20.0"]), ("30s", [])])
def test_only_a_missed_deadline_has_a_row(limit: str, times: list[str]) -> None:
    result = run(CRASH, expect=[{"service": "web", "running": 6, "within": limit, "after": "crash"}])

    assert [line.text.split()[0] for line in report_lines(result) if "DEADLINE" in line.text] == times


def test_dockers_count_is_a_detail_and_follows_each_stale_task() -> None:
    result = run(CRASH | {"for": "50s"}, {"at": "20s", "crash": "w2"}, duration="80s")

    assert re.findall(r"docker service ls: web (\d) of 6", "\n".join(rows(result))) == list("66787")
    assert "docker" not in "".join(rows(result, everything=False))


def test_the_count_changes_on_the_row_that_explains_it() -> None:
    lines = timeline_lines(run(CRASH, {"at": "20s", "crash": "w2"}), [], 100)
    cells = [line.text.split()[2:4] for line in lines if "/6" in line.text]

    changes = [" ".join(after) for before, after in pairwise(cells) if before[0] != after[0]]
    assert changes == ["5/6 FAULT", "4/6 FAULT", "5/6 agent", "6/6 agent"]


def test_the_three_services_that_were_affected_most_have_columns() -> None:
    services = {name: {"image": "web:1"} for name in "abcde"}

    result = run({"at": "10s", "kill": ["b.1", "d.1", "e.1"]}, services=services)

    assert timeline_lines(result, [], 100)[1].text.split() == ["time", "b", "d", "e", "who", "what", "happened"]


@pytest.mark.parametrize(("name", "limit"), [("worker-crash", 30), ("leader-crash", 40)])
def test_the_report_of_a_crash_fits_on_a_screen(name: str, limit: int) -> None:
    lines = report_lines(swarmsim.run(name), f"out/{name}-1.svg")

    assert len(lines) <= limit
    assert max(len(line.text) for line in lines) <= 100


@pytest.mark.slow
def test_the_report_of_a_crash_among_60_workers_has_at_most_45_lines() -> None:
    data = dict(swarmsim.run("worker-crash").scenario.data)
    data["cluster"] = data["cluster"] | {"workers": 60}
    data["services"] = {"web": data["services"]["web"] | {"deploy": {"replicas": 600}}}
    data["expect"] = [e | {"running": 600} if e.get("running") == 12 else e for e in data["expect"]]

    assert len(report_lines(swarmsim.run(swarmsim.Scenario.from_data(data, "large")), "out/large-1.svg")) <= 45


def test_rows_wrap_in_a_terminal_of_80_columns(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)

    assert max(len(line.text) for line in timeline_lines(run(CRASH), [], 100)) <= 80


@pytest.mark.parametrize("seed", [63, 170, 361])
def test_no_row_of_new_roles_follows_its_own_effect(seed: int) -> None:
    check_rows(swarmsim.run(swarmsim.Scenario.from_data(generate_scenario(seed, raft_only=True), "generated"), seed))


def test_the_old_task_is_the_one_that_was_created_first() -> None:
    web = {"image": "nginx:1.27", "deploy": {"replicas": 3, "placement": {"constraints": ["node.role==worker"]}}}
    scales = ({"at": at, "scale": "web", "replicas": n} for at, n in (("10s", 10), ("10.2s", 2), ("10.4s", 5)))
    result = run(*scales, services={"web": web})
    created = [r.event for r in result.trace.of(ev.TaskChanged) if r.event.action == "CREATE"]
    first, second = (result.history.tasks.by_id[e.task].last.node for e in created if e.name == "web.4")

    (line,) = (text for text in rows(result, everything=False) if "as well" in text)

    assert f"the new web.4 on {second}" in line
    assert [each.old_node for each in result.history.duplicates if each.replica == "web.4"] == [first]


def test_a_services_column_shows_a_surplus() -> None:
    web = {"image": "web:1", "deploy": {"update_config": {"order": "start-first"}}, "x-sim": {"stop": "5s"}}
    result = run({"at": "10s", "update": "web", "image": "web:2"}, services={"web": web})

    lines = timeline_lines(result, find_missing_data(result), 1000)

    assert {count for line in lines for count in re.findall(r"\d+/\d+", line.text[: line.text_start])} == {"1/1", "2/1"}
