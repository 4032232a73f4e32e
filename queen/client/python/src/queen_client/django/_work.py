"""A worker for all queues of a backend. A new priority makes a new queue, so it keeps looking for them."""

import logging
import os
import re
import socket
import threading
from collections.abc import Collection
from dataclasses import replace
from functools import partial

from .._errors import QueenError
from .._queen import Queen
from .._run import Run
from .._sources import Options
from ._backend import QueenBackend
from ._broker import Reader
from ._execute import handle
from ._lookup import declared
from ._names import segment

log = logging.getLogger("queen")

DISCOVERY_INTERVAL = 1.0


class Work:
    def __init__(self, backend: QueenBackend, selected: Collection[str], lease: float, shutdown_timeout: float):
        """Prepare to work on the selected queues of Django, or without any on all."""
        self._backend, self._names, self._selected = backend, backend._names, selected
        self._client = client = Queen(**backend._client_options)
        self._reader = Reader(client)
        worker = re.sub(r"\s", "", f"{socket.gethostname()}:{os.getpid()}")
        handler = partial(handle, sender=type(backend), alias=backend.alias, worker=worker)
        # The order is stated, so that it also holds in a queue that has been deleted and then created by a push.
        client.worker(self._names.prefix, order="none", lease=lease, shutdown_timeout=shutdown_timeout)(handler)
        self._topics: dict[str, str] = {}  # the ids of the declared queues, by name

    def run(self, concurrency: int) -> None:
        backend, ended = self._backend, threading.Event()
        places = {(name, 0) for name in self._selected or backend.queues or ["default"]}
        places |= {(task.queue_name, task.priority) for task in declared.values() if task.backend == backend.alias}
        expected = {self._names.queue(*place) for place in places if not self._selected or place[0] in self._selected}
        for queue in sorted(expected - self._reader.queues(self._names.prefix).keys()):
            self._client.declare(queue)
        with self._client, self._client._blocking_run(self._discover(), concurrency, True) as run:
            threading.Thread(target=self._watch, args=[run, ended], name="queen-discovery", daemon=True).start()
            try:
                run.work()
            finally:
                ended.set()

    def _discover(self) -> list[tuple[Options, int]]:
        """Declare the backend's new queues, which a push may have created. Return them with their levels."""
        segments, found, topics = {segment(name) for name in self._selected}, [], {}
        for queue, topic in self._reader.queues(self._names.prefix).items():
            place = self._names.parse_queue(queue)
            if place and self._topics.get(queue) != topic and (not segments or place[0] in segments):
                self._client.declare(queue)
                topics[queue] = topic
                if queue not in self._topics:
                    found.append((replace(self._client._workers[0], queue=queue), -place[1]))
        self._topics |= topics
        return found

    def _watch(self, run: Run, ended: threading.Event) -> None:
        while not ended.wait(DISCOVERY_INTERVAL):
            try:
                run.add(self._discover())
            except Exception as error:  # noqa: BLE001
                if not isinstance(error, QueenError) or not self._reader.brokers.retriable(error):
                    run.fail(error)  # otherwise the tasks of a new queue would wait unnoticed
                    return
                log.warning("cannot look for new queues; retrying: %s", error)
