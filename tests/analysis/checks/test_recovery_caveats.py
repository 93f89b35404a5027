"""A PASS of `restored_within` or `reachable_within` says what it leaves out (docs/measures.md)."""

from typing import Any

import pytest

from swarmsim.analysis.checks.expectations.recoveries import loses_requests
from swarmsim.trace.events import HostCrashed, HostStarted, NodeLeft, PortBlocked
from .recovery_story import EXITS_ALONE, RecoveryStory, reachable, restored
from .story import S, us

PORT_80 = ("*:80->8080/tcp",)
#: Periods of an expectation, and whether each overlaps the time from 10 s to 30 s.
PERIODS = [({}, True), ({"from_": 20}, True), ({"from_": 30}, False), ({"until": 10}, False), ({"until": 11}, True)]


def blocked(node: str, port: str = "4789", **spec: Any) -> RecoveryStory:
    return RecoveryStory(**spec).at(10).partition(node, port).at(30).ends("partition")


def unpublished() -> RecoveryStory:
    return RecoveryStory(ports=PORT_80).at(10).update(ports=())


def global_service_loses_w1() -> RecoveryStory:
    story = RecoveryStory(3, mode="global", constraints=("node.role==worker",))
    return story.at(10).begins("crash", "w1").add(HostCrashed("w1", "power")).loses(why="crash")


# ---- clients ----
@pytest.mark.parametrize(("period", "overlaps"), [*PERIODS, ({"after": 10}, True), ({"after": 9}, False)])
def test_clients_that_a_blocked_port_leaves_out_are_named(period: dict[str, int], overlaps: bool) -> None:
    caveat = "clients on w3 were left out for 20.0 s from 10.0 s, because overlay traffic or gossip was blocked"

    assert blocked("w3").judge(reachable(5, **period)).caveat == (caveat if overlaps else "")


@pytest.mark.parametrize(("port", "limit"), [("2377", 5), ("4789", 20)])
def test_a_short_block_or_one_of_the_control_port_leaves_out_no_clients(port: str, limit: int) -> None:
    assert blocked("w3", port).judge(reachable(limit)).seen == "no outage"


@pytest.mark.parametrize(("period", "overlaps"), [*PERIODS, ({"after": 10}, True), ({"after": 9}, False)])
def test_a_port_that_is_not_published_for_too_long_is_named(period: dict[str, int], overlaps: bool) -> None:
    answer = unpublished().at(30).update(ports=PORT_80).judge(reachable(5, **period))

    assert answer.caveat == ("web did not publish port 80/tcp for 20.0 s from 10.0 s" if overlaps else "")


def test_a_port_that_is_gone_for_good_is_named_whatever_the_limit() -> None:
    assert unpublished().judge(reachable(500)).caveat == "web stopped publishing port 80/tcp at 10.0 s"


# ---- restored, but not reachable ----
@pytest.mark.parametrize(("replicas", "verb"), [(1, "could not reach"), (2, "could not always reach")])
def test_replicas_that_run_but_are_unreachable_are_a_caveat(replicas: int, verb: str) -> None:
    answer = blocked("w1", replicas=replicas).judge(restored(5))

    assert (answer.state, answer.caveat_kind, answer.undisturbed) == ("PASS", "restored-but-unreachable", False)
    assert answer.caveat.startswith(f"clients {verb} web for 20.0 s from 10.0 s (after `partition` began); replicas")


@pytest.mark.parametrize(
    ("limit", "text"),
    [
        (5, "began); replicas missing at the deadline: "),
        (4, "began); it began after the deadline, but has no new cause; replicas missing at its start: "),
    ],
)
def test_the_caveat_says_if_the_route_was_lost_only_after_the_deadline(limit: int, text: str) -> None:
    story = RecoveryStory().at(10).partition("w1", "2377").at(15).add(PortBlocked("partition", "4789"))

    assert text in story.judge(restored(limit, after=10)).caveat


def test_a_short_gap_in_an_outage_is_not_described_as_lost_requests() -> None:
    answer = blocked("w1").at(30.5).partition("w1", "4789").judge(restored(20))

    assert answer.caveat.startswith("clients could not always reach web for 90.0 s from 10.0 s to the end")
    assert "requests" not in answer.caveat


@pytest.mark.parametrize("is_healed", [True, False])
def test_a_crash_loop_lasts_for_clients_until_they_reach_the_new_version(is_healed: bool) -> None:
    story = RecoveryStory(1, **EXITS_ALONE).at(10).loses(why="exited").at(12).gains().at(22).loses(why="exited")
    story.update(template="t2", ends_alone=False).at(23).partition("w1", "4789").at(24).gains()
    if is_healed:
        story.at(50).ends("partition")

    caveat = story.judge(restored(20)).caveat

    assert ("that began at 10.0 s (its containers keep exiting) lasted 40.0 s;" in caveat) == is_healed
    assert bool(caveat) == is_healed  # a service that stays unreachable fails the check *harm* instead


