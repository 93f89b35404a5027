"""Turns the rules that a submission breaks into points, as the table in each handout says.

A stage is worth its points if at least one of its runs reaches its end. A group of rules is charged once, in the first
stage that breaks it. If a stage is the first to break several groups, only the most expensive one is charged, because
one mistake often breaks several rules.
"""

import math
from collections.abc import Container, Mapping, Sequence

from swarmsim.errors import Problem, ScenarioError
from swarmsim.files import note_input
from swarmsim.scenario.compose.reader import line_in, read_yaml
from swarmsim.text import describe_value
from .check import BrokenRule, StageResult, lab_named
from .rules import Severity

#: The points of each stage, and the cost of each group of rules, by name.
Rubric = Mapping[str, float]

STAGE_POINTS = 25


def load_rubric(lab: str, file: str | None = None) -> Rubric:
    """Return the lab's rubric, with the weights that the YAML file changes."""
    definition = lab_named(lab)
    rubric: dict[str, float] = dict.fromkeys(definition.all_stages, STAGE_POINTS)
    rubric |= {group.name: int(group.severity) for group in definition.groups}
    if file is None:
        return rubric
    note_input(file)
    weights, lines = read_yaml(file)
    line_of = line_in(lines)
    if not isinstance(weights, dict):
        raise ScenarioError([Problem(file, line_of(()), "a rubric has lines such as `errors: 10`")])
    problems = []
    for name, weight in weights.items():
        if name not in rubric:
            text = f"{describe_value(name)} is not a row of the rubric; the rows are {', '.join(rubric)}"
            problems.append(Problem(file, line_of((name,)), text, (name,)))
        elif type(weight) not in (int, float) or not 0 <= weight < math.inf:
            text = f"`{name}` must be a number of points from 0, not {describe_value(weight)}"
            problems.append(Problem(file, line_of((name,)), text, (name,)))
    if problems:
        raise ScenarioError([problem.without_secrets(weights) for problem in problems])
    return rubric | weights


def award_points(results: Sequence[StageResult], rubric: Rubric) -> None:
    """Set the points of each stage of one submission, and the lines that explain them."""
    charged: dict[str, str] = {}  # group -> the stage that broke it first
    excess = 0.0  # the costs that exceed the points of their stages
    severities = {broken.group.severity for result in results for broken in result.broken}
    for result in results:
        result.points = result.max_points = rubric[result.stage]
        cost = _charge(result, rubric, charged, severities)
        excess += max(0, cost - result.max_points)
        result.points = max(0, result.points - cost)
        if result.state == "ERROR":
            result.points = 0
        elif result.obstacle and result.points:
            result.points, result.costliest_rule = 0, result.obstacle
            result.deductions = [f"no points, because no run reaches its end: {result.obstacle}"]
    for result in reversed(results):
        if taken := min(excess, result.points):
            result.points, excess = result.points - taken, excess - taken
            result.deductions.append(f"-{taken:g} for the part of a cost that exceeds the points of its own stage")
        result.points = round(result.points, 6)


def _charge(result: StageResult, rubric: Rubric, charged: dict[str, str], severities: Container[Severity]) -> float:
    """Return the cost of the groups that this stage is the first to break, and add them to `charged`.

    `severities` are those of the rules that the submission breaks in any stage.
    """
    result.deductions, result.costliest_rule = [], ""
    examples: dict[str, BrokenRule] = {}  # a rule of each group, preferably the one that the report describes
    for broken in result.broken:
        if not broken.is_warning and (broken.group.name not in examples or broken.rule == result.rule):
            examples[broken.group.name] = broken
    cost = None
    for name in sorted(examples, key=lambda name: (-rubric[name], examples[name].rule != result.rule, name)):
        rule, group, seed, lines = examples[name]
        example = f"{rule}, with seed {seed}" if rule == result.rule else f"{rule}, with seed {seed} {lines[0]}"
        if name in charged:
            result.deductions.append(f"{name} is already counted in {charged[name]}")
        elif cost is None and group.included_in not in severities:
            cost, result.costliest_rule = rubric[name], rule
            result.deductions.append(f"-{cost:g} for {name}: {example}")
        else:
            result.deductions.append(f"{name} costs nothing more: {example}")
        charged.setdefault(name, result.stage)
    return cost or 0
