"""Diagnoses the tasks that keep failing, and those that Docker no longer restarts.

The managers see an exit code and an error, but no output, health log or memory use. So for a cause in the program, the
next step is the command that shows more, and nothing else is claimed.
"""

import re
from collections.abc import Sequence
from dataclasses import replace

from swarmsim.advice.findings.finding import Fix
from swarmsim.advice.harm import missing_data
from swarmsim.api.health import health_check
from swarmsim.api.present import Activity, FailureKind
from swarmsim.api.specs import RestartCondition
from swarmsim.api.values import format_size
from swarmsim.scenario.docker_import.error_text import MASK, safe_error
from swarmsim.scenario.docker_import.present import PresentService
from swarmsim.scenario.docker_import.task_endings import AT_ONCE, RealTask
from swarmsim.scenario.workload.storage import data_on_node
from swarmsim.text import count_of, format_range, join_and, posix_quote
from .addresses import FREE_ADDRESSES
from .diagnosis import Certainty, LiveFinding, docker, force
from .restarts import sorts_mounts

_KILLED = 137
_NOT_FOUND = 127
#: Engine 28 writes the container's address and port after those of the host.
_PORT_IN_USE = re.compile(
    r":(\d+)(?::(?:[\d.]+|\[?[\da-f:]*:[\da-f]*\]?):\d+)?(?:/\w+)?:? "
    r"(?:failed: port is already allocated|(?:bind: )?address already in use)"
)
#: The characters that end a string in single quotes, unless they are doubled.
_POWERSHELL_QUOTE = re.compile("['\u2018-\u201b]")
_SORTS_MOUNTS = (
    "It replaces every task, because each `docker service update` sorts the mounts, and theirs are not in order."
)


def image_of(service: PresentService, task: RealTask) -> str:
    return service.specs[task.spec].task.container.image.partition("@")[0]


def logs(service: PresentService, purpose: str = "It shows why the program ends.") -> Fix:
    return Fix.run(docker("service logs --tail 50", service.name), f"{purpose} It only reads.")


def error_of(service: PresentService, task: RealTask) -> str:
    return safe_error(task.error, *service.specs.values(), *filter(None, [service.previous]))


def with_full_error(service: PresentService, problem: LiveFinding) -> LiveFinding:
    """Add the command that shows Docker's error, if a part of that is masked."""
    step = _full_error(service)
    if MASK not in problem.docker_error or any(each.command == step.command for each in problem.steps):
        return problem
    return replace(problem, steps=(*problem.steps, step))


def crash_problem(service: PresentService, crashes: Sequence[RealTask], outlook: str) -> LiveFinding:
    """Describe the way in which these tasks have crashed. They have one spec, and the last one decides."""
    last = crashes[-1]
    same = [task for task in crashes if task.kind is last.kind]
    nodes = join_and(sorted({task.node or "a removed node" for task in same}), 6)
    certainty, cause, details, steps = _BY_KIND[last.kind](service, same, nodes)
    if last.has_lost_container:
        certainty, details, steps = Certainty.LIKELY, [], []
        cause = f"Docker was probably restarted on {last.node or 'its node'}, which removed the task's container."
    elif _has_unsplit_command(service, last):
        certainty, details = Certainty.LIKELY, [cause, "Write the program and each argument as separate items."]
        cause = "The whole command line is one argument, which is taken for the name of the program."
    error = error_of(service, last)
    return LiveFinding(
        str(last.kind), certainty, cause, outlook, tuple(details), docker_error=error, steps=tuple(steps)
    )


def _has_unsplit_command(service: PresentService, task: RealTask) -> bool:
    container = service.specs[task.spec].task.container
    program = next(iter(container.command or container.args), "")
    return " " in program and (task.exit_code == _NOT_FOUND or f'exec: "{program.partition(" ")[0]} ' in task.error)


def failing(service: PresentService, task: RealTask) -> LiveFinding:
    crashes, policy = service.crashes[task.spec], service.policy_of(task)
    created = [each.record.created_at for each in service.slot_of(task)[-2:]]
    outlook = "Docker restarts it for ever"
    if policy.max_attempts and not policy.window:
        outlook = f"Docker gives up after {count_of(policy.max_attempts, 'restart')}"
    elif len(created) == 2 and created[0] and created[1]:
        outlook = f"Docker keeps restarting it, about every {format_range([created[1] - created[0]])}"
    if not crashes[-1].kind.is_in_program and service.may_move:
        outlook += ". After five failures on a node, it prefers the other nodes"
    return crash_problem(service, crashes, f"{outlook}.")


_Explanation = tuple[Certainty, str, list[str], list[Fix]]


