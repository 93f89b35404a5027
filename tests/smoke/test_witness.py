"""swarmsim and the naive judge give the same answers. tests/witness compares many more seeds."""

import pytest

from tests.witness.compare import answers, disagreements


@pytest.mark.parametrize("seed", range(1, 5))
def test_both_judges_agree_on_the_first_scenarios(seed: int) -> None:
    assert disagreements(seed, answers(seed)) == []
