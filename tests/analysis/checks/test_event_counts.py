"""The verdicts on numbers of events and of lost requests, and their explanations."""

import pytest

from swarmsim.analysis.checks.expectations.counters import why_requests_prove_nothing
from swarmsim.trace.events import (
    BecameLeader,
    ClientStarted,
    ContainerExited,
    EndpointDropped,
    EndpointLearned,
)
from tests.analysis.checks.story import Story, us
from tests.analysis.checks.web_story import WebStory, crash, fail, failure_of, history_of, outage, verdict_on
from tests.support.entries import fault_started

REQUESTS = "{at: 2s, request: web, rate: 1/s}"
NO_LOSS = "service: web, lost: 0"


def test_a_count_leaves_out_an_event_at_until() -> None:
    failure = failure_of(outage(10, 20), "service: web, started: 1, from: 5s, until: 20s")

    assert failure.headline.endswith("but there were 0")


@pytest.mark.parametrize(("period", "seen"), [("", "2 in all"), ("until: 60s", "1 between 0.0 s and 60.0 s")])
def test_only_a_count_without_until_includes_the_last_instant(period: str, seen: str) -> None:
    assert verdict_on(outage(10, 60), f"service: web, started: 1..2, {period}").seen == seen


def test_the_first_surplus_container_of_the_service_is_named() -> None:
    story = WebStory().at(5).step("update").at(10).service("db").running("d1", service="db")
    story.service(replicas=2).running("t2", "w2", slot=2)

    failure = failure_of(story, "service: web, started: 1")

    assert failure.sentences == (
        "The first one too many was web.2 on w2, at 10.0 s.",
        "The change at 10.0 s was due to `update web`.",
    )


def election() -> Story:
    return crash(WebStory().at(10), "m1").at(20).add(BecameLeader("m2", 3))


@pytest.mark.parametrize(
    ("period", "seen"),
    [
        ("", "1 in all"),
        ("until: 10s", "m1 led throughout"),
        ("from: 10s, until: 20s", "no other manager became leader"),
    ],
)
def test_a_period_without_elections_is_described_by_its_leader(period: str, seen: str) -> None:
    assert verdict_on(election(), f"leader_changes: ..1, {period}").seen == seen


def test_a_wrong_number_of_elections_is_explained_only_by_them() -> None:
    assert failure_of(election(), "leader_changes: 0").causes[-1].endswith("m2 was elected at 20.0 s.")
    assert failure_of(WebStory().at(5).step("pause", "w2"), "leader_changes: 1").causes == ()


# ---- whether the requests tested anything ----
def client(until: float = 60, every: float = 1, takes: float = 0, service: str = "web") -> ClientStarted:
    """Return a client that sends its requests to w2."""
    return ClientStarted("request", service, "", ("w2",), 80, False, 1, us(every), us(takes), us(until))


def short_fault(story: Story) -> Story:
    return story.at(10).fault("slow", "m3").at(11).fault_ends("slow", "m3")


def objection(story: Story) -> str:
    return why_requests_prove_nothing("web", history_of(story))


@pytest.mark.parametrize(
    ("until", "every", "reason"),
    [
        (30, 1, ""),
        (29, 1, "the client stopped at 29.0 s, and missed part of the outage that began at 20.0 s"),
        (20, 1, "the client stopped at 20.0 s, and missed the outage that began at 20.0 s"),
        (60, 28, "no request was sent in the outage that began at 20.0 s"),
    ],
)
def test_a_client_must_send_during_an_outage_and_until_its_end(until: int, every: int, reason: str) -> None:
    story = short_fault(WebStory().at(2).add(client(until, every)))
    fail(story.at(20)).at(30).running("t2")

    assert objection(story) == reason


@pytest.mark.parametrize(
    ("until", "reason"), [(10, "the client stopped at 10.0 s, before the first fault or command at 10.0 s"), (11, "")]
)
def test_a_client_must_outlast_the_beginning_of_the_first_entry(until: int, reason: str) -> None:
    assert objection(short_fault(WebStory().at(2).add(client(until)))) == reason


def test_a_client_may_miss_an_outage_that_is_over_at_the_first_entry() -> None:
    story = fail(WebStory().add(client(until=3)).at(5)).at(10).running("t2").add(client())

    assert objection(short_fault(story)) == ""


