"""`explore --compare` and `checks: compare` report where a change makes a difference."""

from pathlib import Path

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.errors import SwarmsimError
from swarmsim.tools.explore.search import explore_seed, with_comparison
from .mutants import NEUTRAL

LEVELLED = swarmsim.load(Path(__file__).parents[3] / "scenarios" / "ablation" / "unlevelled-batches.yaml")


def test_different_spread_fails_only_with_checks_compare() -> None:
    result = swarmsim.run(LEVELLED.but(checks="compare"))

    assert not result.passed
    assert "nodes that run 2 × web: 2, and 0 with unmodified SwarmKit" in result.differences
    assert swarmsim.run(LEVELLED.but(checks="invariants")).passed


@pytest.mark.parametrize("seed", [1, 2, 5, 8, 9])
def test_irrelevant_rule_makes_no_difference(seed: int) -> None:
    assert not explore_seed({**NEUTRAL.data, "without": ["orphaning"], "checks": "compare"}, NEUTRAL.file, seed).reasons


@pytest.mark.parametrize(
    ("rule", "enabled", "compares"),
    [("unlevelled-batches", None, True), ("unlevelled-batches", False, False), ("debounce", None, False)],
)
def test_by_default_only_quirks_are_compared(rule: str, enabled: bool | None, compares: bool) -> None:
    base = with_comparison(NEUTRAL.but(without=[rule]), enabled)

    assert base is not None
    assert base.compares is compares


def test_comparison_without_a_change_is_refused() -> None:
    with pytest.raises(SwarmsimError, match="nothing differs"):
        with_comparison(NEUTRAL, enabled=True)


@pytest.mark.slow
def test_saved_file_reproduces_the_difference(tmp_path: Path) -> None:
    own = ["--with-component", "swarmsim.components:BinPack"]

    assert app.main(["explore", *own, "--compare", "--seeds", "5", "--jobs", "1", "--out", str(tmp_path)]) == 1
    assert swarmsim.run(str(tmp_path / "explore-5.yaml")).differences
