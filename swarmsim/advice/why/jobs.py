"""Diagnoses a job that has stopped making progress, although its restart policy has not given up."""

from __future__ import annotations

from dataclasses import replace

from swarmsim.advice.findings.finding import Fix
from swarmsim.scenario.docker_import.present import PresentService
from swarmsim.scenario.docker_import.task_endings import RealTask
from .diagnosis import Certainty, LiveFinding, force
from .failures import crash_problem


def run_again(service: PresentService, condition: str) -> Fix:
    text = f"{condition} It runs the whole job again, including the tasks that have completed or have done some work."
    return force(service.name, text)


def waits_for_node(service: PresentService, task: RealTask) -> LiveFinding:
    node = task.node or "a node that has left"
    cause = f"The job's task is on {node}, which is down, and Docker does not move it."
    outlook = f"The job waits for {node}. There is no timeout."
    back = Fix(f"Bring {node} back, or else deploy the job with constraints that another node meets.")
    again = run_again(service, f"If {node} stays away, make sure that the task no longer runs there, and use this.")
    return LiveFinding(
        "node-down", Certainty.CERTAIN, cause, outlook, steps=(back, again), limitation="job-waits-for-node"
    )


def abandoned(service: PresentService, task: RealTask) -> LiveFinding:
    crash = crash_problem(service, [task], "Docker normally reacts at once, so the job will probably not complete.")
    cause = "A task of the job has failed, and Docker has started no other."
    problem = crash.leading_to("given-up", Certainty.CERTAIN, cause)
    problem = replace(problem, steps=(*problem.steps, run_again(service, "Use it once the cause is gone.")))
    if service.runs_twice:
        why = "It has more tasks than it may run at once, which keeps the managers from restarting any of them."
        return replace(problem, details=(why, *problem.details), limitation="job-runs-twice")
    return problem
