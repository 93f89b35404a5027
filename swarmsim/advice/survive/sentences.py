"""Words the findings of `survive`: what happens to a service and when, why it happens, and what a fix achieves.

A *predicate* is a sentence without its subject, such as `does not come back if its node is lost`.
"""

from collections.abc import Callable, Iterator, Sequence

from swarmsim.advice.findings.folding import how_to_accept
from swarmsim.advice.findings.kinds import KINDS, Trait, has_trait, is_timed
from swarmsim.advice.impact.services import Impact
from swarmsim.api.findings import LOSSES, Category, Cause
from swarmsim.api.grouping import group_by, group_pairs
from swarmsim.api.specs import RestartCondition
from swarmsim.api.values import Micros
from swarmsim.scenario.survival.failure_cases import DURATION_TEXT, LATE_CRASH_SECONDS, FailureGroup, kind_of
from swarmsim.scenario.workload.data_risks import RiskKind
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.text import Predicate, as_sentence, capitalize_first, count_of, format_length, join_and
from .findings import Symptom
from .fixes import Candidate
from .remedies import Remedy
from .report import Report

#: When each kind of failure happens. `{node}` is a phrase such as "its node", and `{subject}` is the zone or node.
_WHEN = {
    "": "when the stack is first deployed",
    "off": f"if {{node}} loses power for {DURATION_TEXT}",
    "gone": "if {node} is lost",
    "zone": f"if the nodes with {{subject}} lose power for {DURATION_TEXT}",
    "leader": f"if the leading manager loses power for {DURATION_TEXT}",
    "majority": f"if most managers lose power for {DURATION_TEXT}",
    "cut": f"if the leading manager is cut off for {DURATION_TEXT}",
    "reboots": "when the nodes are rebooted one by one",
    "update": "when you deploy a new image",
    "missing-image": "if you deploy an image that does not exist",
    "broken-image": "if you deploy an image that crashes at once",
    "fail-tasks": "if a container dies while {subject} cannot start new ones",
    "late-crash": f"if you deploy an image that crashes after {LATE_CRASH_SECONDS} s",
    "deploy": "when you deploy the same file again",
    "drain": "when {node} is drained",
    "isolate": "if {node} is cut off from the network",
    "registry": "if {node} fails while the registry is down",
    "credentials": "if {node} fails while the registry refuses pulls",
    "memory": "if {node} runs out of memory",
    "oom": "if a container runs out of memory",
    "unhealthy": "if a container hangs",
    "clean-exit": "if a container exits with code 0",
    "storage": "if the shared storage is away for 2 min",
    "power": f"if all nodes lose power for {DURATION_TEXT}",
}

#: What a setting does, by the last two keys of its path. `{}` stands for its value.
_ACTIONS = {
    "deploy.replicas": "run {} replicas",
    "update_config.order=start-first": "start the new container before the old one stops",
    "update_config.order=stop-first": "stop the old container before the new one starts",
    "rollback_config.order": "use {} in a rollback",
    "update_config.failure_action": "roll back a failed update automatically",
    "update_config.parallelism": "update one replica at a time",
    "update_config.delay": "wait {} between replicas",
    "update_config.monitor": "watch each new task for {}",
    "update_config.max_failure_ratio": "remove max_failure_ratio",
    "rollback_config.failure_action": "let a rollback continue after a failure",
    "placement.constraints": "pin the service to the node that has its data",
    "placement.preferences": "spread the replicas over the zones",
    "placement.max_replicas_per_node=1": "run at most one replica on each node",
    "placement.max_replicas_per_node": "run at most {} replicas on each node",
    "restart_policy.condition=any": "restart a container whenever it exits",
    "restart_policy.condition=on-failure": "restart a container that fails",
    "restart_policy.max_attempts": "remove the limit on restarts",
    "restart_policy.delay": "restart a container after {}",
    "healthcheck.start_period": "give the health check a start period of {}",
    "healthcheck.interval": "run the health check every {}",
    "healthcheck.timeout": "let a probe of the health check fail after {}",
}


def sentence(text: str) -> str:
    """Add a full stop, and a capital letter unless the text starts with a name such as `db.1` or a command."""
    is_word = text.partition(" ")[0].rstrip(",:").isalpha() and not text.startswith("docker ")
    return f"{capitalize_first(text) if is_word else text}".removesuffix(".") + "."


# ---- what happens ----------------------------------------------------------------------------------------


