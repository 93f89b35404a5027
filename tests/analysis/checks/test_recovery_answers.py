"""The verdicts of `restored_within` at their boundaries, and what a PASS or an UNKNOWN says."""

from typing import Any

import pytest

from swarmsim.analysis.checks.verdict import BoundExpectation
from swarmsim.trace.events import StoreTurnedBack
from .recovery_story import EXITS_ALONE, RecoveryStory, leader_restored, outage, reachable, restored
from .story import S


# ---- PASS ----
@pytest.mark.parametrize(
    ("e", "seen", "sentence"),
    [
        (restored(5), "after 4.0 s", "web was back at 2 replicas after 4.0 s"),
        (restored(5, from_=10), "after 4.0 s", "web was back at 2 replicas after 4.0 s"),
        (restored(5, names=()), "web after 4.0 s", "web was back at 2 replicas after 4.0 s"),
        (reachable(5), "after 4.0 s", "web was reachable again after 4.0 s"),
        (leader_restored(5), "after 4.0 s", "a leader was working again after 4.0 s"),
    ],
)
def test_a_pass_gives_the_length_the_deadline_and_the_limit(e: BoundExpectation, seen: str, sentence: str) -> None:
    answer = outage(10).loses_leader().at(14).gains_leader().gains().judge(e)

    assert answer.seen == f"{seen}; the deadline was at 15.0 s"
    assert answer.sentence == f"{sentence} (limit 5 s)"


@pytest.mark.parametrize(
    ("e", "sentence"),
    [
        (restored(5, from_=10, after=14), "web was back at 2 replicas after 0.0 s, counted from 14.0 s"),
        (restored(5, from_=10, after=20), "web was already back at 20.0 s, since 14.0 s"),
        (leader_restored(5, from_=10, after=20), "a leader was already back at 20.0 s, since 14.0 s"),
    ],
)
def test_a_recovery_before_the_after_time_has_no_length(e: BoundExpectation, sentence: str) -> None:
    assert outage(10).loses_leader().at(14).gains_leader().gains().judge(e).sentence == f"{sentence} (limit 5 s)"


@pytest.mark.parametrize(("period", "seen"), [({}, "4.0 s, the longest"), ({"after": 10}, "12.0 s, the last")])
def test_a_pass_describes_the_outage_that_came_closest_to_its_deadline(period: dict[str, int], seen: str) -> None:
    answer = outage(10, 14).at(20).loses().at(22).gains().judge(restored(30, **period))

    assert answer.seen == f"after {seen} of 2 outages; the deadline was at 40.0 s"


def test_a_service_that_was_scaled_during_its_outage_is_not_said_to_be_back() -> None:
    answer = outage(10).at(12).update(replicas=1).judge(restored(5))

    assert answer.sentence == "web had 1 replica after 2.0 s, when fewer replicas were desired (limit 5 s)"


@pytest.mark.parametrize(
    ("e", "seen", "sentence", "is_undisturbed"),
    [
        (leader_restored(5), "no outage", "the leader had no outage", True),
        (restored(5, after=20), "no outage", "web had no new outage in that period", True),
        (restored(5, from_=14), "no outage began in that period", "web had no new outage in that period", True),
        (restored(5, from_=13), "no outage began in that period", "web had no new outage in that period", False),
        (restored(5, until=10), "no outage began in that period", "web had no new outage in that period", True),
    ],
)
def test_a_pass_without_an_outage_says_so(e: BoundExpectation, seen: str, sentence: str, is_undisturbed: bool) -> None:
    answer = outage(10, 14).judge(e)

    assert (answer.seen, answer.sentence, answer.undisturbed) == (seen, f"{sentence} (limit 5 s)", is_undisturbed)


def test_a_recovery_passes_even_if_the_run_ends_before_its_deadline() -> None:
    assert outage(10, 14).judge(restored(100, after=10)).seen == "after 4.0 s; the deadline was at 110.0 s"


# ---- FAIL ----
def test_a_failure_tells_a_late_recovery_from_a_lasting_lack_of_replicas() -> None:
    stories = outage(10, 20), outage(10), outage(10).at(20).gains().at(30).loses()

    answers = [story.judge(restored(5)) for story in stories]

    expected = [("met-at-end", False), ("not-met", True), ("met-at-end", False)]
    assert [(answer.variant, answer.lacks_replicas) for answer in answers] == expected


def test_a_failure_of_two_services_is_more_than_one_lack_of_replicas() -> None:
    story = outage(10)
    story.at(20).service("db")

    answer = story.judge(restored(5, names=()))

    assert (answer.culprit, len(answer.late), answer.lacks_replicas) == ("web", 2, False)


