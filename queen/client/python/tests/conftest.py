"""One broker for all tests. Its schema has a name that needs quotes."""

import asyncio
import contextlib
import json
import socket
import subprocess
import threading
import time
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.error import HTTPError
from urllib.request import urlopen

import django
import pytest
from django.conf import settings
from drivers import DRIVERS
from psycopg.conninfo import conninfo_to_dict

from queen_client import Queen

SCHEMA = "Queen-1"


class Broker:
    def __init__(self, ready):
        fields = dict(field.split("=", 1) for field in ready.split()[1:])
        self.url, self.database = "http://" + fields["http"], fields["application"]

    def send(self, path, body=None):
        try:
            with urlopen(self.url + path, body) as response:
                return response.status, response.read()
        except HTTPError as error:
            return error.code, error.read()

    def api(self, path, body=None):
        return json.loads(self.send("/api/v1/" + path, None if body is None else json.dumps(body).encode())[1] or "{}")

    def take(self, queue, count):
        """Wait for that many messages, and return them with any others that are there."""
        messages = []
        while len(messages) < count:
            batch = self.api(f"pop/queue/{queue}?wait=true&timeout=120000&autoAck=true&batch=10000", {})
            assert batch.get("messages"), f"only {len(messages)} of {count} messages have arrived"
            messages += batch["messages"]
        return messages

    def await_job(self, queue, id, state):
        deadline = time.monotonic() + 120
        while state not in ((job := self.api(f"jobs/{queue}/{id}")).get("state"), job.get("outcome")):
            assert time.monotonic() < deadline, job
            time.sleep(0.02)
        return job


@pytest.fixture(scope="session")
def broker():
    command = ["queen", "serve", "--ephemeral", "--log-level=warn", "--database-schema=" + SCHEMA]
    command += ["--kafka-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield Broker(process.stdout.readline())
        finally:
            process.terminate()


@pytest.fixture
def queen(broker):
    with Queen(broker.url, schema=SCHEMA) as client:
        yield client


@pytest.fixture
def queue(queen):
    name = f"jobs-{uuid.uuid4()}"
    queen.declare(name, {"retryLimit": 0})
    return name


@pytest.fixture
def proxy(broker):
    """Start a proxy, and return its URL. fault(request, forward) returns a status and a body, or None to hang up."""
    with contextlib.ExitStack() as stack:

        def start(fault):
            class Handler(BaseHTTPRequestHandler):
                protocol_version = "HTTP/1.1"

                def do_POST(self):
                    self.body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
                    response = fault(self, lambda: broker.send(self.path, self.body))
                    if response is None:
                        self.close_connection = True
                        return
                    status, body, *location = response
                    self.send_response_only(status)
                    self.send_header("Content-Length", str(len(body)))
                    for url in location:
                        self.send_header("Location", url)
                    with contextlib.suppress(ConnectionError):  # the client may have timed out
                        self.end_headers()
                        self.wfile.write(body)

                do_GET = do_POST

            server = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            stack.callback(server.shutdown)
            return f"http://127.0.0.1:{server.server_port}"

        yield start


@pytest.fixture
def refusing():
    """The URL of a port that refuses connections, and that nothing else can take."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{reserved.getsockname()[1]}"


@pytest.fixture(scope="session")
def django_settings(broker):
    options = conninfo_to_dict(broker.database)
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
    settings.configure(DATABASES={"default": database | {"CONN_MAX_AGE": None}})
    django.setup()


QUICK_DRIVERS = ("with_psycopg", "with_django", "with_pg8000", "with_async_sqlalchemy_session")


@pytest.fixture(
    params=[pytest.param(name, marks=() if name in QUICK_DRIVERS else pytest.mark.slow) for name in DRIVERS]
)
def transact(request, broker, django_settings):
    """Call a method in a transaction. target(connection) returns its object and its first arguments."""
    transaction = DRIVERS[request.param]

    def run(target, method, *args, then=lambda: None, **fields):
        async def run_async():
            async with transaction(broker.database) as connection:
                receiver, extra = target(connection)
                result = await getattr(receiver, method + "_async")(*extra, *args, **fields)
                await asyncio.to_thread(then)
                return result

        if "async" in request.param:
            return asyncio.run(run_async())
        with transaction(broker.database) as connection:
            receiver, extra = target(connection)
            result = getattr(receiver, method)(*extra, *args, **fields)
            then()
            return result

    return run
