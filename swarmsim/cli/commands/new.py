"""`swarmsim new`: create a scenario to start from."""

import os
from pathlib import Path
from typing import Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.files import is_standard_output
from swarmsim.text import shell_path
from .output import Force, echo, write_new
from .schema import schema_text

STARTER_SCENARIO = """\
# Question: what do you want to know?
# Expect:   what should happen, and when.
# Source:   why you expect it: a paper, SwarmKit's code, an incident.
#
# Syntax: `swarmsim docs scenarios`. Check this file with `swarmsim validate`; run it with `swarmsim run`.
# yaml-language-server: $schema=swarmsim.schema.json
strict: true                    # also fail if the fault misses, or if a PASS has a caveat
duration: 60s
cluster:
  managers: 3                   # m1 m2 m3; m1 leads at 0s
  workers: 3                    # w1 w2 w3
services:                       # Compose services, created at 0s
  web:
    image: nginx:1.27
    deploy: {replicas: 6}
    x-sim: {pull: 1s..3s}       # how its containers behave: pull, start, stop, run, exit, stop_exit
timeline:                       # what operators do and what fails; each entry has one verb
  - {at: steady + 5s, crash: one of workers, for: 20s}
  # - {at: crash.end + 2s, scale: web, replicas: 9}
expect:                         # what must hold, besides the checks that always run
  - {service: web, restored_within: 30s}
  - {leader_changes: 0}
"""


def new(
    file: Annotated[str, typer.Argument(metavar="FILE", help="The file to create.")] = "scenario.yaml",
    force: Force = False,
) -> int:
    """Create a commented scenario, and beside it swarmsim.schema.json, with which editors complete and check keys.

    An existing schema is kept. After an upgrade, renew it with `swarmsim schema > swarmsim.schema.json`.
    """
    if is_standard_output(file):
        print(STARTER_SCENARIO, end="")
        return 0
    path = Path(file)
    if path.suffix not in (".yaml", ".yml"):
        raise SwarmsimError(f"{file}: a scenario file needs the extension .yaml; write {file}.yaml")
    write_new(file, STARTER_SCENARIO, force)
    schema_file = str(path.with_name("swarmsim.schema.json"))
    if not os.path.lexists(schema_file):
        write_new(schema_file, schema_text())
        echo(f"{schema_file} created for your editor")
    echo(f"{file} created; run it: swarmsim run {shell_path(file)}")
    return 0
