"""The reference gives the unit of every column of every DataFrame."""

import re

import swarmsim
from docs.generate import generate


def units_of(method: str) -> dict[str, str]:
    section = generate("dataframes").split(f"## `{method}`")[1].split("\n## ")[0]
    return dict(re.findall(r"(?m)^\| `(\S+)` \| ([^|]+) \|", section))


def test_every_column_of_the_outages_has_its_unit() -> None:
    result, units = swarmsim.run("worker-crash"), units_of("Result.outages_dataframe()")
    frame = result.outages_dataframe()

    assert list(frame.columns) == list(units)
    assert units["until"] == "seconds"
    assert frame["until"][0] == result.outages["web"][0].until / 1e6


def test_every_column_of_the_events_has_its_unit() -> None:
    frame, units = swarmsim.run("worker-crash").to_dataframe(), units_of("Result.to_dataframe()")

    assert set(frame.columns) <= set(units)
    assert (frame["restart_delay"].max(), units["restart_delay"]) == (5_000_000, "microseconds")


def test_every_column_of_a_grid_has_its_unit() -> None:
    frame = swarmsim.run_grid("worker-crash", {"cluster.managers": [1]}, seeds=[1], jobs=1).to_dataframe()

    assert set(frame.columns) - set(units_of("run_grid(...).to_dataframe()")) == {"cluster.managers"}
