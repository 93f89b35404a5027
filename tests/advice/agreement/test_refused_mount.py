"""All commands fail for a database whose image refuses one of its mounts, and only for that."""

from typing import Any

import pytest

from .conftest import NODES, Change, call, pinned

pytestmark = pytest.mark.usefixtures("in_process")

PARENT, OLD = "/var/lib/postgresql", "/var/lib/postgresql/data"
OPTIONS = f"--stack s {NODES} --seeds 1 --jobs 1"
BOTH = (f"one:{OLD}", f"two:{PARENT}")


@pytest.mark.parametrize(
    ("keys", "is_refused"),
    [
        (pinned("postgres:18", f"one:{OLD}"), True),
        (pinned("postgres:18.1-alpine", f"one:{OLD}/", f"two:{PARENT}/18/docker"), True),
        (pinned("pgvector/pgvector:pg18", *BOTH, command="postgres -c fsync=on"), True),
        (pinned("postgres:18", *BOTH, environment={"PGDATA": f"{PARENT}/18/docker"}), True),
        (pinned("postgres:18", f"one:{PARENT}"), False),
        (pinned("postgres:18", f"one:{OLD}", environment={"PGDATA": OLD}), False),
        (pinned("postgres:18", f"one:{OLD}", command="sleep infinity"), False),
        (pinned("postgres:18", *BOTH, **{"x-sim": {"accept": "no-start"}}), False),
        (pinned("postgres:17", f"one:{OLD}"), False),
    ],
)
def test_postgres_18_does_not_start_with_a_mount_at_the_old_folder(keys: dict[str, Any], is_refused: bool) -> None:
    Change({**keys, "deploy": {"replicas": 0}, "volumes": []}, keys)

    run = call(f"run new.yml --stack s {NODES} --out=")
    survive = call(f"survive new.yml --failure deploy {OPTIONS}")
    plan = call(f"plan new.yml --from old.yml {OPTIONS}")

    assert (run[0], survive[0], "error[no-start]" in plan[1]) == (is_refused, is_refused, is_refused)
    assert all((f"one volume at {PARENT} " in text) == is_refused for _, text in (run, survive))


def test_a_database_that_has_its_data_already_starts_with_such_a_mount() -> None:
    Change(pinned("postgres:18", f"two:{PARENT}"), pinned("postgres:18", *BOTH))

    assert call(f"run old.yml --deploy new.yml@20s --stack s {NODES} --out=")[0] == 0
    assert call(f"plan new.yml --from old.yml {OPTIONS}")[0] == 0
