"""`swarmsim shrink`: minimize a failing scenario (docs/fuzzing.md)."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from ..errors import SwarmsimError
from ..scenario.overrides import Overrides
from .option_groups import with_overrides
from .outcomes import Strict
from .output import room_for_new, say, write_new
from .progress import progress_line
from .seeds import MAX_SEED

#: Where scenarios are kept that once failed.
REGRESSIONS = "scenarios/regressions"


@with_overrides()
def shrink(
    file: Annotated[str, typer.Argument(metavar="FILE", help="A failing scenario or stack file.")],
    overrides: Overrides,
    seed: Annotated[
        int | None, typer.Option(min=0, max=MAX_SEED, help="A seed that fails; default: the seed in the file.")
    ] = None,
    out: Annotated[
        str | None, typer.Option(metavar="FILE", help="Output file; default: NAME.small.yaml next to the input.")
    ] = None,
    save: Annotated[
        bool, typer.Option("--save", help=f"Save the result in {REGRESSIONS} as a regression test.")
    ] = False,
    strict: Strict = False,
) -> int:
    """Minimize a failing scenario by removing everything that the failure does not need. Never overwrites a file."""
    from ..explore.shrink import left
    from ..explore.shrink import shrink as smaller
    from ..scenario.run_spec import RunSpec
    from ..scenario.writer import as_file, moved

    scenario = RunSpec(file, overrides).load()
    if save and out:
        raise SwarmsimError("--save and --out cannot be used together")
    name = Path(file).name if Path(file).suffix else f"{Path(file).name}.yaml"
    path = str(Path(REGRESSIONS) / name) if save else out or str(Path(file).with_suffix(".small.yaml"))
    room_for_new(path, "choose another name with --out")
    scenario.of_words(moved(scenario.words, scenario.file, path), path)  # fails if a component is not found from there
    seed = scenario.seed if seed is None else seed
    with progress_line() as show:
        found = smaller(scenario, seed, lambda runs, entries: show(f"{runs} runs, {entries} entries left"), strict)
    if found is None:
        raise SwarmsimError(f"{file}: does not fail with seed {seed}; use --seed to give a seed that fails")
    said = left(scenario.words, found.words)
    question = [f"Question: {scenario.question}"] if scenario.question else []
    wrong = next((str(verdict) for verdict in found.result.verdicts if not verdict.passed), "")
    source = " ".join([file, *overrides.arguments()])
    comments = [*question, f"Source:   {source} with seed {seed}, {said}", f"Failed:   {' '.join(wrong.split())}"]
    write_new(path, as_file(moved(found.words, scenario.file, path), comments))
    for verdict in found.result.verdicts:
        if not verdict.passed:
            say(verdict)
    print(f"{path} written after {found.runs} runs: {said}")
    print(f"again: {RunSpec(path).command(seed)}" + (" --strict" if strict else ""))
    return 0
