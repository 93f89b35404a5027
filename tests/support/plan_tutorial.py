"""Does what docs/first-plan.md asks of its reader."""

import os
import re
import subprocess
from pathlib import Path

FENCED = re.compile(r"^```(\w*)\n(.*?)^```$", re.DOTALL | re.MULTILINE)


def shell(script: str, folder: Path, check: bool = True, **variables: str) -> subprocess.CompletedProcess[str]:
    """Run a script as a step of a GitHub workflow does. Git gets an author, and none of the user's settings."""
    env = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    env |= {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1"}
    env |= {"GIT_AUTHOR_NAME": "Test", "GIT_COMMITTER_NAME": "Test", "EMAIL": "test@example.com"}
    command = ["bash", "-e", "-c", script]
    return subprocess.run(command, cwd=folder, env=env | variables, capture_output=True, text=True, check=check)


def follow_tutorial(text: str, folder: Path) -> None:
    """Save the first `yaml` block of the text as shop.yml. Then run its `sh` blocks and apply its `diff` blocks."""
    blocks = FENCED.findall(text)
    first = next(block for language, block in blocks if language == "yaml")
    stack = folder / "shop.yml"
    stack.write_text(first, encoding="utf-8")
    for language, block in blocks:
        if language == "sh":
            shell(block, folder)
        elif language == "diff":
            lines = block.splitlines(keepends=True)
            old, new = ("".join(line[1:] for line in lines if line[0] != mark) for mark in "+-")
            content = stack.read_text(encoding="utf-8")
            assert content.count(old) == 1, block
            stack.write_text(content.replace(old, new), encoding="utf-8")
