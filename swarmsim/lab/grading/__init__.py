"""Grades a class: finds the submissions, runs each one alone, and points out cheats (docs/labs.md#grade-a-class).

This is no sandbox. It keeps accidents from affecting other students, and makes the cheap cheats visible.
Read `grader.py` first.

grader.py     grades all submissions in parallel, and yields their grades in order
entries.py    finds the submissions in the class's folder
process.py    runs one stage of one submission in a process and a folder of its own, within limits
syntax.py     finds uses of the checker's internals in the source, without running it
audit.py      notices the files, processes and sockets that a running submission uses
tampering.py  notices that a running submission has changed the checker
gradebook.py  formats the table with one row for each student
"""
