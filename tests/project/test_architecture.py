"""The layers of the code: the import contracts of pyproject.toml, and where random numbers may come from."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PACKAGE = ROOT / "swarmsim"
MAKES_STREAMS = {
    PACKAGE / "lab" / "check.py",  # seeds the module, which a student's code may use
    PACKAGE / "lab" / "playground" / "simulation.py",  # likewise
    PACKAGE / "world" / "sim" / "rng.py",
    PACKAGE / "machine.py",  # RecordingOutbox, the fake for tests, seeds a stream of its own
}


@pytest.mark.slow
def test_import_contracts_are_kept() -> None:
    """Arrows point down only; see [tool.importlinter] in pyproject.toml. The output names a broken contract."""
    command = [str(Path(sys.executable).with_name("lint-imports")), "--no-logo", "--no-cache"]

    run = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)

    assert run.returncode == 0, run.stdout + run.stderr


def test_randomness_comes_from_named_streams() -> None:
    """Only sim.rng and the tests' fake call the module random; others may name its type."""
    sources = sorted(PACKAGE.rglob("*.py"))

    found = [call for path in sources if path not in MAKES_STREAMS for call in calls_of_random(path)]

    assert not found, "ask for a stream of sim.rng instead:\n" + "\n".join(found)


def calls_of_random(path: Path) -> list[str]:
    """The places where a file calls the module random or something imported from it."""
    source = path.read_text()
    if "random" not in source:
        return []
    tree = ast.parse(source, str(path))
    modules: set[str] = set()
    names: set[str] = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            modules.update(alias.asname or alias.name for alias in node.names if alias.name == "random")
        elif isinstance(node, ast.ImportFrom) and node.module == "random" and not node.level:
            names.update(alias.asname or alias.name for alias in node.names)

    def is_random(called: ast.expr) -> bool:
        while isinstance(called, ast.Attribute):
            called = called.value
            if isinstance(called, ast.Name) and called.id in modules | names:
                return True
        return isinstance(called, ast.Name) and called.id in names

    return [
        f"{path.relative_to(ROOT)}:{node.lineno}: {ast.unparse(node.func)}(...)"
        for node in ast.walk(tree)
        if isinstance(node, ast.Call) and is_random(node.func)
    ]
