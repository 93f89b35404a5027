"""Proposes fixes for tasks that do not start, are not restarted, or take too long to start or stop.

A function that is named after a `Cause` yields the fixes for that cause, in the order in which they are tried.
"""

import math
from collections.abc import Iterator

from swarmsim.api.behaviour import NEVER
from swarmsim.api.findings import Cause
from swarmsim.api.health import DEFAULT_TIMEOUT
from swarmsim.api.specs import RestartCondition
from swarmsim.machine import SECOND
from swarmsim.scenario.workload.facts import SAFE_GRACE
from ..experiment import FixExperiment
from .fix import Candidate, as_manual
from .fixer import ServiceFixer

#: Causes that are masked while a service is never restarted, and can appear once that is fixed.
_HIDDEN_CAUSES = (
    Cause.ONE_REPLICA, Cause.ONE_WRITER, Cause.NOT_SPREAD, Cause.PINNED, Cause.ONE_NODE, Cause.NO_ROOM,
    Cause.EMPTY_VOLUME, Cause.STALE_WRITER, Cause.SLOW_RECOVERY, Cause.SLOW_ROLLBACK, Cause.DEPENDENCY,
)  # fmt: skip
_AFTER_EXIT_0 = "it is also restarted after exit code 0"


def restart_policy(fixer: ServiceFixer) -> Iterator[Candidate]:
    policy = fixer.current.restart
    fixes = []
    if policy.condition is RestartCondition.NONE:
        fixes.append(fixer.set_restart_policy("condition", "on-failure", "it is retried when it fails", _HIDDEN_CAUSES))
    if policy.max_attempts:
        fixes.append(fixer.set_restart_policy("max_attempts", 0, "it is retried without limit", _HIDDEN_CAUSES))
    if policy.condition is RestartCondition.ON_FAILURE and not fixer.may_be_one_off:
        fixes.append(fixer.set_restart_policy("condition", "any", _AFTER_EXIT_0, _HIDDEN_CAUSES))
    yield from map(fixer.if_it_keeps_running, fixes)
    text = "use condition: any, or declare a one-off task with x-sim: {run: 10s}"
    yield fixer.advice(text, "deploy.restart_policy")


def clean_exit(fixer: ServiceFixer) -> Iterator[Candidate]:
    """Propose `condition: any`. Several replicas do not prove that it is safe, because batch workers exit too."""
    fix = fixer.set_restart_policy("condition", "any", _AFTER_EXIT_0, _HIDDEN_CAUSES)
    yield fix if fixer.keeps_running and not fixer.may_be_one_off else as_manual(fix, "it is not meant to finish")


def restart_delay(fixer: ServiceFixer) -> Iterator[Candidate]:
    """Propose a shorter delay, but leave it to the user, because a long delay often schedules a periodic task."""
    if fixer.behaviour.run is not None:
        text = "if this delay is the task's schedule, add x-sim: {accept: restart-delay}; otherwise shorten it"
        yield fixer.advice(text, "deploy.restart_policy.delay")
        return
    fix = fixer.set_restart_policy("delay", "5s", "if the delay schedules a periodic task, declare x-sim: {run: 10s}")
    yield as_manual(fix)


def slow_recovery(fixer: ServiceFixer) -> Iterator[Candidate]:
    """Shorten the longest phase of the outage, named by `subject`, and the final wait for the first probe."""
    if fixer.problem.subject == "update":
        yield from fixer.use_start_first()
    yield from fixer.probe_sooner()
    check = fixer.current.container.healthcheck
    if fixer.problem.subject == "hang" and fixer.current.has_healthcheck:
        if ((check.timeout if check else None) or DEFAULT_TIMEOUT) > 5 * SECOND:
            fix = fixer.set_key("healthcheck.timeout", "5s")
            yield as_manual(fix, "a probe takes less than 5 s even under load, or Docker stops working containers")
    if fixer.problem.subject in ("health check", "startup"):
        interval = (check.interval if check else None) or 30 * SECOND
        if fixer.current.has_healthcheck and interval > 5 * SECOND and not max(fixer.behaviour.listen):
            yield fixer.set_key("healthcheck.interval", "5s", "the health check also gives up sooner")
    elif fixer.problem.subject == "detection":
        experiment = FixExperiment(heartbeat="2s")
        trade_off = "a short network hiccup moves tasks"
        yield Candidate("docker swarm update --dispatcher-heartbeat 2s", None, (), experiment, trade_off)
    elif fixer.problem.subject != "update":
        yield from fixer.restart_sooner()
    yield fixer.advice("shorten the start of the application, or raise --within")


def start_period(fixer: ServiceFixer) -> Iterator[Candidate]:
    yield fixer.set_key("healthcheck.start_period", f"{fixer.safe_start_period}s")


def killed(fixer: ServiceFixer) -> Iterator[Candidate]:
    if fixer.behaviour.stop == NEVER:  # nothing shows that a longer period would be enough
        text = "make the program exit on its stop signal; if it only needs more time, raise stop_grace_period"
        yield fixer.advice(text, "stop_grace_period")
        return
    grace = math.ceil(max(fixer.behaviour.stop) / SECOND) + 5
    if grace * SECOND > SAFE_GRACE and not fixer.role.may_run_twice:
        text = "make it stop sooner; after one minute, Swarm starts the new container even if the old one still runs"
        yield fixer.advice(text, "stop_grace_period")
    else:
        yield fixer.set_key("stop_grace_period", f"{grace}s", "updates and drains take longer", (Cause.SLOW_RECOVERY,))


def peers(fixer: ServiceFixer) -> Iterator[Candidate]:
    text = "let the health check pass without peers; a name resolves only once its task is healthy"
    yield fixer.advice(text, "healthcheck")


def no_start(fixer: ServiceFixer) -> Iterator[Candidate]:
    if fixer.problem.subject == "major-version":
        restore = "take a dump first, restore it to a new, empty volume, and run again with --update-baseline"
        yield fixer.advice(f"keep the major version, or {restore}")
    elif fixer.problem.subject == "refused":
        yield from fixer.own_advice()
    elif not fixer.current.eligible:
        text = "no active node satisfies the constraints: correct them, or describe your nodes with --nodes FILE"
        yield fixer.advice(text, "deploy.placement.constraints")
    elif fixer.problem.subject == "pending" and fixer.current.replicas is not None:
        yield from fixer.add_node()
    elif fixer.problem.subject == "pending" and fixer.current.has_host_port:
        yield fixer.advice("publish a host port that no other service uses on these nodes", "ports")
    elif fixer.problem.subject == "rejected":
        yield from fixer.provide_paths()
        yield fixer.advice("correct the mount or the image; a private image needs --with-registry-auth")
    yield from fixer.fallback_advice()