def test_a_pass_says_if_the_run_ended_before_the_replicas_were_reachable() -> None:
    answer = RecoveryStory().at(98).partition("w1", "4789").judge(restored(5))

    period = "the period in which clients could not reach web that began at 98.0 s (after `partition` began)"
    assert (answer.seen, answer.caveat) == (f"no outage, but the run ended 2.0 s into {period}", "")


def test_lost_requests_are_a_caveat_and_are_charged_to_the_network_fault() -> None:
    story = RecoveryStory().at(5).partition("w3", "2377", share_ppm=500_000).at(10).client("w3")

    assert story.judge(restored(5)).caveat == (
        "clients could not always reach web for 90.0 s from 10.0 s to the end (after `partition` began); "
        "at the deadline, all replicas answered some nodes, but requests through other nodes were lost"
    )


def test_requests_are_lost_from_when_the_first_answer_is_due_until_one_is_served() -> None:
    history = RecoveryStory().at(10).client("w3", takes=2).at(20).update(replicas=3).gains(3).history()

    times = us(12) - 1, us(12), us(20) - 1, us(20)
    assert [loses_requests("web", at, history) for at in times] == [False, True, True, False]


def test_a_request_whose_answer_is_due_when_the_run_ends_is_no_outage() -> None:
    assert RecoveryStory().at(98).client("w3", takes=2).judge(reachable(5)).seen == "no outage"


# ---- replicas that are excused ----
@pytest.mark.parametrize("limit", [5, 500])
def test_an_expectation_on_all_services_names_the_replica_whose_node_stays_away(limit: int) -> None:
    answer = global_service_loses_w1().judge(restored(limit, names=()))

    assert answer.sentence.startswith("only the replicas of nodes that were away were missing (limit ")
    assert answer.seen == (
        "only the replicas of nodes that were away were missing, "
        "but the outage of web lasted from 10.0 s to the end, and the node of web.w1 was away"
    )


@pytest.mark.parametrize("period", [{}, {"after": 10}])
@pytest.mark.parametrize(
    ("limit", "state", "caveat"),
    [
        (4, "FAIL", ""),
        (5, "PASS", "the outage of web lasted from 10.0 s to 35.0 s, and the node of web.w1 was away"),
        (25, "PASS", ""),
    ],
)
def test_a_replica_gets_the_whole_limit_when_its_node_is_back(
    period: dict[str, int], limit: int, state: str, caveat: str
) -> None:
    story = global_service_loses_w1().at(30).ends("crash").add(HostStarted("w1")).at(35).gains()

    answer = story.judge(restored(limit, names=(), **period))

    assert (answer.state, answer.caveat) == (state, caveat)


def test_a_later_update_does_not_excuse_the_replica_of_a_node_that_is_back() -> None:
    story = global_service_loses_w1().at(30).ends("crash").add(HostStarted("w1"))
    story.update(template="t2").task("t4", S.STARTING, name="web.w1", slot=0)

    assert story.judge(restored(5, names=(), after=10)).state == "FAIL"


def test_a_named_global_service_is_not_excused_by_a_node_that_is_away() -> None:
    assert global_service_loses_w1().judge(restored(5)).state == "FAIL"


@pytest.mark.parametrize(("left_at", "why"), [(12, "w1 left the swarm"), (13, "the service no longer needed w1")])
def test_a_node_that_leaves_later_did_not_end_the_outage(left_at: int, why: str) -> None:
    story = global_service_loses_w1().at(12).update(constraints=("node.role==worker", "node.hostname!=w1"))
    story.at(left_at).add(NodeLeft("w1"))

    assert story.judge(restored(5)).caveat == f"the outage that began at 10.0 s ended only because {why}"


@pytest.mark.parametrize(
    ("after", "limit", "has_caveat"), [(10, 0, True), (10, 5, True), (10, 10, False), (9, 5, False)]
)
def test_replicas_that_are_starting_at_the_deadline_are_a_caveat(after: int, limit: int, has_caveat: bool) -> None:
    story = RecoveryStory().at(10).update(replicas=3)
    story.task("t3", S.STARTING, name="web.3", slot=3).at(20).task("t3").runs("t3", name="web.3")

    answer = story.judge(restored(limit, after=after))

    caveat = "web had only 2 of 3 replicas at the deadline, because the others were starting"
    assert answer.caveat == (caveat if has_caveat else "")


def test_a_replica_that_has_a_limit_of_its_own_is_not_reported_as_starting() -> None:
    story = RecoveryStory().at(10).begins("freeze", "w1").at(14).ends("freeze").loses().at(18).gains()

    assert story.judge(restored(5, after=10)).seen == "after 8.0 s; the deadline was at 19.0 s"


def test_a_replica_that_a_later_entry_took_is_not_reported_as_starting() -> None:
    story = RecoveryStory().at(5).begins("crash", "w1").loses().at(10).ends("crash").at(12).kill(2).at(15).gains()

    assert story.judge(restored(5, after=10, entry="crash")).caveat == ""
