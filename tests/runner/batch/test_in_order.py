"""Work in many processes: its results come in order, and a process that dies takes nothing with it."""

from __future__ import annotations

import os
from functools import partial
from pathlib import Path

from swarmsim.runner.batch.parallel_map import MAX_BUFFERED_PER_JOB, ParallelMap
from swarmsim.tools.sweep.seeds import map_seeds, workers_pool


def dies(folder: Path, times: int, number: int) -> str:
    """5 ends its process, so many times."""
    files = list(folder.iterdir())
    if number == 5 and len(files) < times:
        (folder / str(len(files))).touch()
        os._exit(1)
    return f"{number} done"


def died(number: int) -> str:
    return f"{number} died"


def test_a_process_that_dies_loses_nothing_and_counts_nothing_twice(tmp_path: Path) -> None:
    results = list(ParallelMap(partial(dies, tmp_path, 1), range(20), died, 2))

    assert results == [f"{number} done" for number in range(20)]


def test_what_always_ends_its_process_is_told_and_the_rest_is_done(tmp_path: Path) -> None:
    results = list(ParallelMap(partial(dies, tmp_path, 99), range(8), died, 2))

    assert results == [f"{number} {'died' if number == 5 else 'done'}" for number in range(8)]


def test_what_is_known_is_not_done_again(tmp_path: Path) -> None:
    known = {5: "5 known"}

    assert list(ParallelMap(partial(dies, tmp_path, 99), range(8), died, 2, known.get))[5] == "5 known"
    assert not list(tmp_path.iterdir())


def test_results_that_wait_for_their_turn_are_limited() -> None:
    given = iter(range(10 * MAX_BUFFERED_PER_JOB))
    results = iter(ParallelMap(str, given, died, 1, str))

    assert next(results) == "0"
    assert next(given) == MAX_BUFFERED_PER_JOB
    assert len(list(results)) == 10 * MAX_BUFFERED_PER_JOB - 2


def each_dies(folder: Path, numbers: range) -> list[str]:
    return [dies(folder, 1, number) for number in numbers]


def test_a_sweep_survives_the_death_of_a_process_in_the_callers_pool(tmp_path: Path) -> None:
    with workers_pool(1) as pool:
        results = map_seeds(partial(each_dies, tmp_path), range(60), pool=pool)

    assert results == [f"{number} done" for number in range(60)]
