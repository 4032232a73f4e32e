from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.db import connections
from django.utils.module_loading import autodiscover_modules

from ...._errors import QueenError
from ..._api import task_backends
from ..._backend import QueenBackend, _testing
from ..._work import Work


class Command(BaseCommand):
    help = "Run the tasks of a Queen backend, highest priority first, until SIGTERM or Ctrl-C."

    def add_arguments(self, parser: ArgumentParser) -> None:
        add = parser.add_argument
        add("--concurrency", type=int, default=4, metavar="N", help="how many tasks run at once (default: 4)")
        add(
            "--queue", action="append", default=[], metavar="NAME", help="a queue to work on; repeatable (default: all)"
        )
        add("--backend", default="default", metavar="ALIAS", help="the alias in TASKS (default: default)")
        text = "how long running tasks may go on after a signal, before they are returned (default: 30)"
        add("--shutdown-timeout", type=float, default=30, metavar="SECONDS", help=text)
        text = "how long the tasks of a dead worker wait; it does not limit a task (default: 30)"
        add("--lease", type=float, default=30, metavar="SECONDS", help=text)

    def handle(self, *args: Any, **options: Any) -> None:
        alias, queues = options["backend"], options["queue"]
        if _testing():
            raise CommandError("a test uses no broker; run its tasks with the backend's run_enqueued()")
        if alias not in task_backends.settings or not isinstance(backend := task_backends[alias], QueenBackend):
            raise CommandError(f'TASKS["{alias}"]["BACKEND"] is not "queen_client.django.QueenBackend"; see --backend')
        if backend.queues and (unknown := set(queues) - set(backend.queues)):
            raise CommandError(f'--queue {min(unknown)} is not in TASKS["{alias}"]["QUEUES"]: {sorted(backend.queues)}')
        autodiscover_modules("tasks")
        connections.close_all()  # only the tasks' threads need them
        try:
            work = Work(backend, queues, options["lease"], options["shutdown_timeout"])
            work.run(options["concurrency"], lambda: self._announce(work, options))
        except (QueenError, ValueError) as error:
            raise CommandError(str(error)) from error

    def _announce(self, work: Work, options: dict[str, Any]) -> None:
        names = ", ".join(work.queue_names) + ("" if options["queue"] else " and any others of the backend")
        if options["verbosity"]:
            self.stdout.write(f"Running up to {options['concurrency']} tasks at once from the queues {names}")
            self.stdout.flush()
        for name in work.unused:
            text = f"no known task uses the queue {name!r}; it gets tasks only through using(queue_name=...)"
            self.stderr.write(text, self.style.WARNING)
