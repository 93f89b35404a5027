"""Plants small mistakes in the source, and reports those that no quick test finds (CONTRIBUTING.md).

`mistakes` lists and plants them, and `plugin` runs the tests. No file is changed: a mistake exists only in the memory
of a forked process, so a test that starts a new Python cannot find it.

Almost every test reaches the core, so choosing tests by line or function, as general tools do, would choose most of
them. One run with probes therefore notes the tests in which each mistake would change a value. Only those are tried.
So a dropped operand that matters only for its side effects can be listed although a test would find it.
"""
