"""Records which deploys lose data on a real swarm, for `test_markers.py` to compare with `swarmsim plan`.

    python -m tests.real.markers --dockerd PATH

Each case is a service of one stack. After the first deploy, a marker file is written to the folder in which the real
program keeps its data. The marker is kept if the container of the second deploy finds it where the program looks now.

The images are busybox with the name and the `VOLUME` of the real ones. The recording therefore shows what Docker does
with the files, but not what a real entrypoint would do with them.
"""

import argparse
import json
import signal
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import MappingProxyType
from typing import Any, NamedTuple
from urllib.parse import urlencode

from swarmsim.scenario.loader import Scenario
from . import packages
from .__main__ import PROGRAMS
from .deploy import Operator
from .deploy_outcome import STACK
from .engine import LabError
from .lab import SIGNALS, Lab, check_machine
from .stack_translation import IDLE
from .swarm import Swarm

RECORDING = Path(__file__).with_suffix(".json")
CLUSTER = {"managers": 1, "workers": 2}
_POSTGRES, _RABBITMQ, _MONGO, _REDIS, _WIKI = "postgres:16", "rabbitmq:3", "mongo:7", "redis:7", "wiki:1"
_PGDATA = "/var/lib/postgresql/data"
#: For each image: the program's data folder as a shell expands it, and the image's Dockerfile instructions.
IMAGES = {
    _POSTGRES: ("$PGDATA", [f"VOLUME {_PGDATA}", f"ENV PGDATA={_PGDATA}"]),
    _RABBITMQ: ("/var/lib/rabbitmq/mnesia/rabbit@$(hostname)", ["VOLUME /var/lib/rabbitmq"]),
    _MONGO: ("/data/db", ["VOLUME /data/db /data/configdb"]),
    _REDIS: ("/data", ["VOLUME /data"]),
    _WIKI: ("/data/pages", []),
}
#: A folder for bind mounts. Each host of the lab has its own /opt.
_SITE = "/opt/wiki"
_VOLUME_NAMES = {"by_id": "rows-{{ .Task.ID }}", "by_name": "rows-{{.Task.Name}}"}


def _on(node: str, **deploy: str) -> dict[str, Any]:
    return {"deploy": {"placement": {"constraints": [f"node.hostname == {node}"]}, **deploy}}


class Case(NamedTuple):
    image: str
    volumes: Sequence[str]
    #: Further keys of the old service.
    old: Mapping[str, Any] = MappingProxyType({})
    #: The keys that the new service replaces. The default only makes the deploy replace the container.
    new: Mapping[str, Any] = MappingProxyType({"environment": {"REVISION": "2"}})


CASES = {
    "named_volume": Case(_POSTGRES, [f"rows:{_PGDATA}"]),
    "volume_by_task_id": Case(_POSTGRES, [f"by_id:{_PGDATA}"]),
    "volume_by_task_name": Case(_POSTGRES, [f"by_name:{_PGDATA}"]),
    "volume_elsewhere": Case(_POSTGRES, ["backups:/backups"]),
    "volume_at_parent": Case(_POSTGRES, ["parent:/var/lib/postgresql"]),
    "no_volume": Case(_REDIS, [], {"command": "redis-server --appendonly yes"}),
    "no_hostname": Case(_RABBITMQ, ["jobs:/var/lib/rabbitmq"]),
    "fixed_hostname": Case(_RABBITMQ, ["mails:/var/lib/rabbitmq"], {"hostname": "mails"}),
    "changed_hostname": Case(_RABBITMQ, ["events:/var/lib/rabbitmq"], {"hostname": "events"}, {"hostname": "bus"}),
    "moved_global": Case(_MONGO, ["documents:/data/db"], _on("w1", mode="global"), _on("w2", mode="global")),
    "nested_volume": Case(_WIKI, ["site:/data"], new={"volumes": ["site:/data", "pages:/data/pages"]}),
    "widened_bind": Case(_WIKI, [f"{_SITE}/pages:/data/pages"], new={"volumes": [f"{_SITE}:/data"]}),
    "changed_pgdata": Case(_POSTGRES, [f"tables:{_PGDATA}"], new={"environment": {"PGDATA": f"{_PGDATA}/pgdata"}}),
}