def predicate(report: Report, symptom: Symptom, time: Callable[[Micros], str] = format_length) -> Predicate:
    """Say what happens and when. `time` formats the measured times."""
    problem, cause = symptom.problem, symptom.problem.cause
    if problem.predicate is not None:
        return problem.predicate
    if cause is Cause.QUORUM_LOST:
        if len(report.survey.scenario.hosts) == 1:
            return Predicate("stops if its only node is lost", "stop if their only node is lost")
        return Predicate("loses its", "lose their", "quorum if one manager is lost")
    if problem.risk is not None and problem.risk.kind.ends_with_container:
        loses = problem.risk.predicate
        return Predicate(f"{loses.form(1)} whenever its", f"{loses.form(2)} whenever their", "container is replaced")
    if problem.risk is not None:
        return problem.risk._replace(kind=RiskKind.ANY_NODE).predicate
    if cause is Cause.EMPTY_VOLUME:
        singular, plural = "leaves its files behind if Swarm moves it", "leave their files behind if Swarm moves them"
        return Predicate(singular, plural, "to another node")
    if cause is Cause.KILLED:
        return Predicate("is killed before it has", "are killed before they have", "shut down")
    if cause is Cause.ALREADY_BROKEN or (is_timed(cause) and not problem.weight):  # no failure has shown it
        return Predicate(problem.effect, problem.effect)
    if is_timed(cause) and not symptom.trial.failure and not symptom.impact.recovers:
        if symptom.impact.ends_down:
            return Predicate("does", "do", "not start")
        return Predicate("does not start all its", "do not start all their", "replicas")
    what = _outage(report, symptom, time) if is_timed(cause) else _other_effect(symptom, time)
    return Predicate(*(f"{what.form(count)} {_when(symptom, count)}" for count in (1, 2)))


def _when(symptom: Symptom, count: int) -> str:
    """Say in which failure the symptom occurs, for a sentence about `count` services."""
    node, failure = "a node", symptom.trial.failure
    if has_trait(symptom.problem.cause, Trait.ON_ITS_NODE):
        node = "their node" if count > 1 else "its node"
    when, subject = _WHEN.get(symptom.kind, "in {failure}"), failure.partition(":")[2]
    if subject and symptom.problem.cause.category is Category.OUTAGE:  # the image is that of another service
        when = when.replace("an image", "an image of {subject}")
    return when.format(node=node, subject=subject, failure=failure)


def what_stays_down(report: Report, symptoms: Sequence[Symptom]) -> str:
    """Name the services that stay down, and the first two failures after which they do. Return "" if there are none."""
    by_failure = list(group_by(symptoms, lambda symptom: _when(symptom, 1)).values())
    clauses = []
    for own in by_failure[:2]:
        names = list(dict.fromkeys(report.short_name(symptom.problem.service) for symptom in own))
        subject = f"{join_and(names, 3)} {Predicate('stays', 'stay', 'down').form(len(names))}"
        clauses.append((subject, _when(own[0], len(names))))
    text = "; ".join(f"{subject} {' or '.join(cases)}" for subject, cases in group_pairs(clauses).items())
    return f"{text} (and {count_of(len(by_failure) - 2, 'more case')})" if len(by_failure) > 2 else text


def _other_effect(symptom: Symptom, time: Callable[[Micros], str]) -> Predicate:
    problem, cause = symptom.problem, symptom.problem.cause
    if cause.category is Category.QUORUM:
        return Predicate("loses its", "lose their", "quorum")
    if cause is Cause.TWO_INSTANCES:
        return Predicate("runs", "run", "twice for a moment")
    if cause is Cause.PORT_MOVES:
        return Predicate("gets", "get", "another address")
    if cause is Cause.CLUSTER_DOWN:
        return Predicate("is", "are", problem.effect)
    if cause in (Cause.TWO_WRITERS, Cause.STALE_WRITER) and problem.weight:
        return Predicate("has", "have", f"two writers for {time(problem.weight[-1])}")
    return Predicate(problem.effect, problem.effect)  # a risk, such as `can have two writers`


def _outage(report: Report, symptom: Symptom, time: Callable[[Micros], str]) -> Predicate:
    cause, impact = symptom.problem.cause, symptom.impact
    if cause is Cause.ROLLBACK_FAILS and impact.paused and impact.recovers:
        return Predicate("is", "are", "left in a paused rollback")
    if cause is Cause.NO_ROLLBACK and impact.ends_down:
        return Predicate("stays", "stay", "down")
    if cause in (Cause.NO_ROLLBACK, Cause.SHORT_MONITOR) and impact.crashing:
        if not impact.longest:  # with start-first and a health check
            return Predicate("serves", "serve", "the old version while new tasks keep crashing")
        return Predicate("stays", "stay", "on the broken version")
    return _state(impact, report.policy.within, time)


