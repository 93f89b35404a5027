"""The heading of a figure: the scenario's question, and the facts that identify the run."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.plots import save_run_figure
from swarmsim.analysis.plots.run_figure import make_heading
from .story import us, worker_crash


def result(*states: str, question: str = "are the replicas restored?") -> Any:
    trace = worker_crash()
    verdicts = [SimpleNamespace(name=f"check {i}", state=state, seen="so") for i, state in enumerate(states)]
    state = next((s for s in ("FAIL", "UNKNOWN") if s in states), "PASS")
    scenario = SimpleNamespace(name="worker-crash", question=question)
    return SimpleNamespace(
        scenario=scenario,
        seed=7,
        trace=trace,
        history=History(trace),
        ended_at=us(60),
        state=state,
        verdicts=verdicts,
        digest=trace.digest(),
    )


def test_heading_has_the_question_name_seed_verdict_and_digest() -> None:
    run = result("PASS", "PASS")

    heading = make_heading(run)

    assert heading.question == "Are the replicas restored?"
    assert heading.facts == ("worker-crash", "seed 7", "PASS", "2 of 2 checks passed", f"digest {run.digest[:12]}")
    assert heading.reasons == ()


def test_without_a_question_the_name_is_the_title() -> None:
    assert make_heading(result("PASS", question="")).question == "worker-crash"


def test_heading_lists_verdicts_that_did_not_pass_with_their_messages() -> None:
    heading = make_heading(result("PASS", "FAIL", "UNKNOWN"))

    assert heading.state == "FAIL"
    assert heading.reasons == ("FAIL check 1: so", "UNKNOWN check 2: so")


def test_heading_lists_the_first_failed_verdicts_and_counts_the_rest() -> None:
    figure = save_run_figure(result(*["FAIL"] * 9))

    texts = [t.get_text() for t in figure.texts]

    assert texts[-3:] == ["FAIL check 0: so", "FAIL check 1: so", "and 7 more that did not pass"]


def test_the_figure_is_saved_where_a_path_is_given(tmp_path: Path) -> None:
    path = tmp_path / "run.svg"

    figure = save_run_figure(result("PASS"), path)

    assert path.stat().st_size > 1000
    assert "60.0 s" in figure.alt_text
