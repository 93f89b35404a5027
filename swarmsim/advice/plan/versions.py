"""Says on which version each service ends if a part of the deploy fails, how to notice that, and how to go back."""

from collections.abc import Iterator
from enum import StrEnum

from swarmsim.advice.findings import excerpts
from swarmsim.advice.findings.finding import Finding, Fix
from swarmsim.advice.harm import Restart, judged, removal_of, restart_of
from swarmsim.api.findings import WorkloadRole
from swarmsim.api.present import CURRENT
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import count_of, join_and, shell_quote
from .changes import Action
from .client import COMMAND, client_exit_code
from .locations import finding
from .planner import Plan
from .rollout import Rollout


class Version(StrEnum):
    OLD = "old"
    NEW = "new"
    MIXED = "mixed"  # the service has the new spec, but its update has paused and some old tasks still run


_STATES = {Version.OLD: "the old version", Version.NEW: "the new version", Version.MIXED: "both versions"}


def _worst_rollout(plan: Plan) -> Rollout:
    return max(plan.rollouts, key=lambda rollout: len(_failed(plan, rollout)))


def _failed(plan: Plan, rollout: Rollout) -> list[str]:
    """Return the changed services whose new tasks fail or never start. A job does not hold up the others."""
    changed = plan.with_action(Action.CREATED, Action.UPDATED, Action.REPLACED)
    blocked = [name for name in rollout.blocked if roles(plan.after)[name].role is not WorkloadRole.JOB]
    return [name for name in changed if name in rollout.failed or name in blocked]


def end_versions(plan: Plan) -> dict[str, Version]:
    """Return the version on which each service that the deploy changes ends."""
    rollout, versions = _worst_rollout(plan), {}
    failed = _failed(plan, rollout)
    for name in plan.with_action(Action.CREATED, Action.UPDATED, Action.REPLACED):
        versions[name] = Version.NEW
        if name in rollout.rolled_back:
            versions[name] = Version.OLD
        elif name in failed and rollout.old_tasks[name] and plan.changes[name].action is Action.REPLACED:
            versions[name] = Version.MIXED
    return versions


def version_rows(plan: Plan) -> list[list[str]]:
    """If some new tasks fail, return a row for each changed service: its name, its version and the reason."""
    rollout, rows = _worst_rollout(plan), []
    failed = _failed(plan, rollout)
    if set(failed).isdisjoint(rollout.failed):
        return []
    for name, version in end_versions(plan).items():
        why = ""
        if name in failed:
            why = "a new task never starts" if name in rollout.blocked else rollout.failed[name]
        if version is Version.MIXED:
            why += f", with {count_of(rollout.old_tasks[name], 'old task')} left"
        rows.append([plan.short_name(name), str(version), _image(plan, name, version), why])
    return rows


def _image(plan: Plan, name: str, version: Version) -> str:
    """Return the image as the file has it if it comes from a variable, whose old value may not even be known."""
    stack, scenario = (plan.running.files, plan.before) if version is Version.OLD else (plan.stack, plan.after)
    written = excerpts.written(stack, ("services", plan.short_name(name), "image")) if stack else None
    if written and "$" in written:
        return written
    return plan.hide_variables(scenario.services[name].task.container.image.partition("@")[0])


def version_findings(plan: Plan) -> Iterator[Finding]:
    """Warn if the deploy fails and leaves some of its changes in place."""
    versions = end_versions(plan)
    is_changed = set(versions.values()) != {Version.OLD} or plan.with_action(Action.REMOVED)
    is_release = plan.with_action(Action.CREATED, Action.REPLACED, Action.REMOVED)  # scaling changes no version
    if not version_rows(plan) or not is_changed or not is_release:
        return
    parts = []
    for version, text in _STATES.items():
        if names := [plan.short_name(name) for name in versions if versions[name] is version]:
            parts.append(f"{join_and(names, 6)} on {text}")
    message = f"the failed deploy leaves {', and '.join(parts)}"
    details = ["Docker updates and rolls back each service on its own, and never the stack as a whole."]
    released = {versions[name] for name in plan.with_action(Action.CREATED, Action.REPLACED)}
    if len(released) > 1 or Version.MIXED in released:
        details.append("The stack then runs two releases.")
    yield finding(plan, "warning", "mixed-versions", message, list(versions), (), details=details, fix=_way_back(plan))


