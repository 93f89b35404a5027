"""Chooses a value for each unset variable, such that the keys which use the variable are valid (`--stand-in-env`)."""

import re
from collections.abc import Mapping, Sequence

from .interpolation import Use

_NUMBERS = "replicas|parallelism|max_attempts|max_replicas_per_node|retries|oom_score_adj|uid|gid"
_DURATIONS = "delay|monitor|window|interval|timeout|start_period|start_interval|stop_grace_period"
_BOOLEANS = "privileged|read_only|stdin_open|tty|nocopy|disable|external|internal|attachable"

#: Each rule has a pattern for the end of the key's path, a pattern that is searched in the key's text, in which `•` is
#: the variable and `¤` any other variable, and the value. In a value, `{name}` is the variable's name as a host name,
#: and `{n}` is different for each variable. The first rule that matches any use of the variable decides.
_RULES = [
    (rf"{_NUMBERS}|ulimits\..*", "", "1"),
    (r"max_failure_ratio", "", "0"),
    (rf"{_DURATIONS}", r"•[a-zµ]", "10"),
    (rf"{_DURATIONS}", "", "10s"),
    (r"memory|shm_size", r"(?i)• ?[kmb]", "128"),
    (r"memory|shm_size", r"•.", "1"),
    (r"memory|shm_size", "", "128M"),
    (r"cpus", r"^•$", "0.25"),
    (r"cpus", "", "1"),
    (rf"{_BOOLEANS}", "", "false"),
    (r"(secrets|configs)\.\d+\.mode", "", "292"),
    (r"deploy\.mode", "", "replicated"),
    (r"endpoint_mode", "", "vip"),
    (r"order", "", "stop-first"),
    (r"failure_action", "", "pause"),
    (r"condition", "", "any"),
    (r"stop_signal", "", "SIGTERM"),
    (r"ports\.\d+\.mode", "", "ingress"),
    (r"protocol", "", "tcp"),
    (r"ports\.\d+", r"/•", "tcp"),
    (r"ports\.\d+", r"^•:.*:", "0.0.0.0"),
    (r"ports\.\d+", r"\d•|•\d", "1"),
    (r"ports\.\d+(\.target|\.published)?|expose\.\d+", "", "20{n:03}"),
    (r"image", r":•/", "5000"),
    (r"image", r"@•", "sha256:" + "0" * 64),
    (r"image", r"@sha256:•", "0" * 64),
    (r"constraints\.\d+", r"^•$", "node.platform.os == linux"),
    (r"constraints\.\d+", r"node\.role *== *•", "manager"),
    (r"constraints\.\d+", r"node\.role *!= *•", "worker"),
    (r"constraints\.\d+", r"platform\.os *== *•", "linux"),
    (r"constraints\.\d+", r"platform\.arch *== *•", "x86_64"),
    (r"constraints\.\d+", r"^[^=]*•[^=]*$", "{name} == true"),
    (r"constraints\.\d+|spread", r"^•", "node.labels.{name}"),
    (r"subnet", r"^•$", "10.200.{n}.0/24"),
    (r"subnet", r"^•/", "10.200.{n}.0"),
    (r"subnet", r"^•\.\d+/", "10.200.{n}"),
    (r"subnet", r"^•\.\d+\.\d+/", "10.2{n:02}"),
    (r"subnet", r"/•", "24"),
    (r"subnet", "", "{n}"),
    (r"^networks\.[^.]+\.driver", "", "overlay"),
    (r"^volumes\.[^.]+\.driver", "", "local"),
    (r"logging\.driver", "", "json-file"),
    (r"volumes\.\d+\.type", "", "bind"),
    (r"volumes\.\d+", r":.*:•$", "rw"),
    (r"extra_hosts\.\d+", r"^•$", "{name}:192.0.2.{n}"),
    (r"extra_hosts\.\d+", r"[:=]•$", "192.0.2.{n}"),
    (r"extra_hosts\.\D.*|dns(\.\d+)?", "", "192.0.2.{n}"),
    (r"restart", "", "always"),
    (r"^(secrets|configs)\..+\.name", r".•|•.", "v{n}"),  # such a name has at most 64 characters
    (r"image|name|constraints\.\d+", "", "{name}"),
    (r"volumes\.\d+(\.source|\.target)?|tmpfs(\.\d+)?|working_dir", r"(^|:)•", "/{name}"),
]

#: Where a made-up value would decide the result. The patterns are for the start of the path, and for the key's text.
_DECISIVE = [
    (r"services\.deploy\.(?!labels)|services\.(restart|x-sim|ports\.\d+\.mode)", ""),
    (r"services\.volumes\.\d+$", r"^[^:]*•"),
    (r"services\.volumes\.\d+\.(source|type)|volumes\.(name|external\.name|driver$|driver_opts\.(type|device))", ""),
    (r"services\.image", r"/.*•.*/|(^|/)[^/:@]*•[^/]*$"),  # after the registry, and before the tag or digest
]


def is_decisive(use: Use, value: str) -> bool:
    """Return whether this stand-in decides what runs, where it runs, or how it is restarted and updated."""
    if use.default == value:
        return False
    path = ".".join(map(str, (use.path[0], *use.path[2:])))  # without the name of the service or volume
    return any(re.match(keys, path) and re.search(context, use.context) for keys, context in _DECISIVE)


def stand_in_values(uses: Sequence[Use], env: Mapping[str, str]) -> dict[str, str]:
    """Return a value for each variable that some use needs and `env` lacks, in the order of the files."""
    unset = dict.fromkeys(use.name for use in uses if use.is_unset(env))
    return {name: _value(name, [use for use in uses if use.name == name], n) for n, name in enumerate(unset, 1)}


def _value(name: str, uses: Sequence[Use], n: int) -> str:
    # Keep a default that the file has elsewhere, because the stand-in replaces that default too.
    written = next((text for use in uses for text in (use.default, use.declared) if text), None)
    if written is not None:
        return written
    host_name = "-".join(re.findall("[a-z0-9]+", name.lower())) or "x"
    for keys, context, value in _RULES:
        for use in uses:
            if re.search(rf"(^|\.)({keys})$", ".".join(map(str, use.path))) and re.search(context, use.context):
                return value.format(name=host_name, n=n)
    return host_name
