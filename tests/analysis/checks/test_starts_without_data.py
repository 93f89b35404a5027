"""`starts_without_data` counts what the timeline shows. How much the data matters decides only the warning."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import report_lines

Data = dict[str, Any]

CADDY = {"image": "caddy:2", "volumes": ["data:/data"]}
POSTGRES = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"]}
ACCEPTED = {"x-sim": {"accept": "empty-volume"}}


def run(service: Data, *expect: Data) -> swarmsim.Result:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}},
        services={"app": service},
        volumes={"data": {}},
        timeline=[{"at": "10s", "crash": "node running app.1", "for": "1m"}],
        expect=list(expect),
    )
    return swarmsim.run(scenario)


@pytest.mark.parametrize(
    ("service", "count"),
    [
        pytest.param(CADDY, 1, id="certificates"),
        pytest.param(POSTGRES, 1, id="a database"),
        pytest.param(POSTGRES | ACCEPTED, 1, id="accepted"),
        pytest.param(POSTGRES | ACCEPTED | {"volumes": []}, 1, id="accepted without a volume"),
        pytest.param(POSTGRES | {"volumes": [*POSTGRES["volumes"], "/backup"]}, 1, id="two places"),
        pytest.param(POSTGRES | {"x-sim": {"shared": "data"}}, 0, id="shared"),
        pytest.param({"image": "nginx"}, 0, id="no data"),
    ],
)
def test_each_start_in_the_timeline_counts_once(service: Data, count: int) -> None:
    result = run(service, *({"service": "app", "starts_without_data": n} for n in (count, 1 - count)))

    assert any("without its data" in str(line) for line in report_lines(run(service))) is bool(count)
    assert [verdict.state for verdict in result.verdicts[:2]] == ["PASS", "FAIL"]
    assert result.starts_without_data.get("app", 0) == count


@pytest.mark.parametrize(("service", "matters"), [(CADDY, False), (POSTGRES | ACCEPTED, False), (POSTGRES, True)])
def test_only_data_that_matters_gets_a_warning(service: Data, matters: bool) -> None:
    assert any("started without its data" in str(line) for line in report_lines(run(service))) is matters
