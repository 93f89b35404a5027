"""Reading a saved trace."""

from pathlib import Path

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from swarmsim.runner.run import run
from swarmsim.trace.reader import read_trace

ROOT = Path(__file__).parents[2]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["worker-crash", "voting-app", "ablation/commit-own-term", "situations/node-removed"])
def test_saved_trace_round_trips(name: str) -> None:
    trace = swarmsim.run(str(ROOT / "scenarios" / f"{name}.yaml")).trace

    read = read_trace(trace.lines(), "saved.jsonl")

    assert read.events == trace.events
    assert read.digest() == trace.digest()


def test_notes_of_a_verbose_run_are_skipped() -> None:
    scenario = swarmsim.Scenario(cluster={"managers": 3, "network": {"loss": "20%"}}, duration="20s")
    result = run(scenario, verbose=True)
    assert result.trace.notes

    assert read_trace(result.trace.lines(), "saved.jsonl").events == result.trace.events


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ([], "saved.jsonl: no events; write a trace with swarmsim run --trace"),
        (["cluster: {}"], "saved.jsonl:1: not a trace event; write one with swarmsim run --trace"),
        (["[1, 2]"], "saved.jsonl:1: not a trace event; write one with swarmsim run --trace"),
        (['{"ev": "Unheard", "seq": 1, "at": 0, "cause": 0}'], "saved.jsonl:1: not a trace event"),
        (
            ['{"ev": "HostStarted", "node": "m1", "seq": 7, "at": 0, "cause": 0}'],
            "saved.jsonl:1: event 7 is out of order",
        ),
    ],
)
def test_invalid_trace_is_rejected_with_its_line(lines: list[str], message: str) -> None:
    with pytest.raises(SwarmsimError) as refused:
        read_trace(lines, "saved.jsonl")

    assert str(refused.value).startswith(message)
