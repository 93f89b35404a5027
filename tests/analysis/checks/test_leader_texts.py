"""How a report says whether the managers had a quorum in a time without a leader."""

import pytest

from swarmsim.analysis.checks.expectations.leader_texts import explain_quorum
from swarmsim.analysis.history.step_function import Period
from swarmsim.trace import events as ev
from .outage_story import OutageStory
from .story import us

ONE_OF_THREE = "only 1 of 3 managers was working, which is no quorum"
ELECTED = ev.BecameLeader("m3", 2)


def explain(story: OutageStory) -> list[str]:
    return list(explain_quorum(story.history(), [Period(us(10), us(60))]))


def without_quorum() -> OutageStory:
    return OutageStory().at(10).crash("m1", entry="first").crash("m2")


@pytest.mark.parametrize(
    ("back_at", "text"),
    [
        (15, "the managers had a quorum, but had not elected a leader yet"),
        (16, f"for 6.0 s of that time, {ONE_OF_THREE}"),
        (54, f"for 44.0 s of that time, {ONE_OF_THREE}"),
        (55, ONE_OF_THREE),
    ],
)
def test_a_tenth_of_the_time_with_or_without_a_quorum_is_left_out(back_at: int, text: str) -> None:
    assert explain(without_quorum().at(back_at).recover("m2"))[0] == text


@pytest.mark.parametrize(
    ("at", "text"), [(54, f"there was no quorum (for 44.0 s, {ONE_OF_THREE})"), (55, ONE_OF_THREE)]
)
def test_a_number_of_managers_that_held_for_less_than_nine_tenths_gets_its_time(at: int, text: str) -> None:
    assert explain(without_quorum().at(at).crash("m3", entry="last")) == [text]


def test_a_working_majority_that_is_divided_is_no_quorum() -> None:
    story = OutageStory().at(10).crash("m1").fault("partition", "m2", peers=("m3",))

    assert explain(story) == ["no manager could reach a majority of the 3, so there was no quorum"]


@pytest.mark.parametrize(("at", "texts"), [(44, ["when a quorum was back, electing a leader took 16.0 s"]), (45, [])])
def test_an_election_of_more_than_15_s_is_named(at: int, texts: list[str]) -> None:
    assert explain(without_quorum().at(at).recover("m2").at(60).add(ELECTED))[1:] == texts


@pytest.mark.parametrize(("wait", "is_named"), [(10, False), (11, True)])
def test_a_backoff_is_named_only_if_it_overlaps_the_election(wait: int, is_named: bool) -> None:
    backoff = ev.ConnectionDelayed("m3", "m2", us(wait), "backoff")
    story = without_quorum().at(20).add(backoff).at(30).recover("m2").at(60).add(backoff._replace(peer="m1"), ELECTED)

    assert ("reconnecting and electing a leader took 30.0 s" in explain(story)[1]) == is_named


def test_an_election_that_is_not_over_has_no_length() -> None:
    assert explain(without_quorum().at(30).recover("m2"))[1:] == []


def test_only_the_managers_that_had_left_by_then_are_named() -> None:
    story = OutageStory(managers=4).at(5).add(ev.NodeLeft("w2"), ev.NodeLeft("m2"), ev.NodeStopped("m3", "no disk"))
    story.at(6).add(ev.RaftRestarted("m3", 1, "", 1, 1)).at(10).crash("m1")

    assert explain(story)[1:] == ["m2 had left the swarm, but still counted for the quorum"]


@pytest.mark.parametrize(("at", "texts"), [(25, ['m1 says "the log is damaged"']), (26, [])])
def test_the_error_of_a_manager_is_quoted_if_it_follows_within_15_s(at: int, texts: list[str]) -> None:
    story = OutageStory(managers=1).at(10).add(ev.ManagerStopped("m1", "damaged"))
    story.at(at).add(ev.NodeStopped("m1", "the log is damaged. Restore it"))

    assert explain(story) == ["the only manager was not working", *texts]
