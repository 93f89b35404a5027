"""The Docker daemon's handling of requests that change something. Read `rules.py` first.

`rules.py` starts, joins and leaves a swarm. `api_writes.py` handles Engine API requests for swarm objects, and
`api_local.py` those for a host's own images and networks. The `api` step uses them, so that a request to
`swarmsim serve` can be saved in a scenario and replayed.
"""