def test_the_outages_of_a_crash_loop_count_as_one_and_a_later_one_counts_by_itself() -> None:
    story = RecoveryStory(1, **EXITS_ALONE).at(10).loses(why="exited").at(12).gains().at(22).loses(why="exited")
    story.update(template="t2", ends_alone=False).at(24).gains().at(50).kill().at(52).gains()

    assert story.judge(restored(20)).seen.startswith("after 14.0 s, the longest of 2 outages")


def test_a_crash_loop_that_began_before_from_counts() -> None:
    story = RecoveryStory(1, **EXITS_ALONE).at(10).loses(why="exited").at(12).gains()

    assert story.judge(restored(5, from_=15), end=20).state == "FAIL"


# ---- UNKNOWN ----
@pytest.mark.parametrize(
    ("e", "seen"),
    [
        (restored(0, after=100), "no outage"),
        (restored(0, after=101), "the run ended at 100.0 s, before the `after` time"),
        (restored(5, after=96), "the run ended at 100.0 s, before the deadline, and there was no outage until then"),
        (restored(5, until=100.000001), "no outage began in that period"),
        (restored(5, until=101), "the run ended at 100.0 s, before 101.0 s"),
    ],
)
def test_the_run_must_cover_the_whole_period(e: BoundExpectation, seen: str) -> None:
    answer = RecoveryStory().judge(e)

    assert (answer.state, answer.seen) == ("PASS" if seen.startswith("no outage") else "UNKNOWN", seen)


@pytest.mark.parametrize(
    ("e", "state"),
    [(restored(5, names=()), "UNKNOWN"), (restored(5, names=(), until=5), "PASS"), (restored(5), "PASS")],
)
def test_a_service_is_not_judged_before_its_containers_reach_their_run_time(e: BoundExpectation, state: str) -> None:
    story = RecoveryStory()
    story.service("db", **EXITS_ALONE).running("d1", service="db")

    assert story.judge(e, end=8).state == state


@pytest.mark.parametrize(
    ("e", "period"),
    [
        (restored(5), "outage of web that began at 98.0 s (after `kill` began)"),
        (leader_restored(5), "period without a working leader that began at 98.0 s (after `freeze` began)"),
    ],
)
def test_an_outage_that_is_not_late_yet_is_named_with_its_cause(e: BoundExpectation, period: str) -> None:
    story = outage(98).begins("freeze", "m1")

    assert story.judge(e).seen == f"the run ended 2.0 s into the {period}"


def test_a_start_that_lasts_to_the_end_is_charged_to_the_command_that_asked_for_it() -> None:
    story = RecoveryStory().at(98).update(replicas=3)
    story.task("t3", S.STARTING, name="web.3", slot=3)

    assert story.partition("w2", "2377").judge(restored(5)).seen.endswith("began at 98.0 s (after `update` began)")


def test_one_exit_is_neither_a_crash_loop_nor_caused_by_the_entry_that_started_the_container() -> None:
    story = outage(5, 7, replicas=1, **EXITS_ALONE).at(17, because="kill").loses(why="exited")

    assert story.judge(restored(5), end=19).seen == "the run ended 2.0 s into the outage of web that began at 17.0 s"


def test_a_crash_loop_that_is_not_late_yet_is_named() -> None:
    answer = RecoveryStory(1, **EXITS_ALONE).at(10).loses(why="exited").at(12).gains().judge(restored(5), end=14)

    assert answer.seen.endswith("into the crash loop of web that began at 10.0 s (its containers keep exiting)")


@pytest.mark.parametrize(
    ("spec", "names", "seen"),
    [
        ({}, ("db",), "db never had a replica"),
        ({}, (), "no outage"),
        ({"mode": "global", "constraints": ("node.hostname==w9",)}, (), "db never had a replica"),
        ({"mode": "global", "action": "REMOVE"}, (), "no outage"),
        ({"mode": "replicated-job"}, ("db",), "db is a job, which has no outages"),
        ({}, ("cache",), "cache was never created"),
    ],
)
def test_a_service_needs_a_replica_to_lose_unless_it_is_off_on_purpose(
    spec: dict[str, Any], names: tuple[str, ...], seen: str
) -> None:
    story = RecoveryStory()
    story.service("db", replicas=0, **spec)

    assert story.judge(restored(5, names=names)).seen.partition(";")[0] == seen


@pytest.mark.parametrize(("writes_later", "state"), [(0, "UNKNOWN"), (1, "PASS")])
def test_a_service_that_a_new_swarm_lacks_is_not_restored(writes_later: int, state: str) -> None:
    story = outage(10).at(12).add(StoreTurnedBack("m1", 500))
    story.service(action="REMOVE", index=500 + writes_later)

    assert story.judge(restored(5)).state == state


def test_the_leader_of_a_new_swarm_counts() -> None:
    story = RecoveryStory().at(10).loses_leader().at(12).add(StoreTurnedBack("m1", 500)).gains_leader()

    assert story.judge(leader_restored(5)).state == "PASS"
