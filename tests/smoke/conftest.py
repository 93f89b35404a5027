from tests.advice.survive.conftest import in_process, survive
from tests.tools.serve.conftest import isolated

__all__ = ["in_process", "isolated", "survive"]
