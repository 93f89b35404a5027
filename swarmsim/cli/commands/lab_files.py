"""Finds a student's solution, and the lab that it belongs to."""

import os
from enum import StrEnum

from swarmsim.errors import InputError, SwarmsimError
from swarmsim.files import note_input


class LabChoice(StrEnum):
    RAFT = "raft"
    RECONCILER = "reconciler"


def find_solution() -> str:
    files = [f"{name}.py" for name in LabChoice if os.path.exists(f"{name}.py")]
    if not files:
        raise InputError("this folder has no solution; name its file, or begin with `swarmsim lab start raft`")
    if len(files) > 1:
        raise SwarmsimError(f"name the file to check: {' or '.join(files)}")
    return files[0]


def lab_of(file: str) -> str:
    """Return the name of the lab whose interface the file imports, without executing the file."""
    from swarmsim.lab.sources import cause_of, imported_lab, read_source

    note_input(file)
    try:
        lab = imported_lab(read_source(file))
    except (OSError, ValueError) as error:
        raise InputError(f"{file}: cannot be read: {cause_of(error)}") from None
    if lab is None:
        raise InputError(f"{file}: imports no lab from swarmsim.lab; `swarmsim lab start` writes a skeleton")
    return lab
