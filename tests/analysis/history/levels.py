"""Builds a trace of one service from tuples of (seconds, running containers, desired containers)."""

from swarmsim.trace.events import ContainerExited, ContainerStarted
from swarmsim.trace.recorder import Trace
from tests.analysis.plots.story import Story

Levels = tuple[float, int, int]


def service_with(levels: tuple[Levels, ...], name: str = "web") -> Trace:
    story, running = Story(1, 1), 0
    for at, now, desired in levels:
        story.service(at, name, desired)
        for i in range(running, now):
            story.add(at, ContainerStarted("w1", f"{name}#{i}", f"{name}.{i}", name))
        for i in range(now, running):
            story.add(at, ContainerExited("w1", f"{name}#{i}", f"{name}.{i}", name, 0, "stopped"))
        running = now
    return story.trace