def _state(impact: Impact, within: Micros | None = None, time: Callable[[Micros], str] = format_length) -> Predicate:
    if impact.ends_down and not impact.recovers:
        return Predicate("does", "do", "not come back")
    if not impact.recovers:
        return Predicate("stays", "stay", "short of replicas")
    if impact.crashing:
        return Predicate("keeps", "keep", "crashing")
    if impact.stuck:
        return Predicate("never finishes", "never finish", "updating")
    down, degraded = f"down for {time(impact.down)}", f"short of replicas for {time(impact.degraded)}"
    if within is not None and 0 < impact.down <= within < impact.longest and impact.degraded:
        return Predicate(f"is {down} and is", f"are {down} and", degraded)
    if impact.down:
        return Predicate("is", "are", down)
    if impact.paused:
        return Predicate("is", "are", "left in a paused update")
    return Predicate("is", "are", degraded) if impact.degraded else Predicate("keeps", "keep", "serving")


def reasons(report: Report, symptom: Symptom, everything: bool) -> list[str]:
    """Explain a symptom in complete sentences."""
    problem, (cause, service) = symptom.problem, symptom.key
    if cause is Cause.QUORUM_LOST and len(report.survey.scenario.hosts) == 1:
        return []
    wording = KINDS[cause]
    if cause is Cause.PINNED and report.facts(service).seems_to_share_its_data:
        wording = KINDS[Cause.ONE_NODE]
    if symptom.is_out_of_reach:
        wording = wording._replace(reason="It needs {needed}, which runs but cannot be reached.")
    nodes = [host.name for host in report.facts(service).eligible] if service else []
    out = [wording.reason.format(node=join_and(nodes), needed=report.short_name(problem.subject))]

    detail = ""
    if Trait.NEEDS_DETAIL in wording.traits or (everything and cause is not Cause.NO_ROLLBACK):
        detail = problem.detail
    out += _particulars(report, symptom, detail, everything)

    within, impact = report.policy.within, symptom.impact
    if within is not None and is_timed(cause) and impact.recovers and impact.longest > within:
        out.append(f"Recovery takes {format_length(impact.longest)}, and --within allows {format_length(within)}.")
    if problem.is_doubt and symptom.is_error:
        out += [problem.doubt, how_to_accept(cause)]
    elif not symptom.is_error:
        out.append(problem.doubt)
    return list(filter(None, out))


def _particulars(report: Report, symptom: Symptom, detail: str, everything: bool) -> Iterator[str]:
    """Yield the sentences that follow the general reason of a cause. Most causes end with the `detail`."""
    problem, (cause, service) = symptom.problem, symptom.key
    if problem.risk is not None and problem.risk.kind.is_about_nodes:
        yield sentence(detail)
        detail = ""
        if problem.risk.place not in report.facts(service).local_volumes and not problem.doubt:
            detail = f"this does not apply if all nodes mount the same storage at {problem.risk.place}"
    elif problem.path:
        yield from (problem.path, as_sentence(detail, report.short_name(service)))
        return
    elif cause in (*LOSSES, Cause.LONGER_OUTAGE):
        yield from detail.split("; ")
        return
    elif cause is Cause.RESTART_POLICY:
        yield _attempts_add_up(report.facts(service))
        if kind_of(symptom.trial.failure).fails_new_tasks:
            yield from _attempts_on_a_broken_node(report.facts(service), symptom.trial.failure.partition(":")[2])
            detail = detail if everything else ""
    elif cause is Cause.CLUSTER_DOWN:
        if problem.subject == "update":
            yield "In an update, Swarm does not wait for a member to rejoin."
        detail = ""
    elif cause is Cause.KILLED:
        yield f"In the simulation, it is {problem.effect}."
    elif cause in (Cause.PORT_MOVES, Cause.QUORUM_IN_ZONE):
        yield f"In the simulation, {problem.effect}."
    yield _detail_as_sentence(report, symptom, detail)


def _detail_as_sentence(report: Report, symptom: Symptom, detail: str) -> str:
    cause = symptom.problem.cause
    if detail and symptom.problem.weight and cause in (Cause.TWO_WRITERS, Cause.STALE_WRITER):
        return f"The writers are {detail}."
    if symptom.trial is report.survey.comparison or cause is Cause.ALREADY_BROKEN:  # no failure shows this problem
        return sentence(detail)
    if not detail:
        return ""
    if is_timed(cause) and not (symptom.impact.stuck or symptom.problem.subject == "refused"):
        return f"State at the end: {detail}."
    return sentence(detail)


