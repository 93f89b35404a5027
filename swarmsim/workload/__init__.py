"""What operators do, one file a step: pydantic models picked by their verb (docs/scenarios.md#steps).

Steps go over the control API and may be refused. To add one: its file, and its line in `STEPS`.
"""

from .api_request import ApiRequest
from .availability import Activate, Drain, Pause
from .base import Book, Order, Step
from .create import Create, CreateObject
from .deploy import Deploy
from .experiments import Campaign, ChangeMembers, Propose, RaftStep, Read, SetTimer
from .init_swarm import InitSwarm
from .join import Join
from .join_token import JoinToken
from .label import Label
from .leave import Leave
from .networks import CreateNetwork, RemoveNetwork
from .push import Push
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

__all__ = ["BY_VERB", "STEPS", "Book", "CreateObject", "Order", "RaftStep", "Step"]
