"""Infers what a stack's services are from their specs, without running them. Read `facts.py` first.

facts.py          a service's data, ports and eligible nodes
roles.py          classifies each service: stateless, singleton, stateful, cluster member or job
dependencies.py   guesses which services a service needs
"""
