"""Routes that change the swarm. Each request becomes an `api` step in the timeline, so that it can be replayed.

For a secret, the step has only the size, and a number that tells equal secrets from different ones.

Unlike in Docker, an answer is delayed by 30 simulated milliseconds, so that fast clients avoid
`update out of sequence`.

A service's `--memory-swap` and `--memory-swappiness` are stored, and a change replaces its tasks. In `docker service
update`, client 29 ignores both, and sends `--image` without looking up its digest. The same tag therefore replaces the
tasks of a service that had a digest.
"""

import json
import re
from bisect import bisect_right
from datetime import datetime
from functools import partial
from typing import Any
from urllib.parse import quote, urlencode

from starlette.responses import Response

from swarmsim.api import docker_json as dj
from swarmsim.api.messages import OTHER_CLIENT_LABEL
from swarmsim.api.objects import Secret
from swarmsim.api.values import Micros
from swarmsim.errors import ApiError, EngineError
from swarmsim.scenario.compose.units import duration as go_duration
from swarmsim.scenario.steps.api_references import names_in
from swarmsim.scenario.steps.daemon import api_writes as writes
from swarmsim.scenario.steps.daemon.api_filters import Filters, Query, invalid
from swarmsim.scenario.steps.daemon.api_local import LOCAL_WRITES, PullImage, PushImage
from swarmsim.scenario.steps.daemon.local_networks import is_local
from swarmsim.scenario.steps.daemon.service_names import random_name, with_name
from ..api_versions import adjust_for_version
from ..protocol import DaemonRequest, Routes, check_content_type, json_response, read_body
from ..write_log import WriteLog, starts_tasks

#: The delay before the response to a write. The allocator changes the object's version within milliseconds of a write,
#: sooner than a real client could read it. Without the delay, a client's next update would be out of sequence.
RESPONSE_DELAY: Micros = 30_000

_WRITES = writes.WRITES | LOCAL_WRITES


async def handle_write(route: str, call: DaemonRequest) -> Response:
    kind, query = writes.WRITES[route], call.query
    raw = await read_body(call.request)
    body = None
    if kind.has_body:
        check_content_type(call.request, raw)
        body = dj.parse_body(call.server.with_real_paths(raw))
    if kind is writes.PruneNetworksWrite and (filters := Filters(query, None))["until"]:
        query = {**query, "before": str(created_before(call, filters))}
    warnings = await adjust_for_version(call, kind, body)
    if (log := call.server.write_log) is None or call.connection.is_of_test:
        step, result = await _perform_write(call, route, call.id, query, body)
    else:
        step, result = await _perform_logged_write(log, call, route, query, body)
    call.connection.removed_a_service |= kind is writes.RemoveServiceWrite
    reads = call.server.read_log
    await (reads.delay_answer(RESPONSE_DELAY) if reads else call.pacer.sleep(RESPONSE_DELAY))
    return _response(call, step, result, warnings or None)


async def _perform_logged_write(
    log: WriteLog, call: DaemonRequest, route: str, query: Query, body: Any
) -> tuple[writes.Write, Any]:
    """Perform a write of a user's command. A lost request or answer looks the same to it: the connection breaks."""
    write = log.add(route, call.id, body, is_rollback=query.get("rollback") == "previous")
    before, old = log.service(write), log.spec_of(write.kind, write.name)
    try:
        if write.fault == "lose_request":
            raise EngineError("the request was lost")
        images = log.images_for(write, call.server.images)
        outcome = await _perform_write(call, route, call.id, query, body, images, write.conflicts_on)
    except ApiError as error:
        write.error = error.text
        raise
    finally:
        if write.fault == "kill":
            log.kill_command()
        if write.fault in ("lose_request", "lose_answer"):
            await call.pacer.sleep(RESPONSE_DELAY)
            call.connection.transport.abort()
    write.starts_tasks = write.action != "rollback" and starts_tasks(before, log.service(write))
    write.old, write.new = old, (new := log.spec_of(write.kind, write.name))
    if old is not None and new is not None:
        write.changes_nothing = old == new and not write.starts_tasks
        write.drops_label = write.action == "update" and OTHER_CLIENT_LABEL in old.labels.keys() - new.labels.keys()
    return outcome


async def perform_write(call: DaemonRequest, route: str, id: str = "", query: Query | None = None) -> Any:
    """Add an `api` step to the simulation and return its result. The ID and the query default to the request's."""
    _, result = await _perform_write(call, route, id or call.id, call.query if query is None else query, None)
    return result


async def _perform_write(
    call: DaemonRequest,
    route: str,
    id: str,
    full_query: Query,
    body: Any,
    images: dict[str, Any] | None = None,
    conflicts_on: str = "",
) -> tuple[writes.Write, Any]:
    kind, server = _WRITES[route], call.server
    query = {key: full_query[key] for key in kind.parameters if full_query.get(key)}
    step = kind(
        writes.WriteRequest(id, query, body, images=images or server.images)
    )  # raises if the request is malformed
    call.pacer.sync()
    line = route.replace("{id}", quote(id, safe="")) + (f"?{urlencode(query)}" if query else "")
    entry = {"api": line, "via": call.daemon.name, **_step_settings(call, step)}
    if names := names_in(call.daemon, line, body):
        entry["names"] = names
    if conflicts_on:
        entry["conflicts_on"] = conflicts_on
        if (point := server.simulation.scenario.program_crash_point) and point.adds_label:
            entry["adds_label"] = True
    state = server.simulation.act(entry)
    await call.pacer.wait_until(lambda: state.ended_at is not None)
    result, state.answer = state.answer, None  # an error's traceback would keep this request's body alive
    if isinstance(result, ApiError):
        raise result
    if server.write_log is not None and not call.connection.is_of_test:
        server.write_log.has_accepted = True
    return step, result


