"""Compares `swarmsim plan` with recorded deploys. Run it with their folders as arguments; it needs no Docker."""

import io
import json
import re
import sys
import tempfile
from collections.abc import Sequence
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Any

from swarmsim.cli.app import main as swarmsim


def starting_points(real: Any) -> list[str]:
    """Only the dump shows what commands did between the two deploys."""
    return ["live.json"] if real["before"] else ["live.json", "old.yml"]


def predict(folder: Path, real: Any, start: str) -> Any:
    """Return the JSON report of `plan`, or its error message if it wrote none."""
    arguments = [str(folder / "new.yml"), "--from", str(folder / start), "--stack", real["stack"]]
    arguments += ["--resolve-image", "never", *["--prune"] * real["prune"]]
    arguments += [f"--env={name}={value}" for name, value in real.get("env", {}).items()]
    if start == "old.yml":
        arguments += ["--nodes", str(folder / "live.json")]
    with tempfile.TemporaryDirectory() as temporary:
        report = Path(temporary, "plan.json")
        with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()) as error:
            swarmsim(["plan", *arguments, "--json", str(report)])
        return json.loads(report.read_text(encoding="utf-8")) if report.exists() else error.getvalue().strip()


def differences(real: Any, plan: Any) -> list[str]:
    """Return a line for each refusal, action and hang in which the plan differs from the real deploy."""
    if isinstance(plan, str):
        # A file that breaks the schema is an input error, which has Docker's words and no report.
        return [] if real["error"] and real["error"] in plan else [f"no plan: {plan}"]
    lines = []
    if bool(real["exit"]) != bool(plan["refused"]):
        lines.append(f"refusal: real {real['error'] or 'none'}; predicted {'; '.join(plan['refused']) or 'none'}")
    for name in sorted(real["services"] | plan["services"]):
        # A service that a refused deploy did not create is unchanged.
        outcome = real["services"].get(name, {"action": "unchanged", "errors": []})
        predicted = plan["services"].get(name, {"action": "absent", "hangs": False})
        if _may_have_been_skipped(real, name, outcome):
            continue
        texts = _describe(outcome["action"], outcome["errors"]), _describe(predicted["action"], predicted["hangs"])
        if texts[0] != texts[1]:
            lines.append(f"{name}: real {texts[0]}; predicted {texts[1]}")
    return lines


def _may_have_been_skipped(real: Any, name: str, outcome: Any) -> bool:
    """The client sends the services in a random order, and stops at the first one that is refused."""
    refused = re.search(r"failed to (?:create|update) service (\S+):", real["error"])
    return refused is not None and refused[1] != f"{real['stack']}_{name}" and outcome["action"] == "unchanged"


def _describe(action: str, hangs: object) -> str:
    return f"{action}, and hangs" if hangs else action


def comparison(folder: Path) -> str:
    """Return what the recorded deploy did, and how the plan from each starting point differs."""
    real = json.loads((folder / "real.json").read_text())
    lines = [f"Docker {real['engine']}:", *[f"  refused: {real['error']}"] * bool(real["exit"])]
    for name, outcome in real["services"].items():
        lines.append("; ".join([f"  {name}: {_describe(outcome['action'], outcome['errors'])}", *outcome["errors"]]))
    for start in starting_points(real):
        mismatches = differences(real, predict(folder, real, start))
        lines += [
            f"The plan from {start} {'differs:' if mismatches else 'agrees.'}",
            *(f"  {line}" for line in mismatches),
        ]
    return "\n".join(lines)


def main(folders: Sequence[str]) -> int:
    agreeing = 0
    for folder in map(Path, folders):
        real = json.loads((folder / "real.json").read_text())
        mismatches = [
            f"{folder.name}, from {start}: {line}"
            for start in starting_points(real)
            for line in differences(real, predict(folder, real, start))
        ]
        print(*mismatches, sep="\n", end="\n" if mismatches else "", flush=True)
        agreeing += not mismatches
    print(f"{agreeing} of {len(folders)} deploys agree.")
    return int(agreeing < len(folders))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
