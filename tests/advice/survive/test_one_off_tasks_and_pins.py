"""A restart policy is an error only for a server, and the writers of a volume are pinned together."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from .conftest import Survive

NODES = "--managers 1 --workers 2 --seeds 1"
GIVES_UP = {"restart_policy": {"condition": "on-failure", "max_attempts": 3}}


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(
    ("name", "keys", "level"),
    [
        ("api-migrate", {"command": "./manage.py migrate"}, ""),
        ("web-schema", {"command": "sh -c 'wait-for db && alembic upgrade head'"}, ""),
        ("api", {"command": "sh -c './manage.py migrate && ./serve'"}, "error"),
        ("mail", {"command": "celery worker -Q migrate"}, "error"),
        ("migration-service", {}, "error"),
        ("api", {"ports": ["80:80"], "command": "./start migrate"}, "error"),
        ("api", {"labels": {"traefik.http.routers.api.rule": "Host(`a`)"}}, "error"),
        ("api", {"x-sim": {"role": "singleton"}}, "error"),
        ("api", {"command": "gunicorn app"}, "error"),
        ("front", {"image": "nginx:1"}, "error"),
    ],
)
def test_a_restart_policy_that_gives_up_is_an_error_except_for_a_one_off_task(
    survive: Survive, name: str, keys: dict[str, Any], level: str
) -> None:
    output = survive({name: {"image": "shop:1", "deploy": GIVES_UP, **keys}}, f"{NODES} --failure fail-tasks --all")

    assert [each for each in ("warning", "error") if f"{each}[restart-policy]" in output.text] == [level] * bool(level)
    assert output.code == (level == "error")


@pytest.mark.parametrize(
    "keys",
    [
        {"deploy": {"update_config": {"order": "start-first"}}},
        {"volumes": ["uploads:/srv/uploads", "/srv/pages:/srv/data"]},
    ],
)
def test_the_override_pins_all_writers_of_a_volume(survive: Survive, keys: dict[str, Any]) -> None:
    user = {"image": "gallery:1", "volumes": ["uploads:/srv/uploads"]}

    survive({"site": user | keys, "resize": user}, f"{NODES} --failure update --fix out.yml", volumes={"uploads": {}})

    text = Path("out.yml").read_text()
    services = yaml.safe_load(text)["services"]
    assert {name for name in services if "placement" in services[name]["deploy"]} == {"resize", "site"}
    assert "order:" not in text
    assert "- two-writers" not in text


def test_no_writer_is_pinned_if_the_override_cannot_pin_another(survive: Survive) -> None:
    user = {"image": "gallery:1", "volumes": ["uploads:/srv/uploads"]}
    site = user | {"ports": ["80", "81"]}  # any override would drop one of these ports

    survive({"site": site, "resize": user}, f"{NODES} --failure update --fix out.yml", volumes={"uploads": {}})

    assert "constraints" not in Path("out.yml").read_text()
