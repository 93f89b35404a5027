"""`swarmsim examples`: copy the shipped scenarios, notebooks and scripts into a folder."""

import os
from importlib.util import find_spec
from typing import Annotated

import typer

from swarmsim.errors import SwarmsimError, install_command
from swarmsim.files import has_content
from swarmsim.text import count_of, format_names, shell_path
from .output import checked_folder, echo, ensure_writable, write_new


def examples(
    folder: Annotated[str, typer.Argument(metavar="DIR", help="The folder to copy to; it is created if necessary.")],
) -> int:
    """Copy the example scenarios, notebooks and scripts into a folder. Existing files are never overwritten."""
    from swarmsim.scenario.files.shipped import FOLDER, example_files

    if not folder:
        raise SwarmsimError("the name of the folder is empty; write . for the current one")
    sources = {os.path.join(checked_folder(folder), path.relative_to(FOLDER)): path for path in example_files()}
    new = [target for target in sources if not os.path.lexists(target)]
    existing = [target for target in sources if target not in new]
    changed = [target for target in existing if not has_content(target, sources[target].read_bytes())]
    for parent in dict.fromkeys(map(os.path.dirname, new)):
        ensure_writable(parent)
    for target in new:
        write_new(target, sources[target].read_text(encoding="utf-8"))

    unchanged = len(existing) - len(changed)
    echo(f"copied {count_of(len(new), 'file')} to {folder}" + (f"; {unchanged} already there" if unchanged else ""))
    if changed:
        echo(f"kept your version of {format_names(changed, 5)}")

    def path(name: str) -> str:
        return shell_path(os.path.normpath(os.path.join(folder, name)))

    echo("try these next:")
    echo(f"  swarmsim run {path('scenarios/worker-crash.yaml')}")
    echo(f"  python {path('examples/autoscaler.py')}")
    needs = "" if find_spec("jupyterlab") else f"    # needs: {install_command('notebooks')}"
    echo(f"  jupyter lab {path('notebooks')}{needs}")
    return 0
