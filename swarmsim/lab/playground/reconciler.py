"""The playground of the reconciler lab: a swarm with one service, and the actions that the handout covers."""

from typing import Any

from swarmsim.analysis.web.recording import Recording
from swarmsim.machine import SECOND
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.play.session import with_heartbeats
from swarmsim.tools.play.viewer import MAX_ROWS
from swarmsim.world.cluster import Cluster, ClusterDescription
from ..reconciler_memory import PastCall
from ..reconciler_run import ReconcilerLabRun, StudentOrchestrator
from ..submission import LabFailure
from .simulation import LabSimulation
from .submission import LiveSubmission

_OFFERED = {
    "crash": ("for",),
    "partition": ("for", "peers", "direction"),
    "kill": (),
    "scale": ("replicas",),
    "update": ("image",),
}


class _LiveRun(ReconcilerLabRun):
    simulation: LabSimulation

    def remember(self, call: PastCall) -> None:
        """Keep no calls, because a session has no end."""

    def note(self, text: str) -> None:
        self.simulation.record_print("", text)


class ReconcilerSimulation(LabSimulation):
    offered = _OFFERED

    @staticmethod
    def scenario_for(submission: LiveSubmission, servers: int | None, seed: int) -> Scenario:
        return with_heartbeats(ReconcilerLabRun(submission, seed, False).swarm(3, servers or 3, []))

    def _create_cluster(self, description: ClusterDescription) -> Cluster:
        self.run = StudentOrchestrator.run = _LiveRun(self.submission, self.seed, False)
        self.run.simulation = self
        cluster = super()._create_cluster(description)
        self.recording = Recording(cluster, MAX_ROWS)
        return cluster

    def wait(self, event: Any) -> None:
        StudentOrchestrator.run = self.run  # a check or a replay may have run in the meantime
        super().wait(event)

    @property
    def failure(self) -> LabFailure | None:
        """The mistake, once the picture shows the writes that it consists of."""
        failure = self.run.failure
        return None if failure and self.run.is_writing and self.now < failure.at + SECOND else failure

    def setup(self) -> dict[str, Any]:
        title = f"{self.submission.file} manages web, with max_unavailable {self.run.max_unavailable}"
        return super().setup() | {"title": title}
