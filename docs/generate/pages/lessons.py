"""The shipped lessons, the keys of a lesson file, the labs' stages and the experiments."""

import re
from collections.abc import Iterator
from importlib import import_module
from importlib.resources import files

from swarmsim.api.values import format_duration
from swarmsim.cli.commands.lab_files import LabChoice
from swarmsim.files import MAX_SOURCE_BYTES
from swarmsim.lab.archives import MAX_ARCHIVE_BYTES, MAX_MEMBERS
from swarmsim.lab.check import RUN_LIMIT, lab_named
from swarmsim.lab.grading import process
from swarmsim.lab.rules import Rule
from swarmsim.lab.sources import MAX_ARCHIVES
from swarmsim.tools.experiments import EXPERIMENTS
from swarmsim.tools.play import conditions, lessons
from ..keys import key_table
from ..markdown import linked, table

SEVERAL_RULES = """\
## Several broken rules

If a lab's stage breaks several rules, `lab check` explains the one that costs most points. The editor in the
browser, `--debug` and `lab grade` show the most severe one instead, which can be another."""


def page() -> Iterator[str]:
    yield "# Lessons, labs and experiments"
    yield from _shipped_lessons()
    yield from _lesson_files()
    yield from _conditions()
    yield from _labs()
    yield from _experiments()
    yield SEVERAL_RULES


def _shipped_lessons() -> Iterator[str]:
    yield "## Shipped lessons"
    yield "`swarmsim learn NAME` opens one of these [lessons](../learn.md)."
    for name, file in lessons.lesson_files().items():
        keys = lessons.load_lesson(file).keys
        yield f"### `{name}`"
        yield f"**{keys.title}.** {keys.summary}"
        if keys.challenge:
            yield f"Goals of the challenge: {' '.join(goal.text for goal in keys.challenge.goals)}"


def _lesson_files() -> Iterator[str]:
    yield "## Lesson files"
    yield (
        f"These are the keys under `{lessons.KEY}`. Times count from `0s`, up to {format_duration(lessons.MAX_TIME)}, "
        "and texts can have Markdown's bold, italics, code, links, lists and paragraphs."
    )
    yield key_table(lessons.LessonKeys)
    for title, model in (
        ("Steps", lessons.StepKeys),
        ("Highlights", lessons.HighlightKeys),
        ("Commands", lessons.CommandKeys),
        ("The challenge", lessons.ChallengeKeys),
        ("Goals", lessons.GoalKeys),
    ):
        yield f"### {title}"
        yield key_table(model)


def _conditions() -> Iterator[str]:
    yield "### Conditions"
    yield (
        "Any [expectation](scenario-keys.md#expect) except `convergence` is a condition, which holds if it would pass "
        "in a run that ends now. The other conditions compare a count with a number or range: `3`, `1..` or `..2`."
    )
    rows = []
    for kind in conditions.KINDS.values():
        counts = (f"`{key}` (default `{default}`)" if default else f"`{key}`" for key, default in kind.counts.items())
        rows.append((f"`{kind.example}`", ", ".join(counts), linked(kind.description)))
    yield table(("example", "counts", "meaning"), rows)
    yield f"The types of message are {', '.join(f'`{name}`' for name in conditions.MESSAGES)}."


def _labs() -> Iterator[str]:
    yield "## Labs"
    yield "`swarmsim lab start NAME` writes the handout of a [lab](../first-lab.md), which has all its rules."
    for name in (lab.value for lab in LabChoice):
        handout = (files("swarmsim.lab") / "handouts" / f"{name}.md").read_text(encoding="utf-8")
        tasks = re.findall(r"^## Stage [^\n]*\n\n(.*?\.\s.*?\.)\s", handout, re.MULTILINE | re.DOTALL)  # two sentences
        stages = zip(lab_named(name).all_stages.items(), tasks, strict=True)
        yield f"### `{name}`"
        yield table(
            ("stage", "runs", "from the handout"), ((f"`{stage}`", str(runs), task) for (stage, runs), task in stages)
        )
        rules = [rule for rule in vars(import_module(f"swarmsim.lab.{name}_rules")).values() if isinstance(rule, Rule)]
        yield "The handout's rubric charges each rule to one of its rows. Warnings cost nothing."
        rules.sort(key=_by_cost)
        yield table(("row", "rule"), ((f"`{r.group.name}`", r.replace("section ", "Raft section ")) for r in rules))
    yield "### Limits of grading"
    yield "A submission that exceeds one of these gets an error. Only Linux enforces all of them."
    limits = {
        "an archive": f"{MAX_ARCHIVE_BYTES >> 20} MiB and {MAX_MEMBERS:,} files; {MAX_ARCHIVES} archives per student",
        "the solution": f"{MAX_SOURCE_BYTES >> 20} MiB",
        "a run": f"{RUN_LIMIT:g} s of CPU time, and {process.RUN_SECONDS} s in all",
        "a stage": f"{process.STAGE_SECONDS} s, and one more for each run",
        "memory": f"{process.MAX_MEMORY_BYTES >> 20} MiB",
        "a file that the solution writes": f"{process.MAX_FILE_BYTES >> 20} MiB",
    }
    yield table(("what", "limit"), limits.items())


def _by_cost(rule: Rule) -> tuple[int, str]:
    return -rule.severity, rule.group.name


def _experiments() -> Iterator[str]:
    yield "## Experiments"
    yield "`swarmsim experiment NAME` repeats an experiment, and prints its results beside those of the source."
    for name, experiment in EXPERIMENTS.items():
        yield f"### `{name}`"
        title = re.sub(r" \([^()]*\)$", "", experiment.title)  # without the units of its table
        yield f"{title}. Source: {experiment.source}. By default, `--runs` is {experiment.runs}."