def what_a_pipeline_sees(plan: Plan, name: str) -> tuple[list[str], Fix | None]:
    """Say so if Docker's client hides that the service's new tasks fail, and give a command that shows it."""
    if client_exit_code(plan) != 0:
        return [], None
    sentence = f"{COMMAND} still exits with 0, so a pipeline does not notice."
    if all(name in rollout.rolled_back for rollout in plan.rollouts):
        check = f"docker service inspect --format {shell_quote('{{.UpdateStatus.State}}')} {shell_quote(name)}"
        text = "After the deploy, fail the pipeline if this prints rollback_completed:"
        return [sentence, "docker service ls shows all replicas again."], Fix(text, (check,), "check")
    check = f"docker service ps --no-trunc {shell_quote(name)}"
    return [sentence], Fix("After the deploy, look for failed tasks:", (check,), "check")


def undo_commands(plan: Plan) -> list[str]:
    """Return the commands that undo a failed deploy. A service that Docker has rolled back must be left alone."""
    verbs = {name: "rm" if plan.changes[name].action is Action.CREATED else "rollback" for name in _to_undo(plan)}
    return [f"docker service {verb} {shell_quote(name)}" for name, verb in verbs.items()]


def _to_undo(plan: Plan) -> Iterator[str]:
    if not version_rows(plan):
        return
    for name, version in end_versions(plan).items():
        is_changed = version is not Version.OLD and roles(plan.after)[name].role is not WorkloadRole.JOB
        if plan.changes[name].action is Action.CREATED or (is_changed and not _fails_before(plan, name)):
            yield name


def _fails_before(plan: Plan, name: str) -> bool:
    """Return whether a rollback after the deploy would return to a spec that fails now, or is half rolled out."""
    state = plan.running.services[name].state if name in plan.running.services else None
    if state is None:
        return False
    return CURRENT in state.failures or state.is_mid_update or (state.is_down and not state.is_finished)


def _way_back(plan: Plan) -> Fix:
    text, caveats = "To bring the whole stack back, run:", []
    changed = (name for name, version in end_versions(plan).items() if version is not Version.OLD)
    replaced = (name for name in changed if plan.changes[name].action is Action.REPLACED)
    if stores := [plan.short_name(name) for name in replaced if roles(plan.after)[name].keeps_data]:
        text = f"First check that the old version of {join_and(stores)} can read what the new one has written. {text}"
    if removed := [*map(plan.short_name, plan.with_action(Action.REMOVED))]:
        caveats.append(f"Only a deploy of the old file brings back {join_and(removed)}.")
    if broken := join_and([plan.short_name(name) for name in end_versions(plan) if _fails_before(plan, name)]):
        caveats.append(
            f"Do not roll back {broken}, because the previous spec was not well. Deploy a file that has worked instead."
        )
    if broken and not undo_commands(plan):
        return Fix(" ".join(caveats), label="undo")
    restarts = [_undoing(plan, name) for name in _to_undo(plan) if plan.changes[name].action is not Action.UPDATED]
    return judged(Fix(text, tuple(undo_commands(plan)), "undo", tuple(caveats)), restarts, hide=plan.hide_variables)


def _undoing(plan: Plan, name: str) -> Restart:
    """Describe the undoing of a service. One whose new tasks fail has no new container that could lose anything."""
    rollout = _worst_rollout(plan)
    restart = removal_of(plan.after, name)
    if name in _failed(plan, rollout):
        return restart._replace(stopped=0)
    if plan.changes[name].action is Action.CREATED:
        return restart
    return restart_of(plan.after, name, plan.before)._replace(pace=ServiceFacts(plan.before, name).rollback)
