"""Answers the playground's requests, in the protocol of `tools.play.viewer`.

`reset` reads the file again, and there is no `configure` or `save`. The recording has rows ["print", time, node, text].
After a mistake, every answer has `failure`, with the `lines` of its report, and the `line` and `node` to look at.
"""

from collections.abc import Mapping
from contextlib import suppress
from copy import copy
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.web.data import run_data
from swarmsim.analysis.web.failure_page import with_lab_sentences
from swarmsim.analysis.web.recording import Recording
from swarmsim.errors import SwarmsimError
from swarmsim.runner.live import Simulation
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.play.session import Session
from swarmsim.tools.play.viewer import Answer, Request
from ..rules import ENDLESS
from ..submission import LabFailure
from .raft import RaftSimulation
from .reconciler import ReconcilerSimulation
from .simulation import LabSimulation
from .submission import LiveSubmission

_SIMULATIONS: dict[str, type[LabSimulation]] = {"raft": RaftSimulation, "reconciler": ReconcilerSimulation}


class LabSession(Session):
    simulation: LabSimulation

    def __init__(self, lab: str, file: str, servers: int | None = None, seed: int = 1) -> None:
        self._simulation_class = _SIMULATIONS[lab]
        self._submission = LiveSubmission(file, self.on_call)
        super().__init__(self._simulation_class.scenario_for(self._submission, servers, seed), seed)

    def on_call(self) -> None:
        """Do nothing. This is called before each call of the student's code."""

    def _create_simulation(self, scenario: Scenario) -> tuple[Simulation, Recording]:
        simulation = self._simulation_class(self._submission, scenario, self.seed)
        return simulation, simulation.recording

    def _start_action(self, simulation: Simulation, action: Mapping[str, Any]) -> str:
        assert isinstance(simulation, LabSimulation)
        return simulation.start_action(action)

    def _show(self, simulation: Simulation, recording: Recording) -> None:
        super()._show(simulation, recording)
        self._failure: LabFailure | None = None

    def _changes_since(self, request: Request) -> Answer:
        self.simulation.poll()
        answer = super()._changes_since(request)
        if answer["data"]:
            with_lab_sentences(answer["data"])
        if self.simulation.failure:
            failure = self._failure = self._failure or self._with_line(self.simulation.failure)
            node = failure.call.node if failure.call else ""
            answer["failure"] = {"lines": failure.lines(), "line": failure.line, "node": node}
        return answer

    def _with_line(self, failure: LabFailure) -> LabFailure:
        """Repeat the run, and trace the lines of the call that made the mistake."""
        if failure.line or failure.call is None or failure.rule == ENDLESS:
            return failure
        submission = copy(self._submission)
        submission.is_selected = failure.call.is_repeat_of
        again = self._simulation_class(submission, self.scenario, self.seed)
        with suppress(SwarmsimError):  # code that reads a clock can take another course
            self._replay(again, self._branch._replace(now=self.simulation.now + 1))
        traced = again.failure
        return traced if traced and (traced.rule, traced.at) == (failure.rule, failure.at) else failure

    def setup(self) -> Answer:
        return super().setup() | self.simulation.setup()

    def op_details(self, request: Request) -> Answer:
        return {"details": with_lab_sentences(run_data(History(self.simulation.trace))), "data": None}

    def op_reset(self, request: Request) -> None:
        self._submission = LiveSubmission(self._submission.file, self.on_call)
        super().op_reset(request)

    def op_configure(self, request: Request) -> None:
        raise SwarmsimError("a lab has no rules to disable")

    def op_save(self, request: Request) -> Answer:
        raise SwarmsimError("a run of a lab cannot be saved as a scenario")
