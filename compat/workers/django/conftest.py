"""A project on a real broker. The tests run without Django's test environment, in which no task reaches a broker."""

import contextlib
import os
import subprocess
import sys
import uuid
from pathlib import Path

import django
import pytest

HERE = Path(__file__).parent
collect_ignore = ["shop"]


def pytest_configure(config):
    command = [
        "queen",
        "serve",
        "--ephemeral",
        "--log-level=warn",
        "--kafka-addr=127.0.0.1:0",
        "--http-addr=127.0.0.1:0",
    ]
    broker = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    config.add_cleanup(broker.wait)
    config.add_cleanup(broker.terminate)
    fields = dict(field.split("=", 1) for field in broker.stdout.readline().split()[1:])
    os.environ.update(
        QUEEN_URL="http://" + fields["http"], DATABASE_URL=fields["application"], DJANGO_SETTINGS_MODULE="settings"
    )
    sys.path.insert(0, str(HERE))
    django.setup()


@contextlib.contextmanager
def _worker(*arguments, output=None, **variables):
    command = [sys.executable, "-m", "django", "queen_work", *arguments]
    with subprocess.Popen(command, cwd=HERE, env=os.environ | variables, stdout=output, stderr=output) as process:
        try:
            yield process
        finally:
            process.terminate()
    assert process.returncode in (0, -9)


@pytest.fixture
def start():
    """Returns a context manager for a process of queen_work."""
    return _worker


@pytest.fixture(scope="session")
def evidence(tmp_path_factory):
    return tmp_path_factory.mktemp("worker") / "evidence"


@pytest.fixture(scope="session")
def worker(evidence):
    """A worker for the queue "default"."""
    with _worker("--queue=default", EVIDENCE=str(evidence)) as process:
        yield process


@pytest.fixture
def name():
    """The name of a queue that the shared worker does not read. It is too long to be used as it is."""
    return f"é.{uuid.uuid4()}"
