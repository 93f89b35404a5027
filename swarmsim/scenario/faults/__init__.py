"""The faults that a scenario can inject, one kind per file (docs/scenarios.md#faults).

Each fault is a pydantic model, selected by its *verb*: the key that names it in a timeline entry, such as `crash`. Read
`base.py` first. To add a fault, write its file and add the class to `FAULTS`. Faults act on the cluster, but no code in
the cluster depends on this package.
"""

from .base import Fault, Injection
from .ca import ExternalCaFault
from .clock import Clock
from .corrupt import Corrupt
from .crash import Crash
from .delay import Delay
from .disk import Disk
from .drop_message import DropMessage
from .duplicate import Duplicate
from .eavesdrop import Eavesdrop
from .exit import Exit
from .freeze import Freeze
from .kill import Kill
from .loss import Loss
from .memory import MemoryShortage
from .oom import Oom
from .partition import Partition
from .registry import RegistryFault
from .reorder import Reorder
from .slow import Slow
from .stop_engine import StopEngine
from .storage import StorageFault
from .unhealthy import Unhealthy
from .wipe import Wipe

#: Every fault, in the order of the reference page.
FAULTS: tuple[type[Fault], ...] = (
    Crash,
    StopEngine,
    Freeze,
    Slow,
    Kill,
    Exit,
    Unhealthy,
    Oom,
    MemoryShortage,
    StorageFault,
    Partition,
    Delay,
    Loss,
    Duplicate,
    Reorder,
    Disk,
    RegistryFault,
    ExternalCaFault,
    Corrupt,
    Wipe,
    Clock,
    DropMessage,
    Eavesdrop,
)

BY_VERB: dict[str, type[Fault]] = {fault.verb: fault for fault in FAULTS}

__all__ = ["BY_VERB", "FAULTS", "Fault", "Injection"]
