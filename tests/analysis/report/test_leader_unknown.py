"""The report explains why a manager cannot answer a leader that its log does not list."""

from typing import Any

import swarmsim
from swarmsim.analysis.report.timeline.lines import NoteGroup
from swarmsim.analysis.report.timeline.notes import Note
from swarmsim.analysis.report.timeline.text_cluster import format_leader_unknown
from swarmsim.trace.events import LeaderUnknown, RaftRestarted


def run(managers: int, *timeline: dict[str, Any], duration: str, seed: int = 1) -> swarmsim.Result:
    cluster = {"managers": managers, "workers": 2}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=list(timeline), duration=duration), seed=seed)


def explanation(result: swarmsim.Result) -> list[str]:
    first = next(iter(result.trace.of(LeaderUnknown)))
    return format_leader_unknown(NoteGroup([Note(first.at, first.seq, first.event)]), result.history)


def test_a_manager_that_restarted_with_an_empty_log_is_not_said_to_have_missed_a_join() -> None:
    promote = {"at": "5s", "promote": "w2"}
    started = next(r.at for r in run(3, promote, duration="10s").trace.of(RaftRestarted) if r.event.node == "w2")

    result = run(3, promote, {"at": f"{started + 100}us", "crash": "w2", "for": "2s"}, duration="30s")

    assert explanation(result) == [
        "w2 cannot catch up: it restarted before its log listed any manager",
        "this lasts until w2 leaves and rejoins",
    ]


def test_a_manager_that_was_off_while_the_leader_joined_waits_for_a_leader_that_it_knows() -> None:
    timeline = [
        {"at": "1s", "crash": "m3", "for": "60s"},
        {"at": "5s", "promote": "workers"},
        {"at": "30s", "demote": "m2"},
        {"at": "40s", "demote": "m1", "name": "last"},
    ]

    result = run(3, *timeline, duration="90s", seed=4)  # both promotions finish before the demotions

    assert explanation(result) == [
        "m3 cannot catch up: its log ends before the leader joined",
        "this lasts until a manager that m3 knows becomes leader, or m3 leaves and rejoins",
    ]
