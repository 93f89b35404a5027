"""Tests of the project as a whole: its layers, its build, its examples, its cost and these helpers."""
