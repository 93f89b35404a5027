"""The `clock` fault: a host's wall clock is wrong."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Annotated, ClassVar

from pydantic import BeforeValidator, ConfigDict, Field, WithJsonSchema, model_validator

from swarmsim.api.values import Micros, format_duration, parse_duration
from swarmsim.trace.disturbs import Disturbs, Effect
from .base import Fault, Injection, RawSelector, Times

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

Duration = Annotated[int, BeforeValidator(parse_duration), WithJsonSchema({"type": "string", "examples": ["2h", "1s"]})]


class Clock(Fault):
    """Set the clocks of these nodes `ahead` or `behind`; with `per`, they drift by that much in each period.

    Timers are not affected, but certificates are: the leader dates them by its own clock, and each end of a connection
    validates them by its own. After `for`, the clock is correct again.
    """

    model_config = ConfigDict(populate_by_name=True)

    verb: ClassVar[str] = "clock"
    title: ClassVar[str] = "Set clocks wrong"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    effect: ClassVar[Effect] = Effect.SKEWS_CLOCK
    example: ClassVar[str] = "clock: w1, ahead: 6m, per: 1d"
    recovery_text: ClassVar[tuple[str, str]] = ("has the correct time again", "have the correct time again")
    selector_fields: ClassVar[dict[str, str]] = {"clock": "nodes"}
    needs_swarm: ClassVar[bool] = True

    clock: RawSelector = Field(description="The nodes whose clocks are wrong.")
    ahead: Duration | None = Field(None, description="How much the clock gains. Give either this or `behind`.")
    behind: Duration | None = Field(None, description="How much the clock loses.")
    per: Duration | None = Field(None, description="The period of the drift. Without it, the clock jumps.")
    for_: Times | None = Field(None, alias="for", description="How long the fault lasts.")

    @model_validator(mode="after")
    def _check_offset(self) -> Clock:
        if (self.ahead is None) == (self.behind is None):
            raise ValueError("a clock must be either ahead or behind; write ahead: 2h or behind: 2h")
        if self.per == 0:
            raise ValueError(
                "`per` is the period in which the clock gains or loses that much; write a duration such as 1d"
            )
        return self

    @property
    def offset(self) -> Micros:
        return self.ahead if self.ahead is not None else -(self.behind or 0)

    def detail(self) -> str:
        per = f" per {format_duration(self.per)}" if self.per else ""
        return f"{format_duration(abs(self.offset))} {'ahead' if self.offset >= 0 else 'behind'}{per}"

    def why_no_effect(self, cluster: Cluster, injection: Injection) -> str:
        return "" if self.offset else "it did not change the time"

    def begin(self, cluster: Cluster, injection: Injection) -> Callable[[Micros], Micros]:
        offset, per, since = self.offset, self.per, cluster.env.now

        def error(now: Micros) -> Micros:
            return offset * (now - since) // per if per else offset

        for name in injection.nodes:
            cluster.hosts[name].clock_errors.append(error)
        return error

    def undo(self, cluster: Cluster, injection: Injection, state: Callable[[Micros], Micros], cause: int) -> None:
        for name in injection.nodes:
            cluster.hosts[name].clock_errors.remove(state)