def _exit(service: PresentService, crashes: Sequence[RealTask], nodes: str) -> _Explanation:
    last = crashes[-1]
    container = service.specs[last.spec].task.container
    code = "" if last.exit_code is None else f" with code {last.exit_code}"
    times = [max(task.lifetime, 100_000) for task in crashes if task.lifetime is not None]
    when = f" within {format_range([max(times)])}" if times and (last.has_crashed or len(times) > 1) else ""
    cause = f"{image_of(service, last)} exits{code}{when} on {nodes}. The managers do not see why."
    details, steps = [], [logs(service)]
    if last.exit_code == _KILLED:
        details.append("That code means SIGKILL. A lack of memory is one cause of it, but the task does not show that.")
        resources = service.specs[last.spec].task.resources
        if resources and resources.limits.memory_bytes:
            details.append(f"Its memory limit is {format_size(resources.limits.memory_bytes)}.")
        steps.append(_inspect_container(last, "{{.State.OOMKilled}}", "It says whether the memory ran out."))
    elif last.state == "complete" and health_check(container) is None:
        details.append("A program that puts itself into the background ends like this. So may one that Docker stops "
                       "because a health check in its image fails.")  # fmt: skip
    return Certainty.UNKNOWN, cause, details, steps


def _inspect_container(task: RealTask, template: str, purpose: str) -> Fix:
    container = str(task.record.container_status.get("ContainerID", ""))[:12] or "CONTAINER"
    text = f"Run it on {task.node or 'its node'}. {purpose} Docker keeps only the last few containers."
    return Fix.run(docker("inspect --format", template, container), text)


def _unhealthy(service: PresentService, crashes: Sequence[RealTask], nodes: str) -> _Explanation:
    last = crashes[-1]
    cause = f"Docker stops {image_of(service, last)} on {nodes}, because its health check fails."
    details = ["The check may be wrong, or the program may need a longer start_period."]
    if not last.is_reported_unhealthy:
        details.insert(0, "The tasks are Complete, but each ended just when its check would give up. A program that "
                          "exits with 0 when it is stopped leaves no error.")  # fmt: skip
    if last.exit_code == _KILLED:
        details.append("The code 137 comes from that stop. It is no evidence of a lack of memory.")
    step = _inspect_container(last, "{{json .State.Health}}", "It shows the output of the last probes.")
    return Certainty.CERTAIN if last.is_reported_unhealthy else Certainty.LIKELY, cause, details, [step]


def _image(service: PresentService, crashes: Sequence[RealTask], nodes: str) -> _Explanation:
    image = image_of(service, crashes[-1])
    details = ["Likely causes are missing or expired credentials, a wrong name, and an image that was never pushed."]
    pulled = service.specs[crashes[-1].spec].task.container.image
    if pulled != image:
        details.append(
            "The node pulls the digest, which can be gone although the tag works. A deploy resolves the tag again."
        )
    where = crashes[-1].node or "that node"
    steps = [Fix.run(docker("pull", pulled), f"Run it on {where}. It shows the registry's error.")]
    if not service.now.is_mid_update:  # any update would continue with the remaining replicas
        text = "If credentials are the cause, run `docker login` and then this. "
        text += _SORTS_MOUNTS if sorts_mounts(service) else "It restarts no running task."
        entry = {"update": service.name, "with_registry_auth": True}
        step = Fix.run(docker("service update --with-registry-auth", service.name), text, entry)
        steps.append(step._replace(is_conditional=True))
    return Certainty.CERTAIN, f"{nodes} cannot get the image {pulled}.", details, steps


def _mount(service: PresentService, crashes: Sequence[RealTask], nodes: str) -> _Explanation:
    last = crashes[-1]
    binds = [mount.source for mount in service.specs[last.spec].task.container.mounts if mount.type == "bind"]
    flags = re.IGNORECASE if service.is_on_windows(last) else re.NOFLAG
    named = [path for path in binds if re.search(rf"does not exist: {re.escape(path)}/?$", last.error, flags)]
    if not named:
        return Certainty.CERTAIN, f"A mount of the service fails on {nodes}.", [], [_full_error(service)]
    path = f"./{named[0]}" if named[0].startswith("-") else named[0]
    command, where = f"ls -ld {posix_quote(path)}", f"on {last.node or 'its node'}"
    if service.is_on_windows(last) or (not last.node and not named[0].startswith("/")):
        quoted = _POWERSHELL_QUOTE.sub(r"\g<0>\g<0>", named[0])
        command, where = f"Test-Path -LiteralPath '{quoted}'", f"in PowerShell {where}"
    text = f"Run it {where}. A disk may not be mounted. If another node has the folder, pin the service there."
    steps = [Fix.run(command, text)] if command.isprintable() else []
    has_data = named[0] in data_on_node(service.spec.task.container)
    if not (has_data and service.stored.node_of(service.slot_of(last))):
        costs = (missing_data(service.name, "with a new folder"),) if has_data else ()
        steps.append(Fix("Only if it has no data yet, create the folder with the files that it needs.", costs=costs))
    cause = f"The host path {named[0]} does not exist on {nodes}, and a swarm does not create it."
    return Certainty.CERTAIN, cause, [], steps


