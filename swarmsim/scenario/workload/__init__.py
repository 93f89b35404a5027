"""Infers what a stack's services are from their specs, without running them. Read `facts.py` first.

facts.py          a service's data, ports and eligible nodes
roles.py          classifies each service: stateless, singleton, stateful, cluster member or job
mount_changes.py  finds the data that a service no longer sees after its mounts have changed
dependencies.py   guesses which services a service needs
"""
