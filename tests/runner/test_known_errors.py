"""A task that has failed before the simulation has the error that the `now` section gives its spec."""

from typing import Any

import pytest

import swarmsim


@pytest.mark.parametrize(
    ("failure", "node", "error"),
    [
        ({"how": "mount"}, {"node": "w1"}, "w1 rejects the mount /srv/blog"),
        ({"how": "mount", "nodes": ["w1"]}, {}, "w1 rejects the mount /srv/blog"),
        ({"how": "mount", "nodes": ["w1"]}, {"node": "m1"}, "before the simulation began"),
        ({"how": "image"}, {}, "No such image: blog:1"),
        ({"how": "rejected"}, {}, "rejects the task"),
        ({"how": "start"}, {}, "starting container failed"),
        ({"how": "exit", "exit": 3}, {}, "non-zero exit (3)"),
        ({"how": "unhealthy"}, {}, "unhealthy container"),
    ],
)
def test_the_first_failure_has_the_stated_cause(failure: dict[str, Any], node: dict[str, str], error: str) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        services={"blog": {"image": "blog:1", "volumes": ["/srv/blog:/content"]}},
        now={"blog": {"fails": {"current": failure}, "tasks": [{"slot": 1, "state": "failing", **node}]}},
        duration="1s",
    )

    first, *_ = swarmsim.run(scenario).cluster.store().tasks.values()

    assert error in first.status.err
