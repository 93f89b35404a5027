"""The heading of a figure: the scenario's question, and the facts that identify the run."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.conclusion import conclude
from swarmsim.analysis.checks.heading import make_heading
from swarmsim.analysis.checks.outcome import Judgement
from swarmsim.analysis.checks.verdict import State, Verdict
from swarmsim.analysis.history import History
from swarmsim.analysis.plots import Heading, run_figure, save_run_figure
from swarmsim.analysis.plots.run_figure import STATE_COLORS
from .drawn import cut_off, marks, overlaps, texts
from .story import us, worker_crash


def result(*states: str, question: str = "are the replicas restored?") -> Any:
    trace = worker_crash()
    verdicts = [Verdict(f"check {i}", State(state), "so") for i, state in enumerate(states)]
    state = next((s for s in ("FAIL", "UNKNOWN") if s in states), "PASS")
    scenario = SimpleNamespace(expect=[], name="worker-crash", question=question, stack=SimpleNamespace(short_name=str))
    return SimpleNamespace(
        scenario=scenario,
        seed=7,
        trace=trace,
        history=History(trace),
        ended_at=us(60),
        state=state,
        verdicts=verdicts,
        judgement=Judgement(),
        unused=(),
        harms=(),
        restarts=None,
        digest=trace.digest(),
    )


def test_heading_has_the_question_name_seed_verdict_and_digest() -> None:
    run = result("PASS", "PASS")

    heading = make_heading(run)

    assert heading.question == "Are the replicas restored?"
    assert heading.facts == ("worker-crash", "seed 7", "PASS", f"digest {run.digest[:12]}")
    assert heading.reasons == (conclude(run).text(),)


def test_without_a_question_the_name_is_the_title_and_is_not_repeated() -> None:
    heading = make_heading(result("PASS", question=""))

    assert heading.question == "worker-crash"
    assert "worker-crash" not in heading.facts


def test_only_the_checks_that_did_not_pass_have_a_row() -> None:
    heading = make_heading(result("PASS", "FAIL", "UNKNOWN"))

    assert heading.state == "FAIL"
    assert [row[:3] for row in heading.rows] == [("FAIL", "check 1", ""), ("UNKNOWN", "check 2", "check 2: so")]


def test_of_many_rows_the_failed_come_before_the_unknown_ones() -> None:
    rows = make_heading(result("UNKNOWN", *["FAIL"] * 8)).rows

    assert [row.state for row in rows] == [*["FAIL"] * 8, "UNKNOWN"]


def test_long_reasons_are_wrapped_and_never_shortened() -> None:
    reasons = ("FAIL a: " + "no suitable node (insufficient resources); " * 15, "FAIL b: " + "W" * 500 + " end")

    figure = run_figure(worker_crash(), Heading(reasons=reasons))

    assert "".join(t.get_text() for t in figure.texts).replace(" ", "") == "".join(reasons).replace(" ", "")
    assert not overlaps(texts(figure))
    assert not cut_off(texts(figure), figure)


def test_a_missed_deadline_is_labeled_and_marked_in_every_panel() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "nodes": {"m1": {"availability": "drain"}}},
        services={"web": {"image": "web:1"}},
        timeline=[{"at": "10s", "crash": "w1", "for": "40s"}],
        expect=[{"service": "web", "restored_within": "20s"}],
    )

    figure = save_run_figure(swarmsim.run(scenario))

    _faults, _rows, *others = figure.axes
    assert marks(figure, "deadline", 1e3) == marks(figure, "failed", 1e3) == pytest.approx([30])
    assert [axes.lines[-1].get_xdata() for axes in others] == [[30, 30]] * 2


@pytest.mark.parametrize("deadlines", [(0, 60), (0.1, 0.2, 59.8, 59.9), (27.7, 27.7, 28, 29)])
def test_deadline_labels_neither_overlap_nor_leave_the_figure(deadlines: tuple[float, ...]) -> None:
    figure = run_figure(worker_crash(), Heading(deadlines=deadlines), end=60)

    boxes = texts(figure)

    labels = [text for text, _ in boxes if text.startswith("deadline ")]
    assert labels == [f"deadline {at:.1f} s" for at in sorted(set(deadlines))]
    assert not overlaps(boxes)
    assert not cut_off(boxes, figure)


def test_a_deadline_after_the_end_of_the_figure_is_not_marked() -> None:
    figure = run_figure(worker_crash(), Heading(deadlines=(45,)), end=30)

    assert not [text for text, _ in texts(figure) if "deadline" in text]


def is_green(figure: Any) -> bool:
    return any(text.get_color() == STATE_COLORS["PASS"] for text in figure.texts)


def test_an_expected_violation_is_marked_and_its_pass_is_not_green() -> None:
    run = swarmsim.run("one-vote", seed=1)
    first = next(verdict for verdict in run.verdicts if verdict.broken).broken[0]

    figure = save_run_figure(run)

    _faults, rows, managers, *_ = figure.axes
    assert run.passed
    assert not is_green(figure)
    assert "raft safety" in figure.alt_text
    x = {text.get_text(): text.get_position()[0] for text in rows.texts}
    assert x["one vote a term"] < x["election safety"]
    assert [first.at / 1e6] * 2 in [list(line.get_xdata()) for line in managers.lines]
    assert not overlaps(texts(figure))


def test_only_a_pass_without_a_caveat_is_green() -> None:
    plain, qualified = result("PASS"), result("PASS")
    qualified.verdicts = [Verdict("check", State.PASS, "so, but", caveat="but")]

    assert [is_green(save_run_figure(run)) for run in (plain, qualified)] == [True, False]


def test_a_heading_names_a_known_limitation() -> None:
    heading = make_heading(swarmsim.run("ports-not-updated"))

    assert any("ports-not-updated" in text for text in heading.qualifiers)


def test_the_figure_is_saved_where_a_path_is_given(tmp_path: Path) -> None:
    path = tmp_path / "run.svg"

    figure = save_run_figure(result("PASS"), path)

    assert path.stat().st_size > 1000
    assert "60.0 s" in figure.alt_text
