"""The failures that `swarmsim survive` tries, each written as a scenario. `advice.survive` runs and judges them.

Read `failure_cases.py` first. `broken_node.py` builds the case `fail-tasks`.
"""
