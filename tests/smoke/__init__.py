"""The main path of every command, and the report for each rule and verdict. `make test` runs this folder.

These tests stand in for the folders that `make test` leaves to CI, so each case must be short.
"""
