"""The functions that load, run and sweep take a value as it was meant, or raise an error that names the argument."""

import pickle
import warnings
from datetime import timedelta
from pathlib import Path
from typing import Any

import numpy
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim.api.values import read_duration
from swarmsim.components import BinPack, RestartSupervisor

SCENARIO = swarmsim.Scenario(
    cluster={"managers": 1, "workers": 1},
    services={"web": {"image": "web:1"}},
    timeline=[{"at": "10s", "kill": "web"}],
    expect=[{"service": "web", "restored_within": "20s"}],
)


@pytest.fixture
def stack(tmp_path: Path) -> Path:
    file = tmp_path / "site.yml"
    file.write_text("services: {web: {image: 'web:1'}}")
    return file


@pytest.mark.parametrize("seeds", ["9..10", "9,10", range(9, 11), numpy.arange(9, 11), [9.0, "10"]])
def test_all_forms_of_seeds_mean_the_same(seeds: Any) -> None:
    assert repr(swarmsim.run_grid(SCENARIO, {}, seeds, jobs=1).seeds) == "[9, 10]"
    assert swarmsim.sweep(SCENARIO, seeds, lambda result: result.seed) == [9, 10]


@pytest.mark.parametrize("values", ["1..2", "1,2", numpy.arange(1, 3)])
def test_all_forms_of_an_axis_mean_the_same(values: Any) -> None:
    assert swarmsim.run_grid(SCENARIO, {"cluster.workers": values}, [1], jobs=1).axes == {"cluster.workers": ["1", "2"]}


@pytest.mark.parametrize(("limits", "passed"), [(["20s", timedelta(minutes=1)], True), (["20s", "1s"], False)])
def test_a_grid_is_true_only_if_all_runs_passed(limits: list[Any], passed: bool) -> None:
    assert bool(swarmsim.run_grid(SCENARIO, {"expect.0.restored_within": limits}, [1], jobs=1)) is passed


def test_only_a_verdict_that_did_not_pass_warns_about_its_truth() -> None:
    with warnings.catch_warnings(action="error"):
        assert all(swarmsim.run(SCENARIO).verdicts)
        failed = swarmsim.run(SCENARIO.but(expect=[{"service": "web", "restored_within": "1s"}]), strict=True)
        swarmsim.story(failed)

    with pytest.warns(UserWarning, match="verdict.passed"):
        assert all(failed.verdicts)


@pytest.mark.parametrize(
    ("delay", "warns"),
    [
        (25, True),
        (0.5, True),
        (numpy.int64(25), True),
        (0, False),
        (1000, False),
        ("25us", False),
        (timedelta(seconds=1), False),
    ],
)
def test_a_tiny_restart_delay_without_a_unit_warns(delay: Any, warns: bool, recwarn: pytest.WarningsRecorder) -> None:
    swarmsim.run(SCENARIO, components=[type("Mine", (RestartSupervisor,), {"delay_of": lambda self, task: delay})])

    assert any("microseconds" in str(warning.message) for warning in recwarn) is warns


def test_a_result_takes_the_short_names_of_a_stack(stack: Path) -> None:
    result = swarmsim.run(stack)
    uptime = pickle.loads(pickle.dumps(result.uptime))

    assert uptime == {"site_web": 100}
    assert (uptime["web"], uptime.get("web"), "web" in uptime, result.outages["web"]) == (100, 100, True, [])
    with pytest.raises(KeyError, match="wbe"):
        uptime["wbe"]


def test_python_values_give_the_same_scenario_as_text(stack: Path) -> None:
    changed = SCENARIO.but(cluster={"workers": numpy.int64(2)}, duration=timedelta(seconds=90))
    loaded = swarmsim.load(stack, mtbf=timedelta(days=30), mttr=numpy.timedelta64(1, "h"))

    assert changed.data == SCENARIO.but(cluster={"workers": 2}, duration="90s").data
    assert loaded.data == swarmsim.load(stack, mtbf="30d", mttr="1h").data
    assert swarmsim.sweep(stack, [1], lambda result: result.passed) == [True]


@settings(derandomize=True, deadline=None)
@given(st.floats(0, 1e6))
def test_computed_seconds_are_rounded_to_a_microsecond(seconds: float) -> None:
    assert read_duration(f"{seconds}s", "duration") == pytest.approx(seconds * 1e6, abs=0.51)


#: Valid arguments for each function, and its other arguments.
CALLS = {
    "load": ({"path": "shop"}, "more crash mtbf set without prune"),
    "run": ({"scenario": SCENARIO}, "seed verbose until on_event components gossip strict"),
    "run_grid": ({"scenario": SCENARIO, "axes": {}, "seeds": [1], "jobs": 1}, "measures service log"),
    "sweep": ({"scenario": SCENARIO, "seeds": [1], "measure": bool}, "pool jobs progress"),
    "crash_points": ({"scenario": SCENARIO}, "seed components strict max_points jobs"),
    "shrink": ({"scenario": SCENARIO, "seed": 1}, "progress strict"),
}
ARGUMENTS = [(function, name) for function, (valid, others) in CALLS.items() for name in [*valid, *others.split()]]
FRACTIONS = st.integers(-9, 9).map(lambda number: number + 0.5)
WRONG = st.one_of(
    FRACTIONS,
    FRACTIONS.map(numpy.float64),
    st.lists(FRACTIONS, min_size=1, max_size=2),
    st.sampled_from([b"web", [None], {2.5}, float("nan"), object.__new__(BinPack), timedelta(seconds=-1)]),
)


@pytest.mark.parametrize(("function", "argument"), ARGUMENTS)
@settings(derandomize=True, deadline=None, max_examples=20)
@given(value=WRONG)
def test_the_error_for_a_wrong_value_names_the_argument(function: str, argument: str, value: Any) -> None:
    valid, _ = CALLS[function]

    with pytest.raises(swarmsim.SwarmsimError, match=rf"\b{argument}\b"):
        getattr(swarmsim, function)(**valid | {argument: value})
