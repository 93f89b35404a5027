"""`swarmsim import`: turn a real swarm into a scenario (docs/stacks.md#import-a-real-swarm)."""

import sys
from typing import Annotated

import typer

from swarmsim.text import shell_path, wrap
from .docker_cli import DumpFiles, FromDocker, swarm_documents
from .output import Force, Outputs, echo, is_file_name, output_option


def import_(
    files: DumpFiles = None,
    from_docker: FromDocker = False,
    output: Annotated[str | None, output_option("-o", "--output", help="Write a new file instead of printing.")] = None,
    keep_text: Annotated[
        bool, typer.Option("--keep-text", help="Also copy commands and all labels, which may hold credentials.")
    ] = False,
    force: Force = False,
) -> int:
    """Turn a real swarm into a scenario: its nodes, services, networks, task placement and container times."""
    from swarmsim.analysis.report.columns import WIDTH
    from swarmsim.scenario.docker_import.convert import import_swarm
    from swarmsim.scenario.docker_import.inspect_output import InspectedObjects

    documents = swarm_documents(files, from_docker, "import")
    outputs = Outputs({"scenario": output}, force)
    inspected = InspectedObjects.of(documents)
    imported = import_swarm(inspected, keep_text)
    if output is None:
        sys.stdout.buffer.write(imported.text.encode())
    else:
        outputs.write("scenario", [imported.text])
    lines = [*wrap(imported.now, WIDTH, then="  "), f"Imported {imported.summary}."]
    lines += ["Changed or left out:"] if imported.notes else []
    lines += [line for note in imported.notes for line in wrap(note, WIDTH, "  - ", "    ")]
    if output and is_file_name(output) and inspected.objects["service"]:
        lines.append(f"Next: swarmsim survive {shell_path(output)}")
    echo("\n".join(lines), file=sys.stderr)
    return 0
