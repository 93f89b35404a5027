"""`role`, `gossip` and `caught_up`, which swarmsim derives from the trace, agree with the simulated machines."""

from collections.abc import Iterator
from itertools import groupby

import pytest

import swarmsim
from tests.support import nightly
from . import judge, triggers
from .sampler import observe
from .samples import Observed
from .scenarios import Keys
from .variations import varied_scenario

VALUES = {"role": ("manager", "worker"), "gossip": ("alive", "dead"), "caught_up": (True, False)}


def around_every_change(seen: Observed) -> Iterator[Keys]:
    for node in seen.nodes:
        for key, values in VALUES.items():
            views = [(time, sample.views[node][key]) for time, sample in seen.during(0, seen.end)]
            times = [next(run)[0] for _, run in groupby(views, lambda view: view[1])]
            for since, until in zip(times, [*times[1:], seen.end + 1], strict=True):
                for value in values:
                    yield {"node": node, key: value, "at": f"{since}us"}
                    yield {"node": node, key: value, "from": f"{since}us", "until": f"{until}us"}


def assert_agreement(spec: Keys, expect: list[Keys], seen: Observed) -> None:
    verdicts = swarmsim.run(swarmsim.Scenario(**spec | {"expect": expect}), gossip=False).verdicts
    assert [v.seen for e, v in zip(expect, verdicts, strict=False) if v.state != judge.verdict(e, seen)] == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", nightly.first(4, range(1, 101)))
def test_the_values_and_their_triggers_change_in_the_same_microsecond(seed: int) -> None:
    spec = varied_scenario(seed) | {"stop_at": "120s"}
    conditions = [
        {"node": "w1", "gossip": "dead"},
        {"node": "m1", "caught_up": False},
        {"node": "w1", "role": "worker"},
    ]
    for number, when in enumerate(conditions):
        spec["timeline"].append({"at": "1s", "when": when, "join_token": "worker", "name": f"waiter{number}"})

    seen = observe(spec, with_views=True)[1]

    assert_agreement(spec, list(around_every_change(seen)), seen)
    for entry in seen.entries.values():
        assert "when" not in entry.data or entry.met_at == triggers.met_at(entry, seen)


@pytest.mark.parametrize("step", [{"promote": "w1"}, {"demote": "m2"}, {"demote": "m1"}], ids=str)
def test_a_role_agrees_with_the_certificate_before_and_after_a_change(step: Keys) -> None:
    spec = {"cluster": {"managers": 3, "workers": 1}, "timeline": [{"at": "5s", **step, "name": "e"}], "stop_at": "60s"}

    seen = observe(spec, with_views=True)[1]

    expect = [{"node": n, "role": role, "at": at} for n in seen.nodes for role in VALUES["role"] for at in ("e", "end")]
    assert_agreement(spec, expect, seen)
