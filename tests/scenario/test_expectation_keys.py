"""If an expectation has a commonly guessed key or incompatible keys, the error says what to write instead."""

from typing import Any

import pytest

import swarmsim

WEB = {"service": "web"}


def error_of(**keys: Any) -> str:
    keys = {"timeline": [{"at": "10s", "crash": "w1"}], **keys}
    with pytest.raises(swarmsim.SwarmsimError) as error:
        swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, services={"web": {"image": "web:1"}}, **keys)
    return str(error.value)


@pytest.mark.parametrize(
    ("expect", "advice"),
    [
        ({**WEB, "replicas": 6, "within": "30s", "after": "crash"}, "running: 6"),
        ({**WEB, "running": 6, "always": True}, "running: 6, from: steady"),
        ({"never": {**WEB, "running": 0}}, "from: steady"),
        ({"node": "w1", "state": "down", "for": "30s"}, "until: 30s"),
        ({**WEB, "running": 6, "eventually": True}, "reached_within: …"),
        ({**WEB, "running": 6, "sometime": True}, "reached_within: …"),
        ({**WEB, "recovered_within": "30s"}, "restored_within: 30s"),
        ({**WEB, "running": 6, "within": "30s"}, "restored_within: 30s"),
        ({"restored_whithin": "30s"}, "did you mean `restored_within`?"),
        ({"services": "web", "restored_within": "30s"}, "did you mean `service`?"),
        ({**WEB, "running": 6, "restored_within": "30s"}, "needs no count"),
        ({**WEB, "restored_within": "30s", "after": "crash", "until": "1m"}, "cannot be combined"),
        ({**WEB, "restored_within": "30s", "reachable_within": "30s"}, "write two expectations"),
        ({"leader": "any", "reachable_within": "30s"}, "applies to a service"),
        ({"restored_within": "30s", "within": "30s"}, "remove `within`"),
        ({"restored_within": None}, "the value is missing"),
        ({"restored_within": 30}, "write 30s"),
        ({"node": "w1", "restored_within": "30s"}, "applies to a service"),
        ({"leader": "m1", "restored_within": "30s"}, "leader: any"),
        ({**WEB, "running": 6, "reached_within": "30s"}, "`reached_within` needs `after`"),
        ({**WEB, "running": 6, "reached_within": "3s", "within": "3s", "after": "crash"}, "keep one of them"),
        ({**WEB, "started": 6, "reached_within": "3s", "after": "crash"}, "is a counter"),
    ],
)
def test_the_error_suggests_a_correction(expect: dict[str, Any], advice: str) -> None:
    assert advice in error_of(expect=[expect])


@pytest.mark.parametrize(
    ("when", "advice"),
    [
        ({**WEB, "restored_within": "30s"}, "is not a state"),
        ({**WEB, "running": 1, "reached_within": "3s"}, "not allowed"),
    ],
)
def test_an_entry_cannot_wait_for_a_condition_with_a_time_limit(when: dict[str, Any], advice: str) -> None:
    assert advice in error_of(timeline=[{"when": when, "crash": "w1"}])
