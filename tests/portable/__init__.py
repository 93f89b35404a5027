"""What differs between systems: shells, encodings, pipes and arithmetic.

`make windows` and the workflow's jobs for Windows and macOS run this folder and tests/smoke/test_main_paths.py.
"""
