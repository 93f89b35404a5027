from tests.tools.serve.conftest import isolated  # noqa: F401
