"""Decides whether a command's exit code tells the truth about the state that it left (docs/scripts.md#the-verdict).

The command's run without faults defines its goal. `damage.py` finds what it must not do even if it reports failure.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.analysis.history import History
from swarmsim.analysis.history.endings import has_finished
from swarmsim.analysis.judging.generated_text import Patterns, generalize
from swarmsim.api.image_names import normalize_reference
from swarmsim.api.values import Micros, format_duration
from swarmsim.text import format_length
from ..serve.write_log import SentWrite
from .damage import own_damage
from .deployments import Problem
from .records import FinishedCommand
from .swarm_state import Fact, State, differences

HANG_VIOLATION = "command-hangs"
#: If faults delay a deployment, or a service lacks replicas, a command may report failure after waiting this long.
MIN_WAIT_BEFORE_GIVING_UP: Micros = 60_000_000


@dataclass
class Goal:
    """What a command does without faults."""

    seed: int
    state: State | None  # None if its deployment failed
    facts: set[Fact]  # all that were true at any time
    deployed: list[str]  # the services, including those that it removed again
    writes: list[SentWrite]
    step_targets: set[str]
    stops: Counter[tuple[str, str]]
    patterns: Patterns = field(default_factory=dict)

    @classmethod
    def of(cls, done: FinishedCommand) -> Goal:
        was_stopped = done.hung_after or done.given_up
        has_failed = not done.is_controller and (Judge(done).failures() or (done.exit_code and done.had_setback))
        seed, state = done.server.simulation.seed, None if was_stopped or has_failed else done.state
        facts, deployed = done.seen_facts | done.state.final, list(done.deployments.current)
        return cls(seed, state, facts, deployed, done.log.writes, done.step_targets, done.stops)

    def has_more_writes(self, done: FinishedCommand) -> bool:
        return sum(not write.error for write in self.writes) > len(done.log.applied)

    def general_name(self, kind: str, name: str) -> str:
        return generalize(name, self.patterns.get((kind, "")))


@dataclass
class Judge:
    done: FinishedCommand
    goal: Goal | None = None  # None if this run has no faults, or the command cannot be run a second time
    as_test: bool = False  # as in `serve`: every nonzero exit code fails, and the command need not wait
    must_deploy: bool = False  # nothing else in the scenario states the command's purpose
    intent: State | None = None  # the state that it leaves if nothing fails, where that is known

    def violations(self) -> list[Violation]:
        done, code = self.done, self.done.exit_code
        if done.escapes:
            return [violation("left-simulation", "{text}", text=text) for text in done.escapes]
        if reason := done.server.simulation.stopped:
            return [violation("not-judged", "cannot be judged: the simulation stopped because of {why}", why=reason)]
        if done.hung_after is not None:
            return [self._hang(done.hung_after)]
        if done.may_have_escaped:
            text = "exited with code {code} and sent no request to the simulated swarm; does it use DOCKER_HOST?"
            return [violation("no-request", text, code=code)]
        if code:
            return [*own_damage(done, self.intent)] or self._wrong_failure()
        return [] if done.is_swarm_dissolved else list(self._wrong_success()) or self._empty_success()

    def _hang(self, limit: Micros) -> Violation:
        reason = "give it a deadline, or to allow more, add --set command.time_limit={more}"
        name = min(self.done.awaited, default="")
        history = History(self.done.server.simulation.trace)
        if name not in history.services.by_name:
            if not self.done.has_generated_fault:
                reason += "; if it is meant to keep running, add --controller"
        elif has_finished(history, name):
            reason = "the docker client waits for {service}, which has finished and is not restarted"
            reason += "; give it `mode: replicated-job`, or use --detach"
        else:
            reason = "the docker client still waits for {service}; " + reason
        text, waited, more = "hangs: it was stopped after waiting {limit}; ", *map(format_duration, (limit, 3 * limit))
        return violation(HANG_VIOLATION, text + reason, service=name, limit=waited, more=more)

    def _wrong_success(self) -> Iterator[Violation]:
        done, problems = self.done, self.problems()
        if not (done.has_acted or (self.goal and self.goal.deployed)):
            yield violation("no-request", "exited with code 0, although no request of it reached the swarm")
        for name, kind, text in problems:
            yield violation("false-success", "exited with code 0, but {text}", service=name, variant=kind, text=text)
        if done.has_waited or not self.as_test:
            for name, progress in done.unfinished.items():
                if name not in (problem.service for problem in problems):
                    text = "exited with code 0 before the new version of {service} ran: it had {progress}"
                    yield violation("early-success", text, service=name, progress=progress)
        if done.has_changed_nodes:
            for name in done.stopped_services:
                if Fact("service", name) in done.state.final and not done.state.is_at_zero(name):
                    text = "left {service} without a running container"
                    yield violation("left-broken", text, service=name, variant="service")

    def _empty_success(self) -> list[Violation]:
        done = self.done
        has_changed = done.state.final != done.state.initial or done.deployments.current or done.has_changed_nodes
        has_stopped_all = done.stopped_services and not done.server.simulation.cluster.containers()
        if self.must_deploy and (has_stopped_all or not has_changed):
            text = "exited with code 0, but {summary}. If that is intended, state the result with `expect`"
            return [violation("nothing-deployed", text, summary=done.summary)]
        return []

    def _wrong_failure(self) -> list[Violation]:
        done, goal, code = self.done, self.goal, self.done.exit_code
        if done.config.situation not in ("", "neighbour") and (goal is None or done.config.after):
            return []  # it may refuse to work in the state that it finds
        if goal is None or not goal.writes:
            is_cut_short = done.had_setback or (done.had_faults and not done.deployments.current)
        else:  # writes are counted, because a command that drains and activates a node ends where it began
            is_cut_short = not goal.state or goal.has_more_writes(done) or done.deployments.is_paused
        waited = done.ended_at - done.written_at
        may_give_up = done.was_delayed and waited >= MIN_WAIT_BEFORE_GIVING_UP
        may_give_up = may_give_up or done.deployments.has_replaced_a_failure or self._has_waited_for_replicas()
        is_true = is_cut_short or may_give_up or done.is_swarm_dissolved or self.problems()
        if not is_true and done.log.applied:
            text = "exited with code {code}, {waited} after its last write, but all its changes took effect"
            names = ", ".join(done.deployments.current)
            return [violation("false-failure", text, service=names, code=code, waited=format_length(waited))]
        why = "" if self.as_test else ", although nothing went wrong in the swarm"
        failure = violation("command-failed", "exited with code {code}{why}", code=code, why=why)
        return [failure] if self.as_test or not is_true else []

    def _has_waited_for_replicas(self) -> bool:
        done, downtimes = self.done, History(self.done.server.simulation.trace).downtime.values()
        outages = (outage for downtime in downtimes for outage in downtime.outages)
        lengths = (min(outage.until, done.ended_at) - max(outage.since, done.started_at) for outage in outages)
        return any(length >= MIN_WAIT_BEFORE_GIVING_UP for length in lengths)

    def problems(self) -> list[Problem]:
        """Return everything that is wrong with the settled state."""
        problems = self.failures()
        for more in (self.differences(), self._unmet_declarations()):
            known = {problem.service for problem in problems} - {""}  # one reason per service is enough
            problems += [problem for problem in more if problem.service not in known]
        return problems

    def failures(self) -> list[Problem]:
        """Return the command's deployments that failed. Without a goal to compare with, a refused one counts too."""
        deployments = self.done.deployments
        problems = list(deployments.failures(self.done.ended_at, not self.as_test, bool(self.done.exit_code)))
        problems = [each for each in problems if each.kind != "crashes" or not self.may_miss_crash(each.service)]
        if self.goal is not None:
            return problems
        for write in self.done.log.refused:
            is_missing = write.action == "create" and write.name not in deployments.latest and not self.as_test
            is_deployment = write.kind == "service" and (is_missing or write.action == "update")
            if is_deployment and write.name not in deployments.current:
                problems.append(Problem(write.name, "not-deployed", f"the request to {write} failed: {write.error}"))
        return problems

    def may_miss_crash(self, service: str) -> bool:
        """The situation chooses the time of the crash, so only one that the script could have seen counts."""
        done = self.done
        is_after_exit = done.deployments.current[service].crashed_at > done.ended_at
        return "late-crash" in done.config.accept or (done.config.situation == "late-crash" and is_after_exit)

    def differences(self) -> Iterator[Problem]:
        if (goal := self.goal) is None or self.done.is_swarm_dissolved:
            return
        skipped = goal.step_targets ^ self.done.step_targets  # if a fault stops a step, the command is not to blame
        skipped |= self.done.down_at_start
        seen = {goal.general_name("service", name) for name in self.done.deployments.current}
        if goal.state:
            for fact, text in differences(self.done.state, goal.state, goal.patterns):
                if fact.name not in skipped:
                    seen.add(fact.name)
                    yield Problem(fact.name if fact.kind == "service" else "", "not-deployed", text)
            failed = {(write.kind, write.name) for write in self.done.log.writes if write.error}
            for kind, name in goal.stops - self.done.stops:
                if (kind, name) in failed:
                    seen.add(name)
                    action = "drained" if kind == "node" else "scaled to 0"
                    text = f"{kind} {name} is not {action} at a step where it is without faults"
                    yield Problem("", "not-deployed", text)
        for name in goal.deployed:
            if goal.general_name("service", name) not in seen and name not in skipped:
                text = f"service {name} is never created, updated or scaled; without faults it is"
                yield Problem(name, "not-deployed", text)

    def _unmet_declarations(self) -> Iterator[Problem]:
        for name, image in self.done.config.deploys.items():
            latest = self.done.deployments.latest.get(name)
            if latest is None or latest.action == "REMOVE":
                yield Problem(name, "not-as-declared", f"there is no service {name}")
            elif image not in map(normalize_reference, (latest.image, tag := latest.image.partition("@")[0])):
                yield Problem(name, "not-as-declared", f"{name} has the image {tag}, not {image}")
            elif self.done.state.is_at_zero(name):
                yield Problem(name, "not-as-declared", f"{name} has 0 replicas")
