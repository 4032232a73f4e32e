"""Finds the task that a payload names. A payload is data: it can call only a task, and import only a task's module."""

import ast
import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from pkgutil import get_importer
from typing import Any

from ._api import Task

_DECORATORS = {f"{package}{module}.task" for package in ("django.tasks", "django_tasks") for module in ("", ".base")}

declared: dict[str, "Task[..., Any]"] = {}  # by their paths: the tasks that a Queen backend has validated


class UnknownTask(LookupError):
    """This process has no such task. One with newer code may."""


def find_task(path: str) -> "Task[..., Any]":
    if task := declared.get(path):
        return task
    module, _, name = path.rpartition(".")
    if module in sys.modules or _declares(module, name):
        # This waits for another thread's import. A task of another backend is not in `declared`.
        for value in list(vars(import_module(module)).values()):
            if issubclass(type(value), Task) and value.module_path == path:
                return declared.setdefault(path, value)
    raise UnknownTask(f"{path!r} is not a task; if it is one, import its module in the tasks.py of an installed app")


def _declares(module: str, name: str) -> bool:
    """Report whether a module's source has a function of that name with Django's decorator, without running it."""
    spec = _find_spec(module)
    source = spec.loader.get_source(module) if spec and spec.loader and hasattr(spec.loader, "get_source") else None
    tree, imported = ast.parse(source or ""), dict[str, str]()
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom):
            imported |= {alias.asname or alias.name: f"{node.module}.{alias.name}" for alias in node.names}
        elif isinstance(node, ast.Import):
            imported |= {alias.asname: alias.name for alias in node.names if alias.asname}
    for node in tree.body:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name == name:
            for decorator in node.decorator_list:
                text = ast.unparse(decorator.func if isinstance(decorator, ast.Call) else decorator)
                first, dot, rest = text.partition(".")
                if imported.get(first, first) + dot + rest in _DECORATORS:
                    return True
    return False


def _find_spec(module: str) -> ModuleSpec | None:
    """Unlike importlib's function, this imports no parent package."""
    if not all(part.isidentifier() for part in module.split(".")):
        return None
    parent, _, name = module.rpartition(".")
    if not parent:
        return next(filter(None, (finder.find_spec(name, None) for finder in sys.meta_path)), None)
    spec = _find_spec(parent)
    if not spec or not spec.submodule_search_locations:
        return None
    for directory in spec.submodule_search_locations:
        if (finder := get_importer(directory)) and (found := finder.find_spec(module)):
            return found
    return None