def created_before(call: DaemonRequest, filters: Filters) -> Micros:
    """Return the earliest simulated time excluded by the `until` filter, which is a duration, date or Unix time."""
    now = call.server.simulation.now
    if len(filters["until"]) > 1:
        raise invalid("more than one until filter specified")
    for text in filters["until"]:
        try:
            if re.fullmatch(r"[0-9.]+", text) and text != "0":
                limit = int(float(text) * 1e9)
            elif "-" in text[1:]:
                limit = int(datetime.fromisoformat(text).timestamp() * 1e9)
            else:
                limit = call.clock(now) - 1000 * go_duration(text)
        except ValueError, OverflowError:
            raise invalid(f'failed to parse value as time or duration: "{text}"') from None
        # `call.clock` maps simulated times to timestamps, so search it for the first time after `limit`.
        return bisect_right(range(now + 1), limit, key=call.clock)
    return now + 1


def _step_settings(call: DaemonRequest, step: writes.Write) -> dict[str, Any]:
    """Return the step's body and other settings, without secret contents, private keys or registry passwords."""
    body, settings = step.request.body, dict[str, Any]()
    if isinstance(step, writes.FileWrite) and step.kind == "secret":
        body = dj.secret_spec_to_json(step.spec)
        # Secrets from the initial scenario have their real contents, which an update must leave unchanged.
        stored = call.daemon.cluster.store().by_name(Secret, step.spec.name)
        if not (isinstance(step, writes.UpdateSecretWrite) and stored and stored.spec.data == step.spec.data):
            has_command = call.server.write_log is not None
            settings = call.server.secret_placeholders.placeholder_for(step.spec.data, keep=has_command)
    elif isinstance(step, writes.InitSwarmWrite | writes.UpdateSwarmWrite):
        body = _without_signing_key(body)
    elif isinstance(step, writes.ServiceWrite | PullImage | PushImage):
        if isinstance(step, writes.CreateServiceWrite) and not step.spec.name:
            run = call.server.simulation
            body = with_name(body, random_name(run.seed, len(run.timeline.states), run.known.services))
        if call.has_credentials:
            settings["with_registry_auth"] = True
        if step.request.images:
            settings["images"] = step.request.images
    if not body:
        return settings
    return {"body": body if _survives_yaml(body) else json.dumps(body), **settings}


def _without_signing_key(data: Any, depth: int = 3) -> Any:
    """Return a copy of `data` in which the CA's private key is replaced by a placeholder."""
    if not isinstance(data, dict) or not depth:
        return data
    return {
        key: "left out" if key.casefold() == "signingcakey" and value else _without_signing_key(value, depth - 1)
        for key, value in data.items()
    }


def _survives_yaml(data: Any, depth: int = 12) -> bool:
    """Return whether YAML can store `data` safely: keys must be short, and floats must have no exponent."""
    if isinstance(data, dict):
        return bool(depth) and all(len(key) < 100 and _survives_yaml(item, depth - 1) for key, item in data.items())
    if isinstance(data, list):
        return bool(depth) and all(_survives_yaml(item, depth - 1) for item in data)
    # The versions of YAML disagree on how to read an exponent.
    return not isinstance(data, float) or repr(data).lstrip("-").replace(".", "").isdigit()


def _response(call: DaemonRequest, step: writes.Write, result: Any, warnings: list[str] | None) -> Response:
    match step:
        case writes.InitSwarmWrite():
            return json_response(dj.docker_id(result.id))
        case writes.CreateServiceWrite():
            return json_response({"ID": result.id, "Warnings": warnings}, 201)
        case writes.UpdateServiceWrite():
            return json_response({"Warnings": warnings})
        case writes.CreateSecretWrite():
            return json_response({"ID": result.id}, 201)
        case writes.RemoveSecretWrite() | writes.RemoveConfigWrite():
            return Response(status_code=204)
        case writes.CreateNetworkWrite():
            _publish_network_events(call, "create", [result])
            return json_response({"Id": result.id, "Warning": ""}, 201)
        case writes.RemoveNetworkWrite():
            _publish_network_events(call, "destroy", [result])
            return Response(status_code=204)
        case writes.PruneNetworksWrite():
            _publish_network_events(call, "destroy", result)
            return json_response({"NetworksDeleted": [network.name for network in result] or None})
    return Response()


def _publish_network_events(call: DaemonRequest, action: str, networks: list[Any]) -> None:
    for network in filter(is_local, networks):
        attributes = {"name": network.name, "type": network.spec.driver}
        call.local.events.publish("network", action, network.id, attributes)


ROUTES: Routes = {
    route.replace("/networks/{id}", "/networks/{id:path}"): partial(handle_write, route) for route in writes.WRITES
}
