"""A plan does not depend on the user's settings for git and docker, or on networks that Docker never lists."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from swarmsim.tools.scripts.testing import ServedSwarm
from tests.tools.serve.clients import needs_cli
from .conftest import ONE_NODE, PlanFiles, write
from .test_starting_points import commit, dump, spec


@pytest.mark.parametrize("kind", ["LITERAL", "GLOB", "NOGLOB", "ICASE"])
def test_git_finds_files_whatever_its_pathspec_setting(
    plan_files: PlanFiles, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    Path("stacks").mkdir()
    commit(write("site.yml", {"web": {}}), write("stacks/former.yml", {"web": {}}))
    subprocess.run(["git", "mv", "stacks/former.yml", "stacks/renamed.yml"], check=True)
    monkeypatch.setenv(f"GIT_{kind}_PATHSPECS", "1")

    assert plan_files(f"site.yml --from-git HEAD {ONE_NODE}").actions == {"web": "unchanged"}
    assert "if it was renamed from" in plan_files(f"stacks/renamed.yml --from-git HEAD {ONE_NODE}").text


@pytest.mark.parametrize(
    ("aliases", "address", "has_all_networks", "is_host"),
    [([], "", True, True), (["web"], "", True, False), ([], "10.0.1.2/24", True, False), ([], "", False, False)],
)
def test_a_network_that_docker_never_lists_is_the_host_network(
    plan_files: PlanFiles, aliases: list[str], address: str, has_all_networks: bool, is_host: bool
) -> None:
    unlisted = "u" * 25
    stopped = spec(Mode={"Replicated": {"Replicas": 0}})
    stopped["TaskTemplate"]["Networks"] = [{"Target": unlisted, "Aliases": aliases}]
    ingress = {"Id": "i" * 25, "Name": "ingress", "Driver": "overlay", "Ingress": True, "IPAM": {}}
    dump(stopped, more=[ingress] * has_all_networks)
    objects: list[Any] = [each for each in json.loads(Path("dump.json").read_text()) if "ServiceID" not in each]
    service = next(each for each in objects if each.get("ID") == "s1")
    service["Endpoint"] = {"VirtualIPs": [{"NetworkID": unlisted, "Addr": address}]}
    Path("dump.json").write_text(json.dumps(objects))
    write("site.yml", {"web": {"networks": ["host"], "deploy": {"replicas": 0}}}, networks={"host": {"external": True}})

    planned = plan_files("site.yml --from dump.json --resolve-image never")

    if is_host:
        assert (planned.actions, planned.assumes("predefined network host")) == ({"web": "unchanged"}, True)
    else:
        assert planned.code == 2
        assert "lacks the network" in planned.text


FORMATS = ("nodes", "services", "tasks", "networks", "secret", "config", "ps")
#: Warns on each call, and lists one more task or service, which is gone when it is inspected.
WARNING_CLIENT = """#!/bin/sh
echo 'WARNING: a plugin is broken' >&2
{docker} "$@" || exit
case "$1 $2" in "service ps" | "service ls") echo gone0gone0gone0gone0gone0 ;; esac
"""


@needs_cli
@pytest.mark.slow
@pytest.mark.skipif(os.name != "posix", reason="the wrapper is a script")
def test_the_formats_and_warnings_of_the_docker_client_are_ignored(
    plan_files: PlanFiles, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = {f"{kind}Format": "table {{.ID}} !" for kind in FORMATS} | {"serviceInspectFormat": "pretty"}
    Path("config.json").write_text(json.dumps(settings))
    Path("app.conf").write_text("x")
    files = {"conf": {"file": "app.conf"}}
    services = {"web": {"configs": ["conf"], "secrets": ["conf"]}, "api": {}}
    write("site.yml", services, version="3.8", configs=files, secrets=files, volumes={})
    Path("docker").write_text(WARNING_CLIENT.format(docker=shutil.which("docker")))
    Path("docker").chmod(0o755)

    with ServedSwarm(managers=1, workers=0) as swarm:
        monkeypatch.delenv("DOCKER_CONTEXT", raising=False)
        monkeypatch.setenv("DOCKER_HOST", swarm.docker_host())
        monkeypatch.setenv("DOCKER_CONFIG", os.getcwd())
        subprocess.run(["docker", "stack", "deploy", "--resolve-image", "never", "-c", "site.yml", "site"], check=True)
        monkeypatch.setenv("PATH", os.getcwd(), prepend=os.pathsep)
        planned = plan_files("site.yml --from-docker --resolve-image never")

    assert planned.code == 0, planned.text
    assert planned.actions == {"web": "unchanged", "api": "unchanged"}
