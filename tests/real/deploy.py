"""Deploys an old and then a new stack file on a swarm in the lab, with Docker's own client.

The recording is a folder: the translated `old.yml` and `new.yml` with the files that they refer to, `live.json` with
the swarm just before the second deploy, and `real.json` with the outcome.
"""

import json
import shlex
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from swarmsim.scenario.loader import Scenario
from .deploy_outcome import STACK, Inspection, is_settled, outcomes
from .engine import LabError, RequestFailed
from .lab import Lab, wait_until
from .stack_translation import Translation, translate
from .swarm import Swarm

CLUSTER = {"managers": 1, "workers": 1}
#: Seconds without a change after which a swarm counts as settled. It exceeds the default restart delay.
_QUIET = 8
#: The client prints these to stderr, also before an error.
_NOTICES = ("Ignoring ", "Since --detach", "In a future release")


@dataclass(frozen=True)
class Change:
    old: Path
    new: Path
    prune: bool = False
    #: Arguments of `docker` commands that run between the two deploys.
    commands: Sequence[str] = ()
    env: Mapping[str, str] = field(default_factory=dict)


def write_translation(source: Path, target: Path, env: Mapping[str, str]) -> Translation:
    text = source.read_text(encoding="utf-8", errors="replace")
    translation = translate(text, env, lambda path: (source.parent / path).read_bytes())
    target.write_text(translation.text, encoding="utf-8")
    for name, content in translation.files.items():
        (target.parent / name).write_bytes(content)
    return translation


def record(lab: Lab, change: Change, folder: Path) -> None:
    """Start the lab, deploy both files, and write the recording into the folder."""
    folder.mkdir(exist_ok=True)
    old = write_translation(change.old, folder / "old.yml", change.env)
    new = write_translation(change.new, folder / "new.yml", change.env)
    with lab:
        swarm = Swarm(lab, Scenario(cluster=CLUSTER))
        swarm.start()
        operator = Operator(swarm, folder.resolve(), change.env)
        operator.prepare(old, new)
        _deploy_both(operator, change, new.services, folder)


def _deploy_both(operator: Operator, change: Change, services: Sequence[str], folder: Path) -> None:
    deploy = f"stack deploy --resolve-image never {STACK} --compose-file"
    for command in (f"{deploy} old.yml", *change.commands):
        operator.docker(*shlex.split(command))
        operator.settle()
    before = operator.inspect()
    (folder / "live.json").write_text("".join(f"{json.dumps(objects)}\n" for objects in before.values()))
    code, _, error = operator.try_docker(*deploy.split(), "new.yml", *["--prune"] * change.prune)
    operator.settle()
    real = {
        "engine": operator.manager.engine.get("/version")["Version"],
        "client": operator.docker("version", "--format", "{{.Client.Version}}").strip(),
        "stack": STACK,
        "prune": change.prune,
        "env": dict(change.env),
        "before": change.commands,
        "exit": code,
        "error": error if code else "",
        "services": outcomes(before, operator.inspect(), services),
    }
    (folder / "real.json").write_text(json.dumps(real, indent=1) + "\n")


class Operator:
    """Runs the client on the manager, from where it can reach nothing but the lab."""

    def __init__(self, swarm: Swarm, folder: Path, env: Mapping[str, str]) -> None:
        self._swarm, self._lab, self._folder, self._env = swarm, swarm.lab, folder, env
        self.manager = swarm.lab.hosts[swarm.names[0]]

    def try_docker(self, *arguments: str, text: str = "") -> tuple[int, str, str]:
        """Return the client's exit code, output and error."""
        env = [f"{name}={value}" for name, value in self._env.items()]
        client = ["docker", f"--config={self._lab.folder}/client", f"--host=unix://{self.manager.engine.path}"]
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        process = self.manager.spawn("env", f"--chdir={self._folder}", *env, *client, *arguments, **pipes)
        try:
            output, error = process.communicate(text, timeout=300)
        except subprocess.TimeoutExpired:
            raise LabError(f"`docker {shlex.join(arguments)}` did not end; try it with --detach") from None
        lines = [line for line in error.splitlines() if not line.startswith(_NOTICES)]
        return process.returncode, output, "\n".join(lines).strip()

    def docker(self, *arguments: str, text: str = "") -> str:
        code, output, error = self.try_docker(*arguments, text=text)
        if code:
            raise LabError(f"`docker {shlex.join(arguments)}` failed: {error}")
        return output

    def prepare(self, old: Translation, new: Translation) -> None:
        """Provide the images and host paths of both files, but the external objects and labels of the old one only."""
        for host in self._lab.hosts.values():
            for image in dict.fromkeys(old.images + new.images):
                with suppress(RequestFailed):  # the deploy reports an invalid name
                    host.engine.post(f"/images/{self._swarm.image}/tag?{urlencode({'repo': image})}")
            for source, is_file in (old.binds | new.binds).items():
                script = 'mkdir -p "$(dirname "$0")"; test -e "$0" || "$1" "$0"'
                host.run("sh", "-c", script, self._folder / source, "touch" if is_file else "mkdir")
            self._swarm.set_up_node(self.manager.engine, host.name, {"Labels": old.node_labels})
        for kind, name in dict.fromkeys(old.externals):
            self.docker(kind, "create", name, "--driver=overlay" if kind == "network" else "-", text="lab")

    def settle(self) -> None:
        last: object = None
        since = time.monotonic()

        def is_quiet() -> bool:
            nonlocal last, since
            time.sleep(1)
            swarm = {kind: self.manager.engine.get(f"/{kind}s") for kind in ("service", "task")}
            versions = sorted((each["ID"], each["Version"]["Index"]) for each in (*swarm["service"], *swarm["task"]))
            if versions != last or not is_settled(swarm):
                last, since = versions, time.monotonic()
            return time.monotonic() - since > _QUIET

        wait_until(is_quiet, "the services to settle; the engines' logs show whether a task keeps failing", 600)

    def inspect(self) -> Inspection:
        swarm: Inspection = {}
        for kind in ("node", "service", "task", "network", "config", "secret"):
            listed: list[Any] = self.manager.engine.get(f"/{kind}s")
            ids = [each.get("ID") or each["Id"] for each in listed if each.get("Scope", "swarm") == "swarm"]
            command = ("inspect", "--type=task") if kind == "task" else (kind, "inspect")
            swarm[kind] = json.loads(self.docker(*command, *ids)) if ids else []
        for node in swarm["node"]:
            node["Description"].pop("TLSInfo", None)
        return swarm
