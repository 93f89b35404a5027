"""`swarmsim import`: turn a real swarm into a scenario (docs/stacks.md#import-a-real-swarm)."""

from __future__ import annotations

import sys
from typing import Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.files import note_input
from swarmsim.text import shell_path
from .output import Force, Outputs, echo, is_file_name, output_option


def import_(
    files: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="FILES", help="Output of `docker ... inspect` or API responses, or a folder of them; - is stdin."
        ),
    ] = None,
    from_docker: Annotated[
        bool, typer.Option("--from-docker", help="Read the swarm that your `docker` CLI is connected to (read-only).")
    ] = False,
    output: Annotated[str | None, output_option("-o", "--output", help="Write a new file instead of printing.")] = None,
    keep_text: Annotated[
        bool, typer.Option("--keep-text", help="Also copy commands and all labels, which may hold credentials.")
    ] = False,
    force: Force = False,
) -> int:
    """Turn a real swarm into a scenario: its nodes, services, networks and current task placement."""
    from swarmsim.analysis.report.columns import WIDTH
    from swarmsim.scenario.docker_import.convert import import_swarm
    from swarmsim.scenario.docker_import.inspect_output import InspectedObjects, read_files
    from swarmsim.text import wrap
    from .docker_cli import inspect_swarm

    if bool(files) == from_docker:
        raise SwarmsimError(
            "give either files of `docker ... inspect` output or --from-docker; see swarmsim docs import"
        )
    for file in files or ():
        note_input(file)
    outputs = Outputs({"scenario": output}, force)
    inspected = InspectedObjects()
    for source, text in inspect_swarm() if from_docker else read_files(files or []):
        inspected.add(text, source)
    imported = import_swarm(inspected, keep_text)
    if output is None:
        sys.stdout.buffer.write(imported.text.encode())
    else:
        outputs.write("scenario", [imported.text])
    lines = [f"Imported {imported.summary}.", *(["Changed or left out:"] if imported.notes else [])]
    lines += [line for note in imported.notes for line in wrap(note, WIDTH, "  - ", "    ")]
    if output and is_file_name(output) and inspected.objects["service"]:
        lines.append(f"Next: swarmsim survive {shell_path(output)}")
    echo("\n".join(lines), file=sys.stderr)
    return 0
