"""`swarmsim shrink`: minimize a failing scenario (docs/fuzzing.md)."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import Annotated

import typer

from ..errors import SwarmsimError
from .output import room_for_new, say, write_new
from .progress import progress_line
from .seeds import MAX_SEED

#: Where scenarios are kept that once failed.
REGRESSIONS = "scenarios/regressions"


def shrink(
    file: Annotated[str, typer.Argument(metavar="FILE", help="A failing scenario.")],
    seed: Annotated[
        int | None, typer.Option(min=0, max=MAX_SEED, help="A seed with which it fails; default: the file's.")
    ] = None,
    out: Annotated[
        str | None, typer.Option(metavar="FILE", help="Where to write the result; default: NAME.small.yaml beside it.")
    ] = None,
    save: Annotated[bool, typer.Option("--save", help=f"Write it into {REGRESSIONS}, to keep it for CI.")] = False,
) -> int:
    """Minimize a failing scenario: remove what its failure does not need. Never overwrites a file."""
    from ..explore.shrink import as_file, left
    from ..explore.shrink import shrink as smaller
    from ..scenario.loader import load

    scenario = load(file)
    if save and out:
        raise SwarmsimError("--save and --out both say where to write; write one of them")
    path = str(Path(REGRESSIONS) / Path(file).name) if save else out or str(Path(file).with_suffix(".small.yaml"))
    room_for_new(path, "choose another name with --out")
    scenario.of_words(scenario.words, path)  # fails here if the files that it names cannot be found from there
    seed = scenario.seed if seed is None else seed
    with progress_line() as show:
        found = smaller(scenario, seed, lambda runs, entries: show(f"{runs} runs, {entries} entries left"))
    if found is None:
        raise SwarmsimError(f"{file}: does not fail with seed {seed}; write --seed and a seed with which it fails")
    said = left(scenario.words, found.words)
    question = [f"Question: {scenario.question}"] if scenario.question else []
    wrong = next((str(verdict) for verdict in found.result.verdicts if not verdict.passed), "")
    comments = [*question, f"Source:   {file} under seed {seed}, {said}", f"Failed:   {' '.join(wrong.split())}"]
    write_new(path, as_file(found.words, comments))
    for verdict in found.result.verdicts:
        if not verdict.passed:
            say(verdict)
    print(f"{path} written after {found.runs} runs: {said}")
    print(f"again: swarmsim run {shlex.quote(path)} --seed {seed}")
    return 0
