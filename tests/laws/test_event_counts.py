"""In generated runs, each count of events equals the number of matching lines in the saved trace."""

import json
from random import Random

import pytest

import swarmsim
from swarmsim.api.grouping import group_by
from swarmsim.scenario.language.event_fields import KINDS, Holds, holds, text_values
from swarmsim.scenario.language.event_needs import RAFT_EVENTS, why_not_countable
from tests.support import nightly
from . import runbooks
from .runbooks import Data

DURATION = 150 * runbooks.SECOND


def saved_lines(result: swarmsim.Result) -> list[Data]:
    return [json.loads(line) for line in result.trace.lines()]


def selector(line: Data, rng: Random) -> Data:
    """Return some of the line's names, numbers and enumerated values. Of a list, it has one member."""
    kind, keys = KINDS[line["ev"]], {}
    for key in sorted({*kind._fields} - {"count", "until", "within", "after"}):
        value = line.get(key)
        is_name = holds(kind, key) in (Holds.NODE, Holds.SERVICE)
        is_exact = is_name or key in ("now", "code", "term") or text_values(kind, key)
        if value and (is_exact or (key == "name" and "task" in line and not value.startswith("job"))):
            keys[key] = rng.choice(value) if isinstance(value, list) else value
    if "task" in line and "name" in line:
        keys["service"] = line["name"].split(".")[0]
    return {"event": line["ev"], **{key: value for key, value in keys.items() if rng.random() < 0.6}}


def matches(keys: Data, line: Data) -> bool:
    line = {"event": line["ev"], "service": line.get("name", "").split(".")[0], **line}
    values = {key: line[key] if isinstance(line.get(key), list) else [line.get(key)] for key in keys}
    return all(value in values[key] for key, value in keys.items())


@pytest.mark.parametrize("seed", nightly.first(4, runbooks.seeds(200)))
def test_each_count_equals_that_in_the_saved_trace(seed: int) -> None:
    rng = Random(seed)
    data = runbooks.scenario(rng) | {"stop_at": f"{DURATION}us"}
    is_forced = any("force_new_cluster" in entry for entry in data["timeline"])
    lines = saved_lines(swarmsim.run(swarmsim.Scenario(**data)))
    cases = []
    for name, examples in group_by(lines, lambda line: line["ev"]).items():
        if not why_not_countable(name, only_raft=False) and not (is_forced and name in RAFT_EVENTS):
            times = sorted(rng.sample(sorted({1, DURATION, *(line["at"] or 1 for line in examples)}), 2))
            cases += [(selector(rng.choice(examples), rng), *period) for period in (times, (1, DURATION))]
    limits = [rng.choice([0, 1, 2, 4]) for _ in cases]
    expect = [
        keys | {"from": f"{since}us", "until": f"{until}us", "count": f"..{limit}"}
        for (keys, since, until), limit in zip(cases, limits, strict=True)
    ]

    result = runbooks.run(data, expect=expect)

    lines = saved_lines(result)
    assert len(cases) > 20
    for (keys, since, until), limit, verdict in zip(cases, limits, result.verdicts, strict=False):
        found = tuple(line["seq"] for line in lines if since <= line["at"] < until and matches(keys, line))
        assert (verdict.counted, verdict.state) == (found, "PASS" if len(found) <= limit else "FAIL"), verdict.name
