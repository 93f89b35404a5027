"""`violates` can name one property of Raft's safety, and a report never folds the point of a demonstration."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import report_lines
from swarmsim.errors import ScenarioError
from swarmsim.trace.events import BecameLeader

WAIVED = {"convergence": "waived"}


def figure_8(**keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.load("figure-8").but(**keys))


@pytest.mark.parametrize("name", ["figure-7", "figure-8"])
def test_a_figure_of_the_paper_is_short_and_passes(name: str) -> None:
    scenario = swarmsim.load(name)
    assert len(Path(scenario.file).read_text(encoding="utf-8").splitlines()) <= 25
    assert swarmsim.run(scenario).passed


@pytest.mark.parametrize("name", ["raft safety", "leader completeness", "state machine safety"])
def test_a_violated_property_passes_and_excuses_the_check(name: str) -> None:
    assert figure_8(expect=[{"violates": name}, WAIVED]).passed


def test_another_property_does_not_stand_in_for_the_named_one() -> None:
    result = figure_8(expect=[{"violates": "election safety"}, WAIVED])
    assert [verdict.name for verdict in result.failures] == ["violates election safety", "raft safety"]


def test_a_property_of_a_safe_run_is_not_violated() -> None:
    result = figure_8(without=["empty-entry"], expect=[{"violates": "leader completeness"}, WAIVED])
    assert [verdict.name for verdict in result.failures] == ["violates leader completeness"]


def test_an_unknown_property_is_refused() -> None:
    with pytest.raises(ScenarioError, match="leader completeness"):
        figure_8(expect=[{"violates": "leader completness"}])


def test_violations_and_new_leaders_are_shown_beside_many_commands() -> None:
    scenario = swarmsim.load("figure-8")
    proposals = [{"at": f"{600 + 10 * n}ms", "propose": "s5", "value": f"v{n}"} for n in range(25)]
    result = figure_8(timeline=[*scenario.data["timeline"], *proposals])
    text = "\n".join(line.text for line in report_lines(result))
    assert text.count("VIOLATION") == len({b.property for verdict in result.verdicts for b in verdict.broken}) == 3
    assert text.count("becomes leader") == 3


@pytest.mark.parametrize(("rounds", "is_repeated"), [(12, True), (30, False)])
def test_each_new_leader_is_shown_while_other_rows_are_folded(rounds: int, is_repeated: bool) -> None:
    timeline = [{"at": f"{n}s", "campaign": f"m{n % 3 + 1}"} for n in range(1, rounds + 1)]
    if is_repeated:
        timeline = [{"at": "1s", "crash": "leader", "for": "500ms", "every": "1s", "times": rounds}]
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 3, "raft": "textbook"}, timeline=timeline))
    text = "\n".join(line.text for line in report_lines(result))
    assert "--all shows" in text
    assert text.count("becomes leader") == len(list(result.trace.of(BecameLeader))) >= rounds