def stack_files() -> dict[str, str]:
    """Return the text of `old.yml` and `new.yml`. A service runs on w1 unless its case names another node."""
    old = {name: {"image": c.image, "volumes": c.volumes, **_on("w1"), **c.old} for name, c in CASES.items()}
    new = {name: {**old[name], **case.new} for name, case in CASES.items()}
    files = {}
    for file, services in (("old.yml", old), ("new.yml", new)):
        sources = [mount.split(":")[0] for each in services.values() for mount in each["volumes"] if mount[0] != "/"]
        volumes = {source: {"name": _VOLUME_NAMES[source]} if source in _VOLUME_NAMES else {} for source in sources}
        files[file] = json.dumps({"services": services, "volumes": volumes})
    return files


def _look(lab: Lab, operator: Operator, name: str, write: bool) -> dict[str, Any]:
    """Return the service's only container with its node and data folder, and whether the marker is there."""
    query = urlencode({"filters": json.dumps({"service": [f"{STACK}_{name}"]})})
    tasks = [task for task in operator.manager.engine.get(f"/tasks?{query}") if task["Status"]["State"] == "running"]
    if len(tasks) != 1:
        raise LabError(f"{name} has {len(tasks)} running tasks instead of one")
    container = tasks[0]["Status"]["ContainerStatus"]["ContainerID"]
    host = lab.hosts[operator.manager.engine.get(f"/nodes/{tasks[0]['NodeID']}")["Description"]["Hostname"]]
    script = f'set -eu; folder="{IMAGES[CASES[name].image][0]}"; echo "$folder"; '
    script += 'mkdir -p "$folder"; touch "$folder/$0"; ' * write + 'if test -f "$folder/$0"; then echo found; fi'
    client = ["docker", f"--config={lab.folder}/client", f"--host=unix://{host.engine.path}"]
    process = host.spawn(*client, "exec", container, "sh", "-c", script, f"marker-{name}", stdout=subprocess.PIPE)
    lines = process.communicate(timeout=60)[0].splitlines()
    if process.returncode:
        raise LabError(f"the marker of {name} could not be checked: {host.last_lines()}")
    return {"node": host.name, "container": container[:12], "folder": lines[0], "marker": "found" in lines}


def record(lab: Lab, folder: Path) -> dict[str, Any]:
    swarm = Swarm(lab, Scenario(cluster=CLUSTER))
    swarm.start()
    operator, archive = Operator(swarm, folder, {}), packages.image(lab.programs)
    for host in lab.hosts.values():
        host.run("mkdir", "-p", f"{_SITE}/pages")
        for image, (_, instructions) in IMAGES.items():
            query = {"fromSrc": "-", "repo": image, "changes": [f"ENTRYPOINT {json.dumps(IDLE)}", *instructions]}
            host.engine.post(f"/images/create?{urlencode(query, doseq=True)}", archive)
    files = stack_files()
    cases: dict[str, dict[str, Any]] = {name: {} for name in CASES}
    for version in ("old", "new"):
        (folder / f"{version}.yml").write_text(files[f"{version}.yml"])
        operator.docker("stack", "deploy", "--resolve-image", "never", "--compose-file", f"{version}.yml", STACK)
        operator.settle()
        for name in CASES:
            cases[name][version] = _look(lab, operator, name, write=version == "old")
    return {"engine": operator.manager.engine.get("/version")["Version"], "cases": cases, "files": files}


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.real.markers", description=f"Record {RECORDING.name}.")
    parser.add_argument("--dockerd", type=Path, required=True, help="the engine, 25 or newer, with its client")
    options = parser.parse_args(arguments)
    try:
        check_machine()
        if not PROGRAMS.is_dir():
            packages.unpack(PROGRAMS)
        with tempfile.TemporaryDirectory() as folder, Lab(PROGRAMS, options.dockerd.absolute()) as lab:
            recording = record(lab, Path(folder))
    except LabError as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    RECORDING.write_text(json.dumps(recording, indent=1) + "\n")
    for name, case in recording["cases"].items():
        print(f"{name}: {'kept' if case['new']['marker'] else 'lost'}")
    return 0


if __name__ == "__main__":
    for number in SIGNALS:
        signal.signal(number, signal.default_int_handler)  # so that the lab is removed
    sys.exit(main(sys.argv[1:]))
