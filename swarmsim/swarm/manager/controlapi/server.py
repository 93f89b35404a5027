"""Routes control API requests. Each request runs in its own handler, so that a slow one does not block others."""

from collections.abc import Callable, Generator
from typing import Any

from swarmsim.api import messages as m
from swarmsim.errors import ApiError, LeadershipLost
from swarmsim.machine import Call, Handler, Machine, Outbox, Update
from swarmsim.swarm.store.memory_store import MemoryStore
from swarmsim.trace.events import RequestRefused
from .clusters import ClustersApi
from .listing import ListingApi
from .lookup import KINDS, PendingResponse, RequestHandlers, find, refetch
from .networks import NetworksApi
from .nodes import NodesApi, Reachability
from .secrets_and_configs import SecretsAndConfigsApi
from .services import ServicesApi
from .tasks import TasksApi
from .volumes import VolumesApi


class ControlApi(Machine):
    """The control API's state machine. The three callbacks query the Raft group; see `NodesApi`."""

    def __init__(
        self,
        node: str,
        store: MemoryStore,
        members: Callable[[], tuple[str, ...]],
        can_remove: Callable[[str], bool],
        reachable: Callable[[], Reachability] = tuple,
    ) -> None:
        self.node = node
        self.store = store
        apis = (
            ServicesApi(store),
            NodesApi(store, members, can_remove, reachable),
            TasksApi(store),
            NetworksApi(store, node),
            SecretsAndConfigsApi(store),
            ClustersApi(),
            VolumesApi(store),
            ListingApi(store),
        )
        self._handlers: RequestHandlers = {m.Touch: self._touch}
        for api in apis:
            self._handlers |= api.serve

    def read(self, request: Any) -> Any:
        """Answer a read-only request without recording any event. Raise `ApiError` if it fails."""
        result = self._handlers[type(request)](request, None)  # type: ignore[arg-type]
        assert not isinstance(result, Generator), f"{request!r} is not a read"
        return result

    def change_for(self, request: object, out: Outbox) -> Callable[[Any], Any]:
        """Validate a request, and return its transaction for the caller to run. Both steps can raise `ApiError`."""
        result = self._handlers[type(request)](request, out)
        assert isinstance(result, Generator), f"{request!r} is not a write"
        update: Update = next(result)
        return update.change

    def _touch(self, request: m.Touch, out: Outbox) -> PendingResponse:
        kind: type[Any] = KINDS[request.kind]
        id = find(self.store, kind, request.reference).id

        def touched(old: Any) -> Any:
            if not request.adds_label:
                return old
            return old.evolve(spec=old.spec.evolve(labels={**old.spec.labels, m.OTHER_CLIENT_LABEL: "yes"}))

        yield out.update(lambda tx: tx.update(touched(refetch(tx, kind, id, request.reference))))

    def on_call(self, call: Call, out: Outbox) -> Handler:
        out.start(self._answer(call, out))
        return None

    def _answer(self, call: Call, out: Outbox) -> Generator[Any, Any]:
        request = call.request.request if type(call.request) is m.Forwarded else call.request
        handler = self._handlers.get(type(request))
        try:
            if handler is None:
                raise ApiError("Unimplemented", f"unknown method {type(request).__name__}")
            result = handler(request, out)
            if isinstance(result, Generator):
                result = yield from result
        except LeadershipLost as error:
            # Only calls between Raft members give this error its own status code (raft.go `Join`, `Leave`).
            out.fail(call, ApiError("Unknown", error.text))
            return
        except ApiError as error:
            out.emit(RequestRefused(self.node, type(request).__name__, error.text))
            out.fail(call, error)
            return
        out.reply(call, result)
