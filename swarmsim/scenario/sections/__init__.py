"""Reads and checks the sections of a scenario, for `loader.py`.

Read `entries.py` first. It reads `timeline`, and leaves recorded actions to `live_entries.py`. `expectations.py` reads
`expect`, and `top_keys.py` the simple keys, such as `seed`. `hosts.py` resolves the names in `cluster`, and
`assumed_cluster.py` builds a cluster for a stack that has none. `cross_checks.py` and `run_size.py` check the whole.
"""
