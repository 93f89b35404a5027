"""A `when` on a field of a spec fires in the microsecond in which the witness sees that value."""

import pytest

from . import triggers
from .sampler import observe
from .scenarios import Keys


@pytest.mark.parametrize(
    ("step", "when"),
    [
        ({"update": "web", "image": "web:2"}, {"service": "web", "image": "web:2"}),
        ({"update": "web", "deploy": {"labels": {"a": "b"}}}, {"service": "web", "labels": {"a": "b"}}),
        ({"pause": "nodes"}, {"node": "nodes", "availability": "pause"}),
        ({"label": "w1", "labels": {"a": "b"}}, {"node": "w1", "labels": {"a": "b"}}),
    ],
)
def test_the_condition_is_met_when_the_spec_is_stored(step: Keys, when: Keys) -> None:
    timeline = [{"at": "5s", **step, "name": "change"}, {"when": when, "join_token": "worker", "name": "waiter"}]
    spec = {"cluster": {"managers": 1, "workers": 1}, "services": {"web": {"image": "web:1"}}, "timeline": timeline}

    seen = observe(spec)[1]

    assert seen.entries["waiter"].met_at == triggers.met_at(seen.entries["waiter"], seen) > 5_000_000
