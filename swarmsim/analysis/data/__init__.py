"""Follows the services' data through a run, for the check *harm* and for reports.

stored_specs.py   what each service was at any time, whether a file, Python or a script defined it
successions.py    pairs each container with the one whose data it is meant to go on with
lost_data.py      the containers that started without that data
"""
