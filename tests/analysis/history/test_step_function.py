"""Step functions agree with a table that has a value for each microsecond."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.analysis.history.step_function import StepFunction, joint_spans


@pytest.mark.slow
@settings(max_examples=200, deadline=None)
@given(st.lists(st.tuples(st.integers(0, 4), st.integers(0, 2)), max_size=30), st.integers(-1, 40), st.integers(0, 60))
def test_a_step_function_holds_the_last_value_of_each_microsecond(
    puts: list[tuple[int, int]], start: int, length: int
) -> None:
    steps, table, at = StepFunction(7), [7] * 200, 0
    for pause, value in puts:
        at += pause
        steps.put(at, value)
        table[at:] = [value] * (200 - at)
    start = max(start, 0)

    rebuilt = [value for since, until, value in steps.spans(start, start + length) for _ in range(since, until)]

    assert rebuilt == table[start : start + length]
    assert [steps.at(t) for t in range(150)] == table[:150]
    assert steps.now == table[-1]
    assert all(a != b for a, b in zip(steps.values, steps.values[1:], strict=False))
    assert steps.times == sorted(set(steps.times))


@pytest.mark.slow
@given(st.lists(st.lists(st.tuples(st.integers(1, 9), st.integers(0, 3)), max_size=6), min_size=1, max_size=3))
def test_joint_spans_cover_each_period_in_which_no_value_changes(changes: list[list[tuple[int, int]]]) -> None:
    functions, end = [], 40
    for puts in changes:
        function, at = StepFunction(0), 0
        for pause, value in puts:
            at += pause
            function.put(at, value)
        functions.append(function)

    spans = list(joint_spans(0, end, *functions))

    assert [values for a, b, values in spans for _ in range(a, b)] == [
        tuple(f.at(t) for f in functions) for t in range(end)
    ]
