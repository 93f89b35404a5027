"""The upgrade policy of a program decides whether a new version can open the old files."""

from __future__ import annotations

from typing import Any

import pytest

from swarmsim.api.specs import ContainerBehaviour, ContainerSpec
from swarmsim.scenario.workload.versions import version_risk

NONE, WARNING, ERROR = None, "not-known", "catalogue"
DIGEST = f"@sha256:{'1' * 64}"


def basis(old: str, new: str, **stated: Any) -> str | None:
    risk = version_risk(*(ContainerSpec(image, behaviour=ContainerBehaviour(**stated)) for image in (old, new)))
    assert risk is None or risk.is_certain == (risk.basis == ERROR)
    return risk and risk.basis


@pytest.mark.parametrize(
    ("name", "old", "new", "expected"),
    [
        ("postgres", "16.1", "16.4-alpine", NONE),
        ("postgres", "16.4", "16.1", NONE),
        ("postgres", "16", "17", ERROR),
        ("postgres", "17", "16", ERROR),
        ("postgres", "9.5", "9.6", ERROR),
        ("postgres", "9", "9.6", NONE),
        ("postgres", "16", "latest", WARNING),
        ("postgres", "latest", "16", WARNING),
        ("postgres", f"latest{DIGEST}", f"16{DIGEST}", NONE),
        ("hub.example.org/postgres", "15", "16", WARNING),
        ("hub.example.org/postgres", "15.8", "16.4", ERROR),
        ("pgvector/pgvector", "0.7.0-pg16", "0.8.0-pg16", NONE),
        ("pgvector/pgvector", "0.8.0-pg16", "0.8.0-pg17", ERROR),
        ("mysql", "5.7", "8.0", NONE),
        ("mysql", "5.6", "8.0", ERROR),
        ("mysql", "5.5", "5.7", WARNING),
        ("mysql", "8.0", "9.1", ERROR),
        ("mysql", "8", "9", NONE),
        ("mysql", "8.4", "8.0", ERROR),
        ("mysql", "8", "8.0", WARNING),
        ("mysql", "8.0.33", "8.0.28", ERROR),
        ("mysql", "8.4", "5.7", ERROR),
        ("mysql", "8.0", "8.0.28", WARNING),
        ("mysql", "8.0.28", "8.0.28", NONE),
        ("mysql", "8.0.36", "8.0.35", NONE),
        ("mongo", "4.4", "5.0", NONE),
        ("mongo", "4", "5", NONE),
        ("mongo", "4.2", "5.0", ERROR),
        ("mongo", "4.4", "7.0", ERROR),
        ("mongo", "7.0", "6.0", ERROR),
        ("mongo", "latest", "7.0", NONE),
        ("redis", "6.2", "8.0", NONE),
        ("redis", "7.4", "7.2", WARNING),
        ("redis", "7.2.5", "7.2.4", NONE),
        ("example/own", "2.0", "1.0", NONE),
    ],
)
def test_another_tag_follows_the_policy(name: str, old: str, new: str, expected: str | None) -> None:
    assert basis(f"{name}:{old}", f"{name}:{new}") == expected


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("postgres:16", "postgis/postgis:16-3.4", NONE),
        ("postgres:16", "postgis/postgis:17-3.5", ERROR),
        ("mysql:8.0", "mariadb:11.4", WARNING),
        ("mariadb:11.4", "percona:8.0", WARNING),
        ("confluentinc/cp-kafka:7.6.0", "apache/kafka:3.8.0", NONE),
    ],
)
def test_images_of_one_program_share_its_policy(old: str, new: str, expected: str | None) -> None:
    assert basis(old, new) == expected


@pytest.mark.parametrize(
    ("stated", "old", "new", "expected"),
    [
        ({"like": "postgres"}, "16.4", "17.1", ERROR),
        ({"like": "postgres"}, "16.4", "16.5", NONE),
        ({"like": "postgres"}, "16", "17", WARNING),  # they may be build numbers
        ({"like": "postgres", "upgrade": "same-major"}, "16", "17", ERROR),
        ({"like": "postgres", "upgrade": "unknown"}, "16.4", "17.1", NONE),
        ({"like": "mongo"}, "4.4", "7.0", ERROR),
        ({"upgrade": "same-major"}, "1.2", "1.9", NONE),
        ({"upgrade": "same-major"}, "1", "2", ERROR),
        ({"upgrade": "next-series"}, "1.9", "2.0", NONE),
        ({"upgrade": "next-series"}, "1.9", "3.0", ERROR),
        ({"upgrade": "no-downgrade"}, "1.9", "3.0", NONE),
        ({"upgrade": "no-downgrade"}, "1.9", "1.8", WARNING),
    ],
)
def test_x_sim_gives_a_policy_to_any_image(stated: dict[str, str], old: str, new: str, expected: str | None) -> None:
    assert basis(f"example/own:{old}", f"example/own:{new}", **stated) == expected
