"""The upgrade policy of a program decides whether a new version can open the old files."""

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
        ("postgres", "16", "latest", ERROR),
        ("postgres", "18-alpine", "alpine", ERROR),
        ("postgres", "19", "latest", WARNING),  # it may be later by now
        ("postgres", "latest", "latest", NONE),
        ("postgres", "16", f"latest{DIGEST}", WARNING),
        ("postgres", "17", "bullseye", WARNING),
        ("hub.example.org/postgres", "16.4", "latest", WARNING),
        ("bitnami/postgresql", "17", "latest", ERROR),
        ("bitnamilegacy/postgresql", "17", "latest", WARNING),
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
        ("mysql", "8.4", "26.10", ERROR),
        ("mysql", "9.4", "26.10", ERROR),
        ("mysql", "9.7", "26.10", NONE),
        ("mysql", "9", "26.7", NONE),
        ("mysql", "8.4", "9.7", NONE),
        ("mysql", "9.1", "9.7", NONE),
        ("mysql", "26.7", "26.10", NONE),
        ("mysql", "9.7", "9.4", ERROR),
        ("mysql", "9.7", "9", NONE),
        ("mysql", "9.7.4", "9.7.1", NONE),
        ("mysql", "26.10", "26.7", ERROR),
        ("mysql", "26.10", "9", ERROR),
        ("mysql", "8", "latest", ERROR),
        ("mysql", "9.4", "innovation", ERROR),
        ("mysql", "9.7", "latest", NONE),
        ("mysql", "8.4", f"latest{DIGEST}", NONE),
        ("mysql", "8.0", "lts", ERROR),
        ("mysql", "8.4", "lts", NONE),
        ("mysql", "26.10", "lts", WARNING),
        ("mysql", "latest", "lts", WARNING),
        ("mysql", "latest", "8.4", WARNING),
        ("mysql", "lts", "latest", NONE),
        ("mariadb", "11.4", "latest", NONE),
        ("mariadb", "13.1", "lts", WARNING),
        ("nextcloud", "33", "apache", ERROR),
        ("nextcloud", "34", "stable", NONE),
        ("mongo", "8.2", "9.0", ERROR),
        ("mongo", "8.2", "latest", ERROR),
        ("mongo", "7.0", "latest", ERROR),
        ("mongo", "7.0", "8", ERROR),
        ("mongo", "8.0", "9.0", NONE),
        ("mongo", "8.0", "8.3", NONE),
        ("mongo", "8.2", "8", NONE),
        ("mongo", "8.3", "8", NONE),
        ("mongo", "8.3", "9", NONE),
        ("mongo", "8", "latest", NONE),
        ("mongo", "8.3", "8.2", ERROR),
        ("mongo", "4.4", "5.0", NONE),
        ("mongo", "4", "5", NONE),
        ("mongo", "4.2", "5.0", ERROR),
        ("mongo", "4.4", "7.0", ERROR),
        ("mongo", "7.0", "6.0", ERROR),
        ("mongo", "latest", "7.0", WARNING),
        ("redis", "6.2", "8.0", NONE),
        ("redis", "7.4", "7.2", ERROR),
        ("redis", "7", "6", ERROR),
        ("redis", "8", "7.2", ERROR),
        ("redis", "8", "7", WARNING),  # 8.0 has the format of 7.4
        ("redis", "8.6", "7", ERROR),
        ("redis", "7", "7.2", NONE),
        ("redis", "6.2", "5.0", WARNING),
        ("redis", "8.12", "latest", NONE),
        ("valkey/valkey", "9.0", "8.1", ERROR),
        ("valkey/valkey", "8.1", "7.2", WARNING),
        ("valkey/valkey", "8.1", "9.2", NONE),
        ("elasticsearch", "7.11.2", "8.0.0", ERROR),
        ("elasticsearch", "7.17.0", "8.19.1", NONE),
        ("elasticsearch", "7.17.0", "9.1.0", ERROR),
        ("elasticsearch", "8.18.0", "9.0.3", NONE),
        ("elasticsearch", "8.18.0", "9.1.0", ERROR),
        ("elasticsearch", "8.19.0", "9.4.0", NONE),
        ("elasticsearch", "8.1.0", "8.19.0", NONE),
        ("elasticsearch", "6.8.0", "7.17.0", NONE),
        ("elasticsearch", "5.6.16", "7.10.0", ERROR),
        ("opensearchproject/opensearch", "1.3.0", "3.0.0", ERROR),
        ("opensearchproject/opensearch", "1.3.0", "2.19.0", NONE),
        ("opensearchproject/opensearch", "2.19.0", "2.11.0", ERROR),
        ("rabbitmq", "3.10.8", "3.12.3-management", ERROR),
        ("rabbitmq", "3.12", "4.0", ERROR),
        ("rabbitmq", "3.13", "4.2", NONE),
        ("rabbitmq", "3-management", "4.1-management", NONE),
        ("rabbitmq", "3.13", "4", ERROR),
        ("rabbitmq", "4.2", "5.0", NONE),
        ("rabbitmq", "4.3", "5.0", NONE),
        ("rabbitmq", "4.3", "4", NONE),
        ("gitea/gitea", "1.22.3", "1.21.11", ERROR),
        ("gitea/gitea", "1.22.3", "1.22.1", NONE),
        ("gitea/gitea", "1.19", "1.25", NONE),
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
        ("mysql:5.7", "mariadb:11.4", WARNING),
        ("mysql:8.0", "mariadb:11.4", ERROR),
        ("mariadb:11.4", "percona:8.0", ERROR),
        ("redis:7.2", "valkey/valkey:8", NONE),
        ("redis:6", "valkey/valkey:9.2", NONE),
        ("redis:7", "valkey/valkey:8", NONE),  # it may still run 7.2
        ("redis:7.4", "valkey/valkey:8", ERROR),
        ("redis:8", "valkey/valkey:latest", ERROR),
        ("valkey/valkey:8", "redis:7.4", NONE),
        ("valkey/valkey:9", "redis:8", ERROR),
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


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("--requirepass word", "", ERROR),
        ("--save '' --appendonly yes", "", ERROR),
        ("--save ''", "", WARNING),
        ("/etc/valkey.conf", "", WARNING),
        ("", "--rdb-version-check relaxed", WARNING),
    ],
)
def test_an_unknown_format_is_an_error_only_if_it_is_saved_and_checked(old: str, new: str, expected: str) -> None:
    before = ContainerSpec("valkey/valkey:9.0", args=tuple(old.split()))

    risk = version_risk(before, ContainerSpec("valkey/valkey:8.1", args=tuple(new.split())))

    assert risk and (risk.basis, risk.can_use_dump) == (expected, False)
