"""A new verb must not make an existing file invalid."""

import pytest

from swarmsim.scenario.language.vocabulary import RESERVED_NAMES, VERBS, check_host, check_name


def test_the_reserved_words_are_frozen() -> None:
    assert len(RESERVED_NAMES) == 66


@pytest.mark.parametrize("verb", sorted(VERBS.keys() - RESERVED_NAMES))
def test_a_later_verb_is_a_valid_name(verb: str) -> None:
    assert check_name(verb) == check_host(verb) == verb