@pytest.mark.parametrize(("start", "reason"), [(29, ""), (30, "nothing happened while the client was sending")])
def test_a_client_must_start_before_everything_is_over(start: int, reason: str) -> None:
    story = fail(short_fault(WebStory()).at(20)).at(start).add(client()).at(30).service(replicas=0)

    assert objection(story) == reason


def test_a_client_that_starts_when_the_run_ends_meets_no_outage() -> None:
    story = fail(short_fault(WebStory()).at(20)).at(60).add(client())

    assert objection(story) == "nothing happened while the client was sending"


def test_a_container_that_starts_with_the_first_entry_tests_the_requests() -> None:
    story = WebStory().at(10).add(client()).step("scale").answered("scale").service(replicas=2).running("t2", slot=2)

    assert objection(story) == ""


def test_there_is_no_objection_to_requests_to_a_service_that_was_never_created() -> None:
    story = short_fault(WebStory().add(client(service="db")))

    assert why_requests_prove_nothing("db", history_of(story)) == ""


# ---- lost requests ----
def learned(task: str = "t1") -> EndpointLearned:
    return EndpointLearned("w2", task, "web.1", "")


def dropped(task: str = "t1", name: str = "web.1") -> EndpointDropped:
    return EndpointDropped("w2", task, name, "")


@pytest.mark.parametrize(("limit", "has_caveat"), [(9, True), (10, False)])
def test_an_ignored_link_fault_matters_unless_all_requests_may_be_lost(limit: int, has_caveat: bool) -> None:
    loss = fault_started("loss", "loss", ("w1",), ("w2",))._replace(direction="both", share_ppm=100_000)
    story = WebStory().at(2).add(learned(), client(until=12), loss)

    assert bool(verdict_on(story, f"service: web, lost: ..{limit}", REQUESTS).caveat) == has_caveat


def test_a_single_period_of_losses_is_given_with_the_results_of_the_lost_requests() -> None:
    story = WebStory().at(2).add(client()).at(5).add(learned())

    assert failure_of(story, NO_LOSS, REQUESTS).facts == ("Requests were lost for 3.0 s from 2.0 s.",)


def test_the_longest_period_is_given_unless_no_loss_is_allowed() -> None:
    story = WebStory().at(2).add(client()).at(5).add(learned()).at(50).add(dropped())

    [some_allowed] = failure_of(story, "service: web, lost: ..1", REQUESTS).facts
    [none_allowed] = failure_of(story, NO_LOSS, REQUESTS).facts

    assert "for 10.0 s from 50.0 s, and in 1 shorter period." in some_allowed
    assert "for 3.0 s from 2.0 s, and in 1 later period." in none_allowed


def test_an_outage_does_not_explain_the_losses_after_its_end() -> None:
    story = outage(10, 20).add(client()).at(25).add(learned("t2"))

    assert failure_of(story, NO_LOSS, REQUESTS).causes == ()


def test_an_outage_explains_the_requests_that_were_in_flight_when_it_began() -> None:
    story = WebStory().at(2).add(learned(), client(until=10, takes=2))
    story.at(10).add(ContainerExited("w1", "t1", "web.1", "web", 137, "stopped"))

    first, *_, last = failure_of(story, NO_LOSS, REQUESTS).causes

    assert "web.1" in first
    assert last == "2 of them took longer than `stop_grace_period`, and were killed with their container."


@pytest.mark.parametrize(
    ("name", "dropped_at", "replaced_at", "is_blamed"),
    [("web.1", 15, 30, True), ("db.1", 15, 30, False), ("web.1", 16, 30, False), ("web.1", 15, 16, False)],
)
def test_the_load_balancers_are_blamed_if_the_losses_end_with_their_update_and_the_outage_goes_on(
    name: str, dropped_at: int, replaced_at: int, is_blamed: bool
) -> None:
    story = fail(WebStory().at(2).add(learned(), client(until=15)).at(10))
    story.at(dropped_at).add(dropped(name=name)).at(replaced_at).running("t2")

    causes = failure_of(story, NO_LOSS, REQUESTS).causes

    assert (f"The load balancers sent requests to a lost replica until {dropped_at}.0 s." in causes) == is_blamed


def test_requests_to_a_failed_node_are_counted_separately() -> None:
    story = crash(WebStory().at(2).add(learned(), client(until=15)).at(10), "w2")

    assert (
        "Clients sent 5 of the lost requests to a node that had failed." in failure_of(story, NO_LOSS, REQUESTS).causes
    )
