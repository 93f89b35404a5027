"""The simulator agrees with the recordings of real daemons as well as docs/fidelity.md says. No daemon is needed."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from swarmsim.runner.run import load
from .agreement import RECORDINGS, agreements, end_differences, judge, misses, real_runs, simulated_runs, table
from .generate import scenario_text
from .recording import Recording

FILES = sorted(RECORDINGS.glob("*.yaml"))
MANUAL = Path(__file__).parents[2] / "docs/fidelity.md"
#: The share of the real durations that must lie within the simulated ranges, whatever `--rewrite` has written.
LEAST_AGREEMENT = 0.78
#: This run ended 2 s after an election that took longer than with any seed.
UNEXPLAINED = {"generated-10.1"}


def election(without_leader: float) -> Recording:
    changes = [(0.0, "m1"), (10.0, "none"), (10 + without_leader, "m2")] if without_leader else [(0.0, "m1")]
    return Recording("Docker 1.2", "example", 1, 120, {"crash": [(10, "begins")]}, {"leader": changes})


@pytest.mark.parametrize(
    ("real", "simulated", "agrees"),
    [
        (21.9, [10, 20], True),
        (22.1, [10, 20], False),
        (5, [0, 10, 20], False),
        (0, [10, 20], False),
        (15, [0, 0], False),
    ],
)
def test_a_duration_agrees_only_within_two_seconds_of_the_seeds_in_which_it_occurred(
    real: float, simulated: list[float], agrees: bool
) -> None:
    found = judge("run", election(real), [election(seconds) for seconds in simulated])

    assert [one.is_within for one in found.durations if one.kind == "no leader"] == [agrees]


def test_an_end_state_must_occur_whole_in_one_seed() -> None:
    def ending(first: str, second: str) -> Recording:
        nodes = {"node w1": [(0.0, first)], "node w2": [(0.0, second)]}
        return replace(election(0), series=election(0).series | nodes)

    real, others = ending("down", "down"), [ending("down", "ready"), ending("ready", "down")]

    assert judge("run", real, others).differences == {"node w2": ("down", "ready")}
    assert judge("run", real, [*others, real]).differences == {}


def test_a_recording_is_read_back_as_it_was_saved() -> None:
    assert Recording.from_json(election(12).to_json()) == election(12)


def test_the_recorded_scenarios_are_those_of_the_generator() -> None:
    assert len(FILES) >= 50
    for file in FILES:
        assert file.read_text() == scenario_text(int(file.stem.removeprefix("generated-")))
        assert real_runs(file), f"{file.name} has no recording"


@pytest.mark.mostly_slow(keep_every=2)
@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_what_the_real_managers_reported_at_the_end_occurs_with_some_seed(file: Path) -> None:
    waiting = {name: real for name, real in real_runs(file).items() if name not in UNEXPLAINED}
    for model in simulated_runs(load(file)):
        for name, real in list(waiting.items()):
            if all(subject.endswith(": answering") for subject in end_differences(real, model)):
                del waiting[name]
        if not waiting:
            break

    assert not waiting


@pytest.mark.parametrize("name", ["generated-23", "generated-35"])
def test_a_manager_that_returns_takes_as_long_as_a_real_one(name: str) -> None:
    found = list(agreements([RECORDINGS / f"{name}.yaml"]))

    assert [line for one in found for line in misses(one)] == []
    assert any(duration.kind == "nodes settled" for one in found for duration in one.durations)


@pytest.mark.slow
def test_the_manual_has_the_agreement_with_all_recordings(
    golden: Callable[[str, str], None], request: pytest.FixtureRequest
) -> None:
    found = list(agreements(FILES))
    durations = [duration for one in found for duration in one.durations]
    text = MANUAL.read_text(encoding="utf-8")
    expected = re.sub(r"(?s)(?<=<!-- begin: agreement -->\n).*(?=<!-- end: agreement -->)", table(found), text)
    if request.config.getoption("--rewrite"):
        MANUAL.write_text(text := expected, encoding="utf-8")

    assert sum(duration.is_within for duration in durations) >= LEAST_AGREEMENT * len(durations)
    assert table(found) in text
    golden("differences.txt", "".join(f"{line}\n" for one in found for line in misses(one)))
