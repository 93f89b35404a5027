"""A `make` target imports only what it installs, so it works as the first command in a clone."""

import re
import subprocess
import sys
import tomllib
from importlib.metadata import packages_distributions, requires
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).parents[2]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
EXTRAS = PROJECT["optional-dependencies"]
#: What the targets run that do not install the extra `test`.
PROGRAMS = {
    "docs": "from docs.generate import NAMES, generate; list(map(generate, NAMES))",
    "bench": "import tests.benchmarks.bench",
    "real": "import tests.real.__main__",
}


def requirements_of(target: str) -> list[str]:
    makefile = (ROOT / "Makefile").read_text(encoding="utf-8")
    rule = re.search(rf"(?m)^{target}: \$\(VENV\)/\.installed-?(\w*)$", makefile)
    assert rule, f"{target} installs nothing"
    return PROJECT["dependencies"] + EXTRAS.get(rule[1], [])


def installed_by(requirements: list[str]) -> set[str]:
    """Return the distributions here that these requirements would install, directly or not."""
    present = {canonicalize_name(name) for names in packages_distributions().values() for name in names}
    found = set()
    waiting = list(requirements)
    while waiting:
        requirement = Requirement(waiting.pop())
        name = canonicalize_name(requirement.name)
        if name in present - found and (requirement.marker is None or requirement.marker.evaluate({"extra": ""})):
            found.add(name)
            waiting += requires(name) or []
    return found


@pytest.mark.slow
@pytest.mark.parametrize("target", PROGRAMS)
def test_a_target_imports_only_what_it_installs(target: str) -> None:
    allowed = installed_by(requirements_of(target)) | {PROJECT["name"]}
    absent = [
        module
        for module, distributions in packages_distributions().items()
        if allowed.isdisjoint(map(canonicalize_name, distributions)) and module not in ("docs", "tests")
    ]
    program = f"import sys; sys.modules.update(dict.fromkeys({absent})); {PROGRAMS[target]}"

    run = subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=False)

    assert "hatchling" in absent
    assert run.returncode == 0, run.stderr
