"""The rows that show gossip at work, and the figure's panels that depend on what a file asks about."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import History
from swarmsim.analysis.history.beliefs import read_beliefs
from swarmsim.analysis.history.tasks_by_node import TaskActivity
from swarmsim.analysis.plots import run_figure
from swarmsim.analysis.plots.beliefs import belief_rows
from swarmsim.analysis.plots.tasks_by_node import build_rows
from swarmsim.analysis.report.timeline import gossip_notes as gossip
from swarmsim.analysis.report.timeline.wording import timeline_rows
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Trace

CRASH = {"at": "5s", "crash": "w2"}
ASKS = [{"node": "w2", "gossip": "alive", "at": "1s"}]
APP = {"app": {"image": "app:1", "deploy": {"mode": "global"}}}


def run(*timeline: dict[str, Any], managers: int = 1, workers: int = 4, **keys: Any) -> swarmsim.Result:
    cluster = {"managers": managers, "workers": workers}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=list(timeline), **keys))


def rows(result: swarmsim.Result, kind: int, with_details: bool = False) -> list[list[gossip.Step]]:
    groups = timeline_rows(result.history, result.verdicts, (), with_details)
    return [
        group.first.steps for group in groups if group.kind is gossip.GossipNote and group.first.steps[0].kind == kind
    ]


def texts(result: swarmsim.Result) -> str:
    return "\n".join(text.get_text() for axes in run_figure(result).axes for text in axes.texts)


def test_gossip_gets_more_rows_only_if_the_file_asks_or_with_all() -> None:
    plain = run(CRASH)
    waits = run(CRASH, {"when": {"event": "PeerDeclaredDead"}, "recover": "w2"})

    assert not rows(plain, gossip.SUSPECTED)
    assert rows(plain, gossip.SUSPECTED, with_details=True)
    assert rows(waits, gossip.SUSPECTED)


def test_asking_about_gossip_does_not_change_the_digest() -> None:
    assert run(CRASH, duration="30s").digest == run(CRASH, duration="30s", expect=ASKS).digest


def test_only_the_first_suspicion_gets_a_row() -> None:
    result = run(CRASH, expect=ASKS)
    first, _, *_ = result.trace.of(ev.PeerSuspected)

    assert [[step.recorded for step in row] for row in rows(result, gossip.SUSPECTED)] == [[first]]


@pytest.mark.parametrize("other", [{"crash": "w3"}, {"freeze": "w3", "for": "40s"}])
def test_all_nodes_know_when_the_last_running_node_does(other: dict[str, Any]) -> None:
    result = run(CRASH, {"at": "6s", **other}, expect=ASKS)
    declared = [r.at for r in result.trace.of(ev.PeerDeclaredDead) if r.event.peer == "w2" and r.event.node != "w3"]

    known = [row[0].recorded.at for row in rows(result, gossip.DEAD) if row[0].peer == "w2"]

    assert known == [max(declared)]


def test_not_all_nodes_know_while_one_still_reaches_the_peer() -> None:
    assert not rows(run({"at": "5s", "partition": ["w2", "w3"], "for": "30s"}, expect=ASKS), gossip.DEAD)


def test_a_node_that_resumes_refutes_its_death_and_all_hear_of_it() -> None:
    result = run({"at": "5s", "freeze": "w2", "for": "15s"}, expect=ASKS)

    [[refuted]], [[alive]] = rows(result, gossip.REFUTED_DEATH), rows(result, gossip.ALIVE)

    assert (refuted.peer, refuted.recorded.event.incarnation) == ("w2", 2)
    assert 20e6 <= refuted.recorded.at < alive.recorded.at == max(r.at for r in result.trace.of(ev.PeerRecovered))


def test_indirect_probes_around_a_broken_link_share_one_row() -> None:
    result = run({"at": "5s", "loss": "w2", "peers": "w3", "share": "100%", "for": "20s"}, expect=ASKS)

    [row] = rows(result, gossip.SAVED)

    assert {step.peer for step in row} == {"w2", "w3"}
    assert {step.recorded.event.helper for step in row} <= {"m1", "w1", "w4"}
    assert not rows(result, gossip.SUSPECTED)


def test_a_ping_over_tcp_saves_a_node_whose_datagrams_are_blocked() -> None:
    result = run({"at": "5s", "partition": "w2", "port": "7946/udp", "for": "20s"}, expect=ASKS)

    assert {step.recorded.event.fallback for step in rows(result, gossip.SAVED)[0]} == {"TCP"}


def test_tallies_agree_with_the_beliefs_that_expectations_judge() -> None:
    history = run(CRASH, {"at": "20s", "crash": "w3", "for": "5s"}, {"at": "50s", "recover": "w2"}, expect=ASKS).history

    for tally in {tally.recorded.at: tally for tally in read_beliefs(history)["w2"]}.values():
        assert tally.dead == list(history.node_views.beliefs("w2", tally.recorded.at).values()).count("dead")


@pytest.mark.slow
def test_figure_has_the_beliefs_only_if_the_file_asks_about_gossip() -> None:
    result = run(CRASH, expect=ASKS)
    [(peer, tallies)] = belief_rows(result.history).items()

    assert (peer, tallies[0][1:], tallies[-1][1:]) == ("w2", (4, 0, 0), (0, 0, 4))
    assert "Gossip" in texts(result)
    assert "Gossip" not in texts(run(CRASH))


@pytest.mark.slow
def test_figure_has_the_logs_if_the_file_asks_about_caught_up_or_a_write_is_lost() -> None:
    cut = {"at": "10s", "partition": "m1"}
    write = {"at": "11s", "drain": "w1", "via": "m1"}
    asks = [{"node": "m2", "caught_up": True, "at": "end"}]

    assert "Logs" in texts(run(CRASH, managers=3, expect=asks))
    assert "Logs" in texts(run(cut, write, managers=3, services=APP))
    assert "Logs" not in texts(run({"at": "10s", "crash": "m1"}, managers=3, services=APP))


def test_idle_nodes_of_a_large_cluster_share_a_lane() -> None:
    assert [row.name for row in build_rows(run(CRASH, workers=20).history)] == ["w2", "20 idle"]
    assert len(build_rows(run(CRASH).history)) == 5


@pytest.mark.parametrize("has_signal_time", [True, False])
def test_container_on_a_cut_off_node_is_stopping_only_after_the_node_hears_of_it(has_signal_time: bool) -> None:
    trace = Trace()
    for _, at, cause, event in run({"at": "10s", "partition": "w2", "for": "40s"}, services=APP).trace:
        is_old_exit = type(event) is ev.ContainerExited and not has_signal_time
        trace.record(event._replace(signalled_at=None) if is_old_exit else event, at, cause)
    history = History(trace)

    spans = history.tasks_by_node["w2"].counts.spans(0, history.end)
    stopping = [(since, until) for since, until, counts in spans if counts[TaskActivity.STOPPING]]

    assert stopping[0][0] > 50e6
    assert stopping[-1][1] == next(trace.of(ev.ContainerExited)).at
