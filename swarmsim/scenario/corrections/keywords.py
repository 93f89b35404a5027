"""Lists the words that the models declare, for the place in a scenario at which an unknown word stands."""

import re
from collections.abc import Iterator
from functools import cache, partial
from typing import Annotated, Any, Literal, get_args, get_origin

from pydantic import BaseModel, TypeAdapter
from pydantic.fields import FieldInfo

from ..compose.candidates import SEARCH_TERMS, Keyword, x_sim_keywords
from ..compose.reader import KeyPath
from ..language import selectors
from ..language.cluster_schema import ClusterConfig
from ..language.editor_schema import json_schema
from ..language.problems import models_in
from ..language.schema import SUBJECTS, BudgetConfig, CommandConfig
from ..language.vocabulary import VERBS
from ..sections.entries import entry_keys

SECTIONS: dict[str, type[BaseModel]] = {"cluster": ClusterConfig, "budget": BudgetConfig, "command": CommandConfig}


def verb_keywords(known: selectors.KnownNames) -> list[Keyword]:
    readers = {
        "nodes": selectors.parse_nodes,
        "tasks": selectors.parse_tasks,
        "service": lambda v, known: known.service(v),
    }
    keywords = []
    for verb, action in VERBS.items():
        kind, fields = action.selector_fields[verb], _field_keywords(action)
        settings = [f"{w.key}: {value}" for w in fields if w.key != verb for value in w.values]
        own = next(word for word in fields if word.key == verb)
        read = partial(readers[kind], known=known) if kind in readers else own.read if own.values else None
        summary, topic = str(action.__doc__).partition("\n")[0], f"{action.title} {action.topic()} {kind}"
        keywords.append(Keyword(verb, summary, read, own.values, tuple(settings), topic=topic))
    return keywords


def setting_keywords(verb: str) -> list[Keyword]:
    """Return the keys of an entry with this verb."""
    own = {word.key: word for word in _field_keywords(VERBS[verb])}
    shared = _schema()["properties"]["timeline"]["items"]["oneOf"][list(VERBS).index(verb)]["properties"]
    keys = [key for key in entry_keys(verb) if key != verb]
    return [own.get(key) or Keyword(key, shared.get(key, {}).get("description", "")) for key in keys]


def expectation_keywords(subject: str) -> list[Keyword]:
    """Return the keys of an expectation about the subject, and then those that only other subjects have."""
    keywords = {word.key: word for word in _field_keywords(SUBJECTS[subject])} if subject else {}
    for other, model in SUBJECTS.items():
        for word in _field_keywords(model):
            keywords.setdefault(
                word.key, word._replace(place=f"with `{other}`") if subject and word.key != other else word
            )
    return list(keywords.values())


def section_keywords(path: KeyPath) -> list[Keyword]:
    """Return the top-level keys and those of the sections, for an unknown key in the mapping at `path`."""
    here = [step for step in path if isinstance(step, str)]
    here = here[:2] if here[:2] == ["cluster", "nodes"] else here  # without the node's name
    top = [((), Keyword(key, value.get("description", ""))) for key, value in _schema()["properties"].items()]
    nested = [pair for key, model in SECTIONS.items() for pair in _nested_keywords(model, (key,))]
    keywords = {word.key: word for place, word in top + nested if list(place) == here}
    for place, word in sorted(top + nested, key=lambda pair: (pair[0][:1] != path[:1], len(pair[0]))):
        where = f"under `{'.'.join(place)}`" if place else "at the top level"
        keywords.setdefault(word.key, word._replace(place=where))
    return [
        *keywords.values(),
        *(word for word in x_sim_keywords("in a service's `x-sim`") if word.key not in keywords),
    ]


@cache
def declared_vocabulary() -> frozenset[str]:
    """Return every word in the names, values and descriptions of verbs and expectations."""
    models = [*VERBS.values(), *SUBJECTS.values()]
    texts = [f"{word.key} {word.values} {word.description}" for model in models for word in _field_keywords(model)]
    texts += [*SEARCH_TERMS.values(), *(str(action.__doc__) for action in VERBS.values())]
    return frozenset(re.findall(r"\w+", " ".join(texts).lower()))


def _nested_keywords(model: type[BaseModel], path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Keyword]]:
    for word, info in zip(_field_keywords(model), model.model_fields.values(), strict=True):
        yield path, word
        for inner in models_in(info.annotation)[-1:]:
            yield from _nested_keywords(inner, (*path, word.key))


@cache
def _schema() -> dict[str, Any]:
    return json_schema()


@cache
def _field_keywords(model: type[BaseModel]) -> list[Keyword]:
    keywords = []
    for name, info in model.model_fields.items():
        is_checked = info.annotation is not Any or any(hasattr(item, "func") for item in info.metadata)
        read = partial(_validate, info) if is_checked else None
        keywords.append(Keyword(info.alias or name, info.description or "", read, _fixed_values(info.annotation)))
    return keywords


def _validate(info: FieldInfo, value: Any) -> Any:
    annotation: Any = Annotated[info.annotation, *info.metadata, None]
    return TypeAdapter(annotation).validate_python(value)


def _fixed_values(annotation: Any) -> tuple[str, ...]:
    if get_origin(annotation) is Literal:
        return tuple(map(str, get_args(annotation)))
    if annotation is bool:
        return ("true",)
    return tuple(value for part in get_args(annotation) for value in _fixed_values(part))
