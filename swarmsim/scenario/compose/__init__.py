"""Reads stack files as Docker does, and builds the specs that `docker stack deploy` would send.

    stack = load_stack(["shop.yml"], name="shop", env={"TAG": "1.27"})
    stack.services, stack.networks, stack.secrets, stack.configs    # specs, in the order of creation
    stack.warnings                                                  # Docker's warnings, and some of our own

This is the client's half of a deploy; the manager's half is `manager.validation`. It follows docker/cli 28.2.2
(cli/compose), and its errors, requests, merging and quirks were compared with the real client. Read `loader.py` first.

Unlike that client, client 29 also sorts ports with the same published port, takes `restart: always:3` as three
attempts, and does not look up the digest in `service update --image`.

    The steps of loading, in order                            Supporting modules
    reader.py         parses YAML with line numbers           source.py       an input file and its problems
    edits.py          applies --set options                   yaml_hints.py   hints for invalid YAML
    interpolation.py  substitutes ${VARIABLES}                units.py        durations, sizes, CPUs, commands
    schema.py         checks keys and types by version        short_forms.py  8080:80/udp, data:/var/lib:ro
    decode.py         normalizes alternative forms            env_file.py     env files and other named files
    merge.py          merges -c base.yml -c more.yml          scanner.py      YAML syntax (scalars.py: its types)
    convert.py        builds the specs                        export.py       from specs back to Compose keys

`origin.py` finds the file and line of a key, `stand_ins.py` chooses values for unset variables, and `findings.py` lists
the values of `accept` and `role` in `x-sim`.

A problem has Docker's message, then a semicolon and a suggested fix. All problems of a step are reported together.

Differences from Docker:

- Docker iterates over Go maps, so its order is random. We list services in file order, which the `deploy` step
  shuffles, and sort everything else that the client sends unsorted.
- We refuse some YAML that Docker takes: a tab in a `%` directive, a key that is no string in a mapping written
  directly after `<<`, and files beyond our limits of size, depth and aliases.
- Variables, including HOME for `~`, come from the scenario's `env:`, never from the shell. Unset ones get a warning.
- External networks, secrets and configs that a service uses are created first, without the stack's labels, and get a
  warning. The simulated cluster is new, so such a stack could not be deployed otherwise.
- The source of a bind mount stays relative instead of becoming absolute, so that a run is the same in every folder.
- A value that SwarmKit cannot represent (restart condition `bogus`, network driver `bridge`) is an error in the file,
  with the daemon's message. All other validation is left to the simulated manager.
- Images are not resolved here. The client asks a registry when it sends the spec (`steps.resolve`).
- Services that a scenario defines inline are created as by `docker service create`: under their own names, and without
  a stack's labels, `default` network and alias.
"""

from .loader import Stack, load_inline, load_stack
from .reader import parse_yaml, read_yaml

__all__ = ["Stack", "load_inline", "load_stack", "parse_yaml", "read_yaml"]
