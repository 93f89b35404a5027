"""`ParallelMap` returns results in order, and loses none when a process dies."""

import os
from functools import partial
from pathlib import Path

from swarmsim.runner.batch.parallel_map import MAX_BUFFERED_PER_JOB, ParallelMap
from swarmsim.tools.sweep.seeds import map_seeds, workers_pool


def dies(folder: Path, times: int, number: int) -> str:
    """Exit the process for number 5, on the first `times` attempts."""
    files = list(folder.iterdir())
    if number == 5 and len(files) < times:
        (folder / str(len(files))).touch()
        os._exit(1)
    return f"{number} done"


def died(number: int) -> str:
    return f"{number} died"


def test_results_are_neither_lost_nor_duplicated_when_a_process_dies(tmp_path: Path) -> None:
    results = list(ParallelMap(partial(dies, tmp_path, 1), range(20), died, 2))

    assert results == [f"{number} done" for number in range(20)]


def test_item_that_always_kills_its_process_is_reported_and_the_others_finish(tmp_path: Path) -> None:
    results = list(ParallelMap(partial(dies, tmp_path, 99), range(8), died, 2))

    assert results == [f"{number} {'died' if number == 5 else 'done'}" for number in range(8)]


def test_known_results_are_not_computed_again(tmp_path: Path) -> None:
    known = {5: "5 known"}

    assert list(ParallelMap(partial(dies, tmp_path, 99), range(8), died, 2, known.get))[5] == "5 known"
    assert not list(tmp_path.iterdir())


def test_number_of_buffered_results_is_limited() -> None:
    inputs = iter(range(10 * MAX_BUFFERED_PER_JOB))
    results = iter(ParallelMap(str, inputs, died, 1, str))

    assert next(results) == "0"
    assert next(inputs) == MAX_BUFFERED_PER_JOB
    assert len(list(results)) == 10 * MAX_BUFFERED_PER_JOB - 2


def each_dies(folder: Path, numbers: range) -> list[str]:
    return [dies(folder, 1, number) for number in numbers]


def test_a_sweep_survives_the_death_of_a_process_in_the_callers_pool(tmp_path: Path) -> None:
    with workers_pool(1) as pool:
        results = map_seeds(partial(each_dies, tmp_path), range(60), pool=pool)

    assert results == [f"{number} done" for number in range(60)]
