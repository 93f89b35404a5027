"""Converts secrets and configs to and from the Engine API's JSON (moby daemon/cluster/convert/secret.go, config.go)."""

from typing import Any

from ..objects import Config, Secret
from ..specs import ConfigSpec, SecretSpec
from .containers import DRIVER, driver_from_json, driver_to_json
from .formats import Clock, from_base64, meta, omit_empty, to_base64
from .shapes import STRINGS, Always, Json, read

_CONFIG_SPEC = {"Name": Always(str), "Labels": Always(STRINGS), "Data": Always(str), "Templating": DRIVER}
_SECRET_SPEC = {**_CONFIG_SPEC, "Driver": DRIVER}


def secret_spec_from_json(data: Any) -> SecretSpec:
    data = read(data, _SECRET_SPEC, "SecretSpec")
    driver, templating = (driver_from_json(data.get(key)) for key in ("Driver", "Templating"))
    return SecretSpec(data["Name"], data["Labels"], from_base64(data["Data"]), driver, templating)


def secret_spec_to_json(spec: SecretSpec) -> Json:
    """Return the JSON for a secret's spec, which never includes its data."""
    drivers = omit_empty(Driver=driver_to_json(spec.driver), Templating=driver_to_json(spec.templating))
    return {"Name": spec.name, "Labels": dict(spec.labels), **drivers}


def secret_to_json(secret: Secret, clock: Clock) -> Json:
    return {**meta(secret, clock), "Spec": secret_spec_to_json(secret.spec)}


def config_spec_from_json(data: Any) -> ConfigSpec:
    data = read(data, _CONFIG_SPEC, "ConfigSpec")
    return ConfigSpec(data["Name"], data["Labels"], from_base64(data["Data"]), driver_from_json(data.get("Templating")))


def config_spec_to_json(spec: ConfigSpec) -> Json:
    optional = omit_empty(Data=to_base64(spec.data), Templating=driver_to_json(spec.templating))
    return {"Name": spec.name, "Labels": dict(spec.labels), **optional}


def config_to_json(config: Config, clock: Clock) -> Json:
    return {**meta(config, clock), "Spec": config_spec_to_json(config.spec)}
