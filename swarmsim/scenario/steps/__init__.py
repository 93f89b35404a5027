"""The steps of a scenario: operators' commands such as `scale` or `drain` (docs/scenarios.md#steps).

Each step is a pydantic model, selected by its *verb*: the key that names it in a timeline entry. Steps use the control
API and can be refused. Read `base.py` first. `daemon/` has the Docker daemon's rules, which the steps share with
`swarmsim serve`. To add a step, write its file and add the class to `STEPS`.
"""

from .api_request import ApiRequest
from .availability import Activate, Drain, Pause
from .base import SentSpecs, Step, StepContext
from .create import Create, CreateObject
from .deploy import Deploy
from .init_swarm import InitSwarm
from .join import Join
from .join_token import JoinToken
from .label import Label
from .leave import Leave
from .networks import CreateNetwork, RemoveNetwork
from .push import Push
from .raft_steps import Campaign, ChangeMembers, Propose, RaftStep, Read, SetTimer
from .remove import Remove
from .remove_node import RemoveNodes
from .remove_stack import RemoveStack
from .request import Request
from .roles import Demote, Promote
from .rollback import Rollback
from .rotate_ca import RotateCa
from .scale import Scale
from .unlock_key import UnlockKey
from .unlock_swarm import UnlockSwarm
from .update import Update
from .update_swarm import UpdateSwarm
from .volumes import CreateVolume, RemoveVolume, UpdateVolume

#: Every step, in the order of the reference page.
STEPS: tuple[type[Step], ...] = (
    Create,
    Remove,
    Scale,
    Update,
    Rollback,
    Deploy,
    RemoveStack,
    Push,
    CreateNetwork,
    RemoveNetwork,
    CreateVolume,
    UpdateVolume,
    RemoveVolume,
    Drain,
    Pause,
    Activate,
    Label,
    InitSwarm,
    JoinToken,
    Join,
    Leave,
    Promote,
    Demote,
    RemoveNodes,
    UpdateSwarm,
    Request,
    RotateCa,
    UnlockKey,
    UnlockSwarm,
    ApiRequest,
    Propose,
    ChangeMembers,
    Read,
    Campaign,
    SetTimer,
)

BY_VERB: dict[str, type[Step]] = {step.verb: step for step in STEPS}

__all__ = ["BY_VERB", "STEPS", "SentSpecs", "CreateObject", "StepContext", "RaftStep", "Step"]
