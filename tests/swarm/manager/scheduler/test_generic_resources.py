"""Parsing, claiming and reclaiming user-defined resources (SwarmKit api/genericresource)."""

import pytest

from swarmsim.api.specs import GenericResource
from swarmsim.swarm.manager.scheduler import generic_resources as generic
from swarmsim.swarm.manager.scheduler.generic_resources import FreeResources, ParseError


def count(kind: str, n: int) -> GenericResource:
    return GenericResource(kind, n)


def names(kind: str, *of_kind: str) -> GenericResource:
    return GenericResource(kind, names=of_kind)


# -- parsing --
@pytest.mark.parametrize(
    "text, parsed",
    [
        ("apple=3", (count("apple", 3),)),
        ("orange=red,orange=green,orange=blue", (names("orange", "red", "green", "blue"),)),
        ("orange=red,orange=green,orange=blue,apple=3", (names("orange", "red", "green", "blue"), count("apple", 3))),
        ("apple=0", (count("apple", 0),)),
        (" apple = 3 ", (count("apple", 3),)),
        ("apple=+3", (count("apple", 3),)),
        ("apple=9223372036854775808", (names("apple", "9223372036854775808"),)),  # one more than 64 bits hold
    ],
)
def test_an_integer_is_a_count_and_strings_are_names(text: str, parsed: tuple[GenericResource, ...]) -> None:
    """One text may describe several kinds (SwarmKit TestParseDiscrete, TestParseStr, TestParseDiscreteAndStr)."""
    assert generic.parse(text) == parsed


@pytest.mark.parametrize(
    "text", ["apple=3\napple=4", "apple=3,apple=4", "apple=-3", "apple=3,apple=red", "apple", "a=b=c"]
)
def test_invalid_resource_text_is_an_error(text: str) -> None:
    """Two counts, a negative count and a mix of both are errors (SwarmKit TestParseDiscrete)."""
    with pytest.raises(ParseError, match="could not parse GenericResource"):
        generic.parse(text)


# -- enough --
@pytest.mark.parametrize(
    "available, requested, enough",
    [
        ({"apple": 3}, 3, True),
        ({"apple": 3}, 4, False),
        ({"apple": ("red", "blue")}, 2, True),
        ({"apple": ("red", "blue")}, 3, False),
        ({}, 1, False),
        ({}, 0, False),
        ({"apple": 3}, 0, True),
    ],
)
def test_has_enough_checks_counts_and_names(available: FreeResources, requested: int, enough: bool) -> None:
    assert generic.has_enough(available, count("apple", requested)) is enough


# -- claiming --
def claim(available: FreeResources, reservations: list[GenericResource]) -> generic.HeldResources:
    """Select resources and then consume them, as the scheduler does."""
    selected = generic.select(available, reservations)
    generic.consume(available, selected)
    return selected


def test_a_claim_of_a_count_decreases_it() -> None:
    """Two of three apples are claimed (SwarmKit TestClaimSingleDiscrete)."""
    available: FreeResources = {"apple": 3}

    assert claim(available, [count("apple", 2)]) == (count("apple", 2),)
    assert available == {"apple": 1}


def test_a_kind_disappears_when_nothing_of_it_is_left() -> None:
    """All four oranges are claimed (SwarmKit TestClaimMultipleDiscrete)."""
    available: FreeResources = {"apple": 3, "orange": 4, "banana": 2, "cake": 1}

    claim(available, [count("orange", 4), count("apple", 2)])

    assert available == {"apple": 1, "banana": 2, "cake": 1}


def test_a_claim_of_names_takes_the_first_in_order() -> None:
    available: FreeResources = {"gpu": ("b", "a", "c")}

    assert claim(available, [count("gpu", 2)]) == (names("gpu", "b", "a"),)
    assert available == {"gpu": ("c",)}


def test_a_claim_of_zero_takes_nothing_from_a_count_but_takes_every_name() -> None:
    """A quirk of resource_management.go: it stops when it has the requested number of names, which is never zero."""
    available: FreeResources = {"apple": 3, "gpu": ("a", "b")}

    assert claim(available, [count("apple", 0)]) == ()
    assert claim(available, [count("gpu", 0)]) == (names("gpu", "a", "b"),)
    assert available == {"apple": 3}


@pytest.mark.parametrize(
    "available, consumed, left",
    [
        ({"apple": ("red", "orange", "blue")}, names("apple", "red"), {"apple": ("orange", "blue")}),
        ({"apple": 1}, count("apple", 1), {}),
        ({"apple": 4}, count("apple", 1), {"apple": 3}),
        ({"apple": 4}, count("pear", 1), {"apple": 4}),
    ],
)
def test_consume_takes_a_resource(available: FreeResources, consumed: GenericResource, left: FreeResources) -> None:
    """One name is taken from a set, or one piece from a count (SwarmKit TestConsumeResourcesSingle)."""
    generic.consume(available, [consumed])

    assert available == left


# -- reclaiming --
def test_reclaimed_counts_add_up() -> None:
    """Two apples are given back twice (SwarmKit TestReclaimSingleDiscrete)."""
    available: FreeResources = {}
    for expected in (2, 4):
        generic.reclaim(available, [count("apple", 2)], [count("apple", 6)])
        assert available == {"apple": expected}


def test_reclaimed_names_are_appended_at_the_end() -> None:
    available: FreeResources = {"gpu": ("b",)}

    generic.reclaim(available, [names("gpu", "a")], [names("gpu", "a", "b")])

    assert available == {"gpu": ("b", "a")}


@pytest.mark.parametrize(
    "described, left", [((), {}), ((count("orange", 6),), {"orange": 4}), ((count("orange", 2),), {"orange": 2})]
)
def test_counts_are_capped_to_what_the_node_describes(
    described: tuple[GenericResource, ...], left: FreeResources
) -> None:
    """A kind that the node no longer describes is dropped (SwarmKit TestSanitizeDiscrete)."""
    available: FreeResources = {"orange": 4}

    generic.sanitize(available, described)

    assert available == left


@pytest.mark.parametrize(
    "available, described, left",
    [
        ({"apple": 5}, names("apple", "red"), {"apple": ("red",)}),
        ({"apple": ("red",)}, count("apple", 5), {"apple": 5}),
    ],
)
def test_a_kind_whose_type_changed_is_reset(
    available: FreeResources, described: GenericResource, left: FreeResources
) -> None:
    """A count became names, or names became a count.

    SwarmKit TestSanitizeChangeDiscreteToSet, TestSanitizeChangeSetToDiscrete.
    """
    generic.sanitize(available, [described])

    assert available == left


def test_names_that_the_node_no_longer_has_are_dropped() -> None:
    available: FreeResources = {"gpu": ("a", "b"), "cake": ("x",)}

    generic.sanitize(available, [names("gpu", "b", "c"), names("cake", "y")])

    assert available == {"gpu": ("b",)}
