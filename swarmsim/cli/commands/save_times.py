"""`swarmsim times`: save the measured times of a stack's containers for use without the swarm (docs/times.md)."""

import os
import sys
from typing import Annotated

import typer

from swarmsim.errors import SwarmsimError
from .docker_cli import DumpFiles, FromDocker, swarm_documents
from .output import Force, Outputs, echo, is_file_name, output_option


def save_times(
    files: DumpFiles = None,
    from_docker: FromDocker = False,
    stack: Annotated[
        str | None, typer.Option(metavar="NAME", help="The stack to measure; not needed if the swarm has only one.")
    ] = None,
    output: Annotated[str | None, output_option("-o", "--output", help="Write a file instead of printing.")] = None,
    file_version: Annotated[
        str | None,
        typer.Option(metavar="3.N", help="The `version` of your stack file, if you also pass this file to Docker."),
    ] = None,
    force: Force = False,
) -> int:
    """Measure how long a stack's containers take to start and to stop, and save that as an override file.

    The file has only service names and times. Pass it with -c to plan, survive and run.
    """
    from swarmsim.analysis.report.columns import WIDTH
    from swarmsim.scenario.docker_import.inspect_output import InspectedObjects
    from swarmsim.scenario.docker_import.times_file import TimesFile
    from swarmsim.text import shell_path, wrap

    documents = swarm_documents(files, from_docker, "times")
    outputs = Outputs({"times": output}, force)
    times = TimesFile(InspectedObjects.of(documents), stack)
    echo("\n".join(times.table()), file=sys.stderr)
    for note in times.notes():
        echo("\n".join(wrap(note, WIDTH, "  - ", "    ")), file=sys.stderr)
    if not times.measured:
        raise SwarmsimError(f"no time of the stack {times.stack} could be measured, so nothing was written")
    if output is not None and os.path.isfile(output):
        for note in times.refresh(output):
            echo(note, file=sys.stderr)
    text = times.text(file_version)
    if output is None:
        sys.stdout.buffer.write(text.encode())
    else:
        outputs.write("times", [text])
        if is_file_name(output):
            echo(f"To use these times, add -c {shell_path(output)} to plan, survive or run.", file=sys.stderr)
    return 0