def _full_error(service: PresentService) -> Fix:
    text = "It shows the whole error, including any password or other secret in it. It only reads."
    return Fix.run(docker("service ps --no-trunc", service.name), text)


def _not_started(service: PresentService, crashes: Sequence[RealTask], nodes: str) -> _Explanation:
    last = crashes[-1]
    if port := _PORT_IN_USE.search(last.error):
        cause = f"Something outside the swarm holds port {port[1]} on {nodes}, so the container cannot start."
        command = "netstat -ano | findstr" if service.is_on_windows(last) else "ss -lntup sport ="
        step = Fix.run(f"{command} :{port[1]}", f"Run it on {last.node}. `docker ps` shows a plain container.")
        return Certainty.LIKELY, cause, [], [step]
    if "ip addresses may be exhausted" in last.error:
        cause = f"A network of the service has no free address for the load balancer of {nodes}."
        return Certainty.LIKELY, cause, [], [FREE_ADDRESSES]
    verb = "rejects" if last.state == "rejected" else "cannot start"
    cause = f"Docker {verb} the container of {image_of(service, last)} on {nodes}, so its program never runs."
    return Certainty.CERTAIN, cause, [], [_full_error(service)]


_BY_KIND = {
    FailureKind.EXIT: _exit,
    FailureKind.UNHEALTHY: _unhealthy,
    FailureKind.IMAGE: _image,
    FailureKind.MOUNT: _mount,
    FailureKind.REJECTED: _not_started,
    FailureKind.START: _not_started,
}


def _finished(service: PresentService, task: RealTask, cause: str, outlook: str) -> LiveFinding:
    problem = LiveFinding("finished", Certainty.CERTAIN, cause, outlook, steps=(logs(service),))
    if task.lifetime is not None and task.lifetime <= AT_ONCE:
        detail = "It ended at once. If it is a server, it probably puts itself into the background."
        caution = "A server must stay in the foreground. The restart condition `any` would only cause a restart loop."
        return replace(problem, details=(detail,), caution=caution)
    if service.policy_of(task).condition is not RestartCondition.ON_FAILURE:
        return problem
    text = "Only if it is meant to run all the time, unlike a migration. Make the same change in the stack file. "
    text += "If the program exits by itself, as when it goes into the background, this causes a restart loop."
    entry = {"update": service.name, "deploy": {"restart_policy": {"condition": "any"}}}
    step = Fix.run(docker("service update --restart-condition any", service.name), text, entry)
    return replace(problem, steps=(step._replace(is_conditional=task.has_crashed), *problem.steps))


def not_restarted(service: PresentService, task: RealTask, activity: Activity) -> LiveFinding:
    """Diagnose a slot that its restart policy has left empty."""
    policy = service.policy_of(task)
    if policy.condition is RestartCondition.NONE:
        rule = "its restart condition is `none`"
    elif policy.condition is RestartCondition.ON_FAILURE and task.state == "complete":
        rule = "the restart condition `on-failure` does not restart that"
    else:
        rule = f"it has used up its max_attempts of {policy.max_attempts}"
    outlook = "It stays like this. Only a change of its tasks' spec, or --force, starts it again."
    if activity is Activity.FINISHED:
        return _finished(service, task, f"It exited with 0, and {rule}.", outlook)
    details: tuple[str, ...] = ()
    if task.has_ended_by_itself:
        crash = crash_problem(service, service.crashes.get(task.spec) or [task], outlook)
        details, steps = (crash.cause, *crash.details), list(crash.steps)
    else:
        details, steps = (f"Its last task had to leave {task.node or 'its node'}.",), []
    if task.spec in service.crashes and not service.now.running:
        text = "Once the cause is gone, this starts it again. Until then it fails again."
        steps.append(force(service.name, text)._replace(is_conditional=True))
    elif task.spec not in service.crashes:
        steps.append(force(service.name, "It starts the task again, and restarts any others."))
    cause, error = f"Docker no longer restarts it, because {rule}.", error_of(service, task)
    return LiveFinding("given-up", Certainty.CERTAIN, cause, outlook, details, docker_error=error, steps=tuple(steps))
