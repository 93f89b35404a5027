"""Reads the `question`, `expect` and `source` comments at the top of a scenario file.

# question: are the replicas restored after a worker dies?

By convention, a file begins with all three. Reports show the question at the top, and also the `expect` comment if the
scenario disables rules. A file of a regression suite has a `rule` instead of the first two.
"""

import re
from pathlib import Path

from swarmsim.errors import ScenarioError
from ..compose.reader import read_text
from .file_kinds import is_stack

_COMMENT = re.compile(r"#\s*(question|rule|expect|source)\s*:\s*(.*\S)", re.IGNORECASE)


def header_comments(text: str) -> dict[str, str]:
    """Return the text of the comments by keyword. An indented comment line continues the previous one."""
    comments: dict[str, str] = {}
    key = ""
    for line in text.splitlines():
        if line.rstrip() == "---" and not comments:  # YAML's document marker
            continue
        if not line.startswith("#"):
            break
        match = _COMMENT.match(line)
        if match:
            key = match[1].lower()
            comments[key] = match[2]
        elif key and line.startswith("#  "):
            comments[key] += " " + line.lstrip("# ").rstrip()
        else:
            key = ""
    return comments


def question_of(file: str) -> str:
    comments = header_comments(read_text(file))
    return comments.get("question") or comments.get("rule", "")


def questions(folder: str) -> list[tuple[str, str]]:
    """Return the path and the `# question:` comment of each scenario in a folder."""
    rows = []
    for path in sorted(Path(folder).rglob("*.y*ml")):
        try:
            if not is_stack(str(path)):
                rows.append((str(path), question_of(str(path))))
        except ScenarioError as error:
            rows.append((str(path), f"in error: {error}".split("\n")[0]))
    return rows
