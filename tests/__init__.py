"""The tests of swarmsim. The folders mirror its packages."""
