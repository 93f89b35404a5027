"""The count of a service's containers in each place, as nodes are labelled, removed and replaced."""

import pytest

from swarmsim.analysis.history import History
from swarmsim.analysis.history.places import PlaceCount, PlaceQuery, Places, places_of
from tests.analysis.checks.story import Story, us

A, B = (("zone", "a"),), (("zone", "b"),)
MET = PlaceCount(True)


def zones() -> Story:
    """Return a story at 10 s, with a container on w1 in zone a, and one on w2 in zone b. m1 has no zone."""
    story = Story(1, 2).node("w1", labels=A).node("w2", labels=B).service(replicas=2)
    return story.at(1).running("t1", "w1").running("t2", "w2", slot=2).at(10)


def places(story: Story, per: str, low: int, high: int | None, nodes: str = "") -> Places:
    return places_of(PlaceQuery("web", False, frozenset(nodes.split()) or None, per, low, high), History(story.trace))


@pytest.mark.parametrize(
    ("per", "nodes", "low", "high", "expected"),
    [
        ("zone", "", 1, 1, MET),
        ("zone", "", 2, None, PlaceCount(False, "a", 1)),
        ("zone", "w2", 0, 0, PlaceCount(False, "b", 1)),
        ("node", "", 1, 1, PlaceCount(False, "m1", 0)),
        ("node", "w1 w2", 1, 1, MET),
        ("", "w1 w2", 2, 2, PlaceCount(True, "", 2)),
        ("", "m1 w2", 2, 2, PlaceCount(False, "", 1)),
        ("rack", "", 0, 1, PlaceCount(True, None)),
        ("rack", "", 1, 1, PlaceCount(False, None)),
    ],
)
def test_every_place_must_have_an_allowed_count(
    per: str, nodes: str, low: int, high: int | None, expected: PlaceCount
) -> None:
    assert places(zones(), per, low, high, nodes).steps.now == expected


@pytest.mark.parametrize(
    ("story", "expected", "moves"),
    [
        (zones().node("w2", labels=A), PlaceCount(False, "a", 2), 1),
        (zones().node("w2", labels=()), MET, 1),
        (zones().node("w2", labels=(("owner", "me"), *B)), MET, 0),
        (zones().exits("t2", "w2").at(11).exits("t1", "w1"), PlaceCount(False, "b", 0), 0),
        (zones().exits("t2", "w2").at(11).node("w2", action="REMOVE"), MET, 1),
        (zones().node("w2", action="REMOVE").at(11).runs("t3", "w2"), PlaceCount(False, "b", 2), 1),
        # The containers of a host belong to its newest node, and the old one keeps its place.
        (zones().node("w2", id="w2~2", labels=(("zone", "c"),)), PlaceCount(False, "b", 0), 1),
        (zones().node("w2", id="w2~2").at(11).node("w2", id="w2", labels=A), MET, 2),
    ],
)
def test_a_place_exists_while_it_has_a_node_or_a_container(story: Story, expected: PlaceCount, moves: int) -> None:
    counted = places(story, "zone", 1, 1)

    assert (counted.steps.at(us(9)), counted.steps.now) == (MET, expected)
    assert sum(move.at >= us(10) for move in counted.moves) == moves


@pytest.mark.parametrize(("lost", "holds"), [(["w1"], True), (["w1", "w1"], False), (["w2"], False), (["m1"], True)])
def test_a_place_can_lose_the_containers_above_its_minimum(lost: list[str], holds: bool) -> None:
    assert places(zones().running("t3", "w1", slot=3), "zone", 1, None).holds_without(lost) == holds


def test_asking_again_counts_nothing_twice() -> None:
    history, query = History(zones().trace), PlaceQuery("web", False, None, "zone", 1, 1)

    assert places_of(query, history) is places_of(query, history)
    assert places_of(query, history).steps.now == MET
