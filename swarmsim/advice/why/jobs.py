"""Diagnoses a job that has stopped making progress, although its restart policy has not given up."""

from dataclasses import replace

from swarmsim.advice.findings.finding import Fix
from swarmsim.advice.harm import rerun_of
from swarmsim.scenario.docker_import.present import PresentService, PresentSwarm
from swarmsim.scenario.docker_import.task_endings import RealTask
from .diagnosis import Certainty, LiveFinding, force
from .failures import crash_problem


def waits_for_node(swarm: PresentSwarm, service: PresentService, task: RealTask) -> LiveFinding:
    node = task.node or "a node that has left"
    cause = f"The job's task is on {node}, which is down, and Docker does not move it."
    outlook = f"The job waits for {node}. There is no timeout."
    has_other_node = any(service.matches(each) and not swarm.is_down(id) for id, each in swarm.nodes.items())
    text = f"If {node} stays away, make sure that the task no longer runs there. Then"
    elsewhere = Fix(f"{text} deploy the job with constraints that another node meets. Its volumes there are empty.")
    again = force(service.name, f"{text} use this.") if has_other_node else elsewhere
    steps = Fix(f"Bring {node} back."), again._replace(costs=(rerun_of(service.name),))
    return LiveFinding("node-down", Certainty.CERTAIN, cause, outlook, steps=steps, limitation="job-waits-for-node")


def abandoned(service: PresentService, task: RealTask) -> LiveFinding:
    crash = crash_problem(service, [task], "Docker normally reacts at once, so the job will probably not complete.")
    cause = "A task of the job has failed, and Docker has started no other."
    problem = crash.leading_to("given-up", Certainty.CERTAIN, cause)
    problem = replace(problem, steps=(*problem.steps, force(service.name, "Use it once the cause is gone.")))
    if service.runs_twice:
        why = "It has more tasks than it may run at once, which keeps the managers from restarting any of them."
        return replace(problem, details=(why, *problem.details), limitation="job-runs-twice")
    return problem
