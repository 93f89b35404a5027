"""Not knowing what runs is never "unchanged"."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.advice.plan.conftest import ONE_NODE, POSTGRES, PlanChange, PlanFiles, write

FROM_GIT = f"site.yml --from-git HEAD {ONE_NODE}"
TAGGED = {"app": {"image": "app:${TAG}"}, "db": {"environment": {"PASSWORD": "${PASSWORD}"}}}
RENAMED = {"db": POSTGRES | {"volumes": ["more:/var/lib/postgresql/data"]}}


def git(*arguments: str, folder: str = ".") -> None:
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.invalid"]
    subprocess.run(["git", "-C", folder, *identity, *arguments], check=True, capture_output=True)


def commit(folder: str = ".") -> None:
    for arguments in (["init"], ["add", "-A"], ["commit", "-m", "change"]):
        git(*arguments, folder=folder)


@pytest.mark.parametrize("start", ["--from-git HEAD", "--from site.yml"])
@pytest.mark.parametrize(
    ("last", "action"),
    [("", "replaced"), ("--from-env TAG=42", "replaced"), ("--from-env TAG=43", "unchanged"), ("-", "unchanged")],
)
def test_an_image_with_an_untracked_variable_is_replaced_unless_its_old_value_is_given(
    plan_files: PlanFiles, monkeypatch: pytest.MonkeyPatch, start: str, last: str, action: str
) -> None:
    write("site.yml", TAGGED)
    commit()
    Path("last.env").write_text("TAG=43\n")
    monkeypatch.setenv("TAG", "43")

    planned = plan_files(f"site.yml {start} --env PASSWORD=a {'--from-env-file last.env' if last == '-' else last}")

    assert planned.actions == {"app": action, "db": "unchanged"}
    assert ("its image depends on ${TAG}" in planned.text) == (not last)
    assert "TAG=4" not in json.dumps(planned.data)


@pytest.mark.parametrize(("options", "action"), [("", "unchanged"), ("--env TAG=2", "replaced")])
def test_a_tracked_variable_is_known_unless_an_option_replaces_it(
    plan_files: PlanFiles, options: str, action: str
) -> None:
    write("site.yml", TAGGED)
    Path("site.env").write_text("TAG=1\n")
    commit()

    assert plan_files(f"{FROM_GIT} --env-file site.env {options}").actions["app"] == action


@pytest.mark.parametrize(("default", "action"), [("1.2", "unchanged"), ("latest", "replaced")])
def test_an_unset_variable_is_known_if_its_default_is_a_version(
    plan_files: PlanFiles, default: str, action: str
) -> None:
    file = write("site.yml", {"app": {"image": f"app:${{NO_SUCH_TAG:-{default}}}"}})

    assert plan_files(f"{file} --from {file}").actions == {"app": action}


def test_a_deleted_override_is_mentioned_and_a_renamed_env_file_is_refused(plan_files: PlanFiles) -> None:
    write("site.yml", {"db": POSTGRES})
    for name, text in (("prod.yml", "volumes: {rows: {name: live}}"), ("a.env", "A=1")):
        Path(name).write_text(text)
    commit()
    os.remove("prod.yml")
    os.rename("a.env", "b.env")

    assert "did not use prod.yml" in plan_files(FROM_GIT).text
    assert "renamed from a.env" in plan_files(f"{FROM_GIT} --env-file b.env").text


def test_a_service_may_begin_to_depend_on_a_new_one(plan: PlanChange) -> None:
    assert plan({"web": {}}, {"web": {"depends_on": ["cache"]}, "cache": {}}).code == 0


@pytest.mark.parametrize("is_new_file", [True, False])
def test_a_link_is_followed_as_it_was_in_the_revision(plan_files: PlanFiles, is_new_file: bool) -> None:
    os.symlink(write("v1.yml", {"db": POSTGRES}), "site.yml")
    write("v3.yml" if is_new_file else "v2.yml", RENAMED)
    commit()
    os.remove("site.yml")
    os.symlink(write("v2.yml", RENAMED), "site.yml")

    assert plan_files(FROM_GIT).rules() == ["empty-volume"]


def test_a_file_that_git_cannot_read_is_an_error(plan_files: PlanFiles) -> None:
    write("site.yml", {"db": POSTGRES})
    Path(".gitattributes").write_text("site.yml filter=locked\n")
    commit()
    for key, value in (("clean", "cat"), ("smudge", "false"), ("required", "true")):
        git("config", f"filter.locked.{key}", value)

    planned = plan_files(FROM_GIT)

    assert planned.code == 2
    assert "filter" in planned.text


@pytest.mark.parametrize(("deleted", "code"), [('{"volumes": {"rows": {"name": "live"}}}', 2), ("on: push", 0)])
def test_an_override_is_new_unless_it_may_have_been_renamed(plan_files: PlanFiles, deleted: str, code: int) -> None:
    write("site.yml", {"db": POSTGRES})
    Path("prod.yml").write_text(deleted)
    commit()
    os.remove("prod.yml")
    Path("production.yml").write_text("volumes: {rows: {}}")

    assert plan_files(f"{FROM_GIT} -c production.yml").code == code


@pytest.mark.parametrize(
    ("file", "old", "new", "keys", "options"),
    [
        ("db.env", "PGDATA=/var/lib/postgresql/data/a", "", {"env_file": "settings/db.env"}, ""),
        ("prod.yml", "volumes: {rows: {name: live}}", "volumes: {rows: {}}", {}, "-c settings/prod.yml"),
    ],
)
def test_a_submodule_is_read_from_its_recorded_commit(
    plan_files: PlanFiles, file: str, old: str, new: str, keys: dict[str, str], options: str
) -> None:
    write("site.yml", {"db": POSTGRES | keys})
    os.mkdir("settings")
    Path("settings", file).write_text(old)
    commit("settings")
    commit()
    assert plan_files(f"{FROM_GIT} {options}").actions == {"db": "unchanged"}
    Path("settings", file).write_text(new)
    commit("settings")

    assert plan_files(f"{FROM_GIT} {options}").rules() == ["empty-volume"]


DOCKER = """\
import json, os, sys
node = {"ID": "n1", "Spec": {"Role": "manager"}, "Description": {"Hostname": "m1"}, "Status": {"State": "ready"}}
command = " ".join(sys.argv[1:3])
if command == "service inspect":
    print("[]")
    sys.exit(os.environ["ERROR"])
print({"node ls": "n1", "node inspect": json.dumps([node]), "service ls": "s1", "info --format": "{}"}.get(command, ""))
"""


@pytest.mark.parametrize(
    ("error", "code"), [("404 page not found", 2), ("no such service: s2", 2), ("Error: no such service: s1", 0)]
)
def test_an_error_of_docker_is_ignored_only_if_it_names_a_listed_object(
    plan_files: PlanFiles, monkeypatch: pytest.MonkeyPatch, error: str, code: int
) -> None:
    Path("docker").write_text(f"#!{sys.executable}\n{DOCKER}")
    Path("docker").chmod(0o755)
    monkeypatch.setenv("PATH", os.getcwd())
    monkeypatch.setenv("ERROR", error)

    planned = plan_files(f"{write('site.yml', {'web': {}})} --from-docker --stack site")

    assert (planned.code, error in planned.text) == (code, code == 2)
