"""Generates a random scenario: a small cluster, a few services, and faults and commands in quick succession.

The result is always a valid scenario (see `entries`). Every fault disturbs the swarm, and every fault ends. Faults from
which a swarm cannot recover, such as a wiped disk, are left out. A *verb* is a kind of fault or step.

Long after the last entry, a global service named `probe` is created. It needs every node, every agent and the managers,
so it reveals any that silently lost contact. The run ends when all checks are decided.

Generated services are added to a scenario's own as `extra1`, `extra2` and so on. In half of the swarms a message takes
0.1 s unless the file sets a latency, so that more is in flight when a fault begins.
"""

import re
from math import ceil

from swarmsim.errors import SwarmsimError
from swarmsim.machine import SECOND
from swarmsim.scenario.language.network_and_raft import timer_ticks
from swarmsim.scenario.language.schema import BudgetConfig
from swarmsim.scenario.loader import Scenario
from swarmsim.world.sim import rng
from ..budget import Budget
from .clients import with_clients
from .objects import ObjectGenerator
from .phases import PhaseGenerator
from .sequence import Preview, SequenceGenerator
from .setup import RAFT_VERBS, YamlDict, generate_setup
from .unnoticed import UNNOTICED_VERBS, add_unnoticed_faults

#: The election timeout that generated times are assumed to fit. Generated Raft-only clusters use 1 s or 10 s.
_TYPICAL_TIMEOUT = 4 * SECOND


def generate_scenario(
    seed: int,
    base: Scenario | None = None,
    preview: Preview | None = None,
    raft_only: bool = False,
    swarm_generator: type[SequenceGenerator] = SequenceGenerator,
    raft_generator: type[PhaseGenerator] = PhaseGenerator,
    idle_ms: int = 0,
) -> YamlDict:
    """Return the scenario for a seed as plain data. It is the same on every machine.

    `base` supplies the cluster, services, cluster volumes and rules, instead of random ones.
    `preview` runs the partly generated scenario, so that later entries can be triggered by its events.
    `raft_only` asks for a Raft-only cluster instead of a swarm. Each kind of cluster has its own timeline generator.
    `idle_ms` is extra time without any disturbance before the probe.
    """
    random_source = rng.stream(seed, "draw")
    config = BudgetConfig() if base is None else base.budget
    if config.only and not config.allowed(RAFT_VERBS):
        raft_only = False  # the budget allows nothing that a Raft-only cluster can do
    setup = generate_setup(random_source, base, raft_only)
    setup.recovery_time += idle_ms
    if config.only and not setup.raft_only:
        setup.verbs = (*setup.verbs, *UNNOTICED_VERBS)  # they may be all that the budget allows
    if setup.raft_only:
        allowed = config.allowed(setup.verbs)
    elif config.allowed(setup.verbs):
        allowed = config.allowed((*setup.verbs, *swarm_generator.more_verbs))
    else:  # the budget allows only steps on volumes and networks, which only `ObjectGenerator` creates
        swarm_generator = ObjectGenerator
        allowed = config.allowed(ObjectGenerator.more_verbs)
    if not allowed:
        text = "`budget`: none of the verbs in `only` can be generated for this cluster; write only: [crash, partition]"
        raise SwarmsimError(f"{base_file(base)}: {text}")
    data: YamlDict = {**setup.data, "timeline": [*setup.volumes.values()], "seed": seed}
    if base is not None and base.compares:
        data["checks"] = "compare"
    arguments = random_source, setup, allowed, Budget(config, setup.managers, setup.workers), data
    if setup.raft_only:
        raft_generator(*arguments).fill()
        if base is not None and base.cluster.only:
            data["timeline"] = _scale_to_timeout(base, data["timeline"])
    else:
        generator = swarm_generator(*arguments)
        generator.fill(preview, base_file(base))
        add_unnoticed_faults(generator, config.allowed(UNNOTICED_VERBS), base_file(base))
    return with_clients(data, base_file(base)) if base is not None and base.compares else data


def _scale_to_timeout(base: Scenario, timeline: list[YamlDict]) -> list[YamlDict]:
    """Scale all times down for a fast cluster. They were generated for election timeouts of a second or more."""
    raft, swarm = base.cluster.raft, base.cluster.swarm
    _, election_ticks = timer_ticks(raft, swarm.heartbeat_tick, swarm.election_tick)
    timeout = election_ticks * raft.unit
    if timeout >= SECOND:
        return timeline

    def scaled(value: object) -> object:
        match = re.fullmatch(r"(\d+)ms", str(value))
        return f"{ceil(int(match[1]) * timeout / _TYPICAL_TIMEOUT)}ms" if match else value

    return [{key: scaled(value) for key, value in entry.items()} for entry in timeline]


def base_file(base: Scenario | None) -> str:
    """Return the file that the paths in a generated scenario are relative to."""
    return "drawn" if base is None else base.file
