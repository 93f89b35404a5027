"""The topology figure draws the links that work, and appears in the figure of a run that has a partition."""

from typing import Any

from matplotlib.patches import FancyArrowPatch

import swarmsim
from swarmsim.analysis import plots
from swarmsim.runner.result import Result
from .drawn import cut_off, overlaps, texts


def run(workers: int, *timeline: dict[str, Any]) -> Result:
    cluster = {"managers": 3, "workers": workers}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=list(timeline), duration="4s"), gossip=False)


def test_a_working_link_is_a_line_and_a_one_way_link_an_arrow() -> None:
    result = run(1, {"at": "1s", "partition": "w1", "port": 2377, "direction": "in"})

    axes = plots.topology(result.trace, at=2)

    arrows = [patch for patch in axes.patches if isinstance(patch, FancyArrowPatch)]
    links = [line for line in axes.lines if line.get_zorder() == 1]
    assert (len(links), len(arrows)) == (3, 3)


def test_the_figure_of_a_run_shows_each_partition_and_groups_the_workers_of_a_large_cluster() -> None:
    first = {"at": "1s", "partition": ["m1", "w1..w10"], "for": "1s"}
    figure = run(40, first, {"at": "3s", "partition": "m2", "port": 7946}).plot()

    boxes = texts(figure)

    shown = {text for text, _ in boxes}
    assert {"at 1.0 s, port 2377: Raft and heartbeats", "at 3.0 s, port 7946: gossip", "w1\n+ 9", "cut off"} <= shown
    assert not overlaps(boxes)
    assert not cut_off(boxes, figure)


def test_the_figure_of_a_run_without_a_partition_has_no_topology() -> None:
    assert "Reachability" not in {text for text, _ in texts(run(1, {"at": "1s", "crash": "w1"}).plot())}