def _attempts_add_up(facts: ServiceFacts) -> str:
    policy = facts.restart
    if policy.condition is RestartCondition.NONE or not policy.max_attempts or policy.window:
        return ""
    return (
        f"Without `window`, the attempts add up until the service is next updated, so {policy.max_attempts + 1} "
        "crashes end a replica, however far apart they are."
    )


def _attempts_on_a_broken_node(facts: ServiceFacts, node: str) -> list[str]:
    if facts.restart.condition is RestartCondition.NONE:
        return []
    attempts = f"max_attempts: {facts.restart.max_attempts}"
    if facts.replicas is None or len(facts.eligible) == 1:
        return [f"The new tasks fail on {node} and use up {attempts}, so repairing the node does not help."]
    choice = f"Swarm avoids {node}, which stays Ready, only after five failures there in five minutes."
    return [choice, f"The failed tasks use up {attempts}."]


def table_notes(report: Report, table: Sequence[Sequence[str]]) -> list[str]:
    """Explain the names of failure cases in the table of services, and why a lasting outage in it can pass."""
    cells = [cell for row in table[1:] for cell in row[1:]]
    kinds = (kind for kind in _WHEN if any(cell.endswith(f"({kind})") for cell in cells))
    notes = [f"{kind}: {_WHEN[kind].format(node='a node', subject='a node')}" for kind in kinds]
    worst = filter(None, (report.worst(name, group) for name in report.services for group in FailureGroup))
    if not report.exit_code and any(impact.is_permanent for impact, _ in worst):
        notes.append("`forever` and `crash loop` last until somebody acts, but pass if they end with the fault.")
    return notes


# ---- what a fix does -------------------------------------------------------------------------------------


def action(fix: Candidate) -> str:
    """Describe a fix as an order, such as `run 2 replicas`."""
    if not fix.settings:
        return f"write {fix.change}" if fix.change.startswith("x-sim") else fix.change
    path, value = fix.settings[0 if fix.pins or len(fix.settings) == 1 else _main_setting(fix)]
    key = ".".join(map(str, path[-2:]))
    if path[0] == "networks":
        return f"give the network {path[1]} a larger subnet"
    return _ACTIONS.get(f"{key}={value}", _ACTIONS.get(key, f"set {path[-1]} to {{}}")).format(value)


def _main_setting(fix: Candidate) -> int:
    """Return the index of the setting that matters. A change to the restart policy first repeats its condition."""
    return -1 if fix.settings[0][0][-1] == "condition" else 0


def outcome(name: str, symptom: Symptom, remedy: Remedy, seed: int | None = None) -> str:
    """State the measured effect of a remedy on the service called `name`, or return "" if it was not tested.

    `seed` is that of the finding's command.
    """
    if not remedy.after:
        return ""
    data = ", but can be without its data" if remedy.loses_data else ""
    if remedy.means is not None:
        old, new = map(format_length, remedy.means)
        return f"Then {name} is back after {new} instead of {old}, on average over several seeds{data}."
    if remedy.after == remedy.before:
        return "In the simulation, this alone did not help."
    cause, before, after = symptom.problem.cause, symptom.impact, remedy.impact
    tested = f"Then {remedy.after}"
    if remedy.removes and symptom.trial.failure:
        tested += " in the cases that were tried"
    if cause.category is Category.DATA:
        if after is not None and after.recovers and after.down and not before.down:
            return f"{tested}, but is down for {format_length(after.down)}{_other_run(remedy, seed)} instead of 0 s."
        return f"{tested}."
    if after is None or not is_timed(cause):
        return f"{tested}." if remedy.removes else f"Result: {remedy.after}."
    if not after and cause in (Cause.PINNED, Cause.ONE_NODE):  # the task ran on a node that did not fail
        return f"Then {name} no longer depends on that node."
    return f"Then {name} {_outage_after(before, after, _other_run(remedy, seed))}{data}."


def _other_run(remedy: Remedy, seed: int | None) -> str:
    """Say where a time was measured, unless the remedy alone gives it with this seed."""
    if remedy.is_shared:
        return " (in a run with other fixes)"
    return "" if remedy.seed == seed else f" (with seed {remedy.seed})"


def _outage_after(before: Impact, after: Impact, run: str) -> str:
    if after.is_permanent or (after.paused and not after.down):
        return _state(after).form()
    if not after.down:
        if after.degraded:
            return f"keeps serving, with fewer replicas for {format_length(after.degraded)}{run}"
        return "keeps serving"
    old, new = format_length(before.down), format_length(after.down)
    if before.down and not before.is_permanent and old != new:
        return f"is back after {new}{run} instead of {old}"
    return f"is back after {new}{run}"
