"""Several stacks on one cluster."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.trace.events import StepSent

from .world import SHIPPED, serving

BLOG, PROXY = str(SHIPPED / "blog.yml"), str(SHIPPED / "proxy.yml")


def scenario(**words: Any) -> swarmsim.Scenario:
    return swarmsim.Scenario(cluster={"managers": 1}, **words)


def test_the_stack_that_creates_a_shared_network_is_deployed_first() -> None:
    result = swarmsim.run(scenario(stack=BLOG, stacks=[PROXY]))

    assert [r.event.target for r in result.trace.of(StepSent)] == ["proxy", "blog"]
    assert list(result.scenario.services) == ["blog_web", "proxy_traefik"]
    assert result.passed and not result.scenario.warnings


def test_stacks_compete_for_resources() -> None:
    large = {"deploy": {"resources": {"reservations": {"memory": "3G"}}}}
    stacks = [{"file": PROXY, "services": {"traefik": large}}, {"file": BLOG, "services": {"web": large}}]

    result = swarmsim.run(scenario(stacks=stacks))

    assert (serving(result, "proxy_traefik"), serving(result, "blog_web")) == (1, 1)
    assert not result.passed


def test_steps_find_the_stack_that_they_are_about() -> None:
    timeline = [
        {"at": "10s", "update": "traefik", "image": "traefik:v4"},
        {"at": "30s", "deploy": PROXY},
        {"at": "50s", "remove_stack": "blog"},
    ]
    result = swarmsim.run(scenario(stack=BLOG, stacks=[PROXY], timeline=timeline))

    assert result.passed
    assert [c.spec.spec.container.image for c in result.cluster.containers()] == ["traefik:v3.1"]


def test_a_service_can_need_one_of_another_stack() -> None:
    def with_need(name: str) -> swarmsim.Scenario:
        services = {"web": {"x-sim": {"needs": {name: "fail"}}}}
        return scenario(stack=BLOG, stacks=[PROXY], services=services, timeline=[{"at": "10s", "kill": "traefik"}])

    assert serving(swarmsim.run(with_need("proxy_traefik")), "blog_web", 11) == 0
    with pytest.raises(ScenarioError, match="did you mean `proxy_traefik`"):
        with_need("traefik")


@pytest.mark.parametrize(
    ("stacks", "error"),
    [
        ([BLOG, BLOG], "two stacks are called `blog`"),
        (BLOG, "`stacks` must be a list"),
        ([{"name": "x"}], "`file` is missing in `stacks`"),
        ([str(Path(BLOG).with_name("none.yml"))], "none.yml"),
    ],
)
def test_wrong_stacks_are_refused(stacks: Any, error: str) -> None:
    with pytest.raises(ScenarioError, match=error):
        scenario(stacks=stacks)
