"""The figure shows the stages of one task, if the timeline creates a service or `--pipeline` names a task."""

from pathlib import Path

import pytest

import swarmsim
from swarmsim.analysis.plots.stages import created_task, find_task, stage_spans
from swarmsim.cli.app import main

LATER_STAGES = ["orchestrator", "allocator", "scheduler", "dispatcher"]


def test_a_created_task_passes_all_stages_from_its_command_on() -> None:
    result = swarmsim.run("service-create")

    spans = stage_spans(result.history, created_task(result.history))

    assert [span.stage for span in spans] == ["API", *LATER_STAGES, "agent"]
    assert spans[0].since == 1_000_000
    assert any(text.get_text().startswith("Stages of web.") for text in result.plot().axes[-1].texts)


def test_a_replacement_skips_the_api_and_waits_for_its_restart_delay() -> None:
    history = swarmsim.run("worker-crash").history

    spans = stage_spans(history, find_task(history, "web"))

    assert [span.stage for span in spans] == [*LATER_STAGES, "held back", "agent"]
    assert spans[-2].until - spans[0].until == pytest.approx(5_000_000, abs=20_000)


@pytest.mark.parametrize("options", [[], ["--pipeline", "web.2"]])
def test_without_a_create_only_the_option_adds_the_panel(tmp_path: Path, options: list[str]) -> None:
    assert main(["run", "worker-crash", "-o", str(tmp_path / "run.svg"), *options]) == 0

    assert ("Stages of web.2" in (tmp_path / "run.svg").read_text()) == bool(options)
