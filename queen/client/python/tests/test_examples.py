"""The files that the manual offers to copy."""

import importlib
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import sentry_sdk
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from queen_client import Message, Queen, Snooze

EXAMPLES = Path(__file__).parents[4] / "docs/examples"


@pytest.fixture
def example(monkeypatch):
    monkeypatch.syspath_prepend(EXAMPLES / "python")
    return importlib.import_module


def plain(job):
    if job.payload == "snooze":
        raise Snooze(3600)
    if job.payload == "fail":
        raise KeyError("bug")


async def asynchronous(job):
    plain(job)


def push(queen, queue):
    queen.push_many(Message(queue, name, id=name) for name in ("succeed", "fail", "snooze"))


@pytest.mark.parametrize("handler", [plain, asynchronous])
def test_opentelemetry_continues_the_trace_of_each_push(broker, queue, example, monkeypatch, caplog, handler):
    hooks, exporter, provider = example("otel_hooks"), InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    monkeypatch.setattr(hooks, "tracer", provider.get_tracer("test"))
    queen = Queen(broker.url, push_hook=hooks.trace_push, job_hook=hooks.trace_job)
    with hooks.tracer.start_as_current_span("request") as request:
        push(queen, queue)
    inside = []
    queen.worker(queue, idle_timeout=0)(lambda job: inside.append(trace.get_current_span()) or handler(job))
    queen.run()

    spans = exporter.get_finished_spans()
    sends, jobs = ([span for span in spans if span.name == f"{verb} {queue}"] for verb in ("send", "process"))
    assert [span.parent for span in sends] == [request.get_span_context()] * 3
    assert {span.parent.span_id for span in jobs} == {span.context.span_id for span in sends}
    assert [span.context for span in jobs] == [span.get_span_context() for span in inside]
    assert {span.context.trace_id for span in spans} == {request.get_span_context().trace_id}
    assert [span.attributes["messaging.message.id"] for span in jobs if not span.status.is_ok] == ["fail"]
    assert queen.job(queue, "snooze").state == "retrying"
    assert "Failed to detach" not in caplog.text


@pytest.mark.parametrize("handler", [plain, asynchronous])
def test_sentry_reports_a_failed_job_in_the_trace_of_its_push(broker, queue, example, handler):
    hooks, events = example("sentry_hooks"), []

    class InMemory(sentry_sdk.Transport):
        def capture_envelope(self, envelope):
            events.extend(filter(None, [envelope.get_event()]))

    queen = Queen(broker.url, push_hook=hooks.pass_trace, job_hook=hooks.report_job)
    with sentry_sdk.isolation_scope() as scope:
        scope.set_client(sentry_sdk.Client(transport=InMemory(), default_integrations=False))
        with sentry_sdk.isolation_scope():
            sentry_sdk.new_trace()
            pushed_in = sentry_sdk.get_traceparent().partition("-")[0]
            push(queen, queue)
        queen.worker(queue, idle_timeout=0)(handler)
        queen.run()
    [event] = events
    assert (event["exception"]["values"][0]["type"], event["tags"]["queue"]) == ("KeyError", queue)
    assert (event["contexts"]["job"]["id"], event["contexts"]["trace"]["trace_id"]) == ("fail", pushed_in)


EARLY_CLIENT = "from queen_client import Queen\n\nearly = Queen()\n"
PUSHES = """
def push_in_each_way():
    import os, subprocess, sys
    from queen_client import Queen
    queue = os.environ["QUEUE"]
    early.push(queue, 1)
    Queen().push(queue, 2)
    subprocess.run(["queen", "push", queue, "3"], check=True)
    import psycopg
    with psycopg.connect(os.environ["DATABASE_URL"]) as connection:
        early.using(connection).push(queue, 4, id="last")
    assert early.job(queue, "last").offset == 3
"""


@pytest.fixture
def run_beside_a_real_broker(broker, queen, queue, tmp_path):
    """Return a function that runs a command in a copy of the examples, as a developer with a broker would."""
    shutil.copytree(EXAMPLES / "testing", tmp_path, dirs_exist_ok=True)
    environment = os.environ | {"QUEEN_URL": broker.url, "DATABASE_URL": broker.database, "QUEUE": queue}

    def run(*command):
        ran = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
        assert queen.push(queue, "real").offset == 0, "a job of the test has reached the real broker"
        assert ran.returncode == 0, ran.stdout + ran.stderr

    return run


@pytest.mark.slow
def test_the_django_runner_keeps_jobs_from_the_real_broker(run_beside_a_real_broker, tmp_path):
    (tmp_path / "django/customers/__init__.py").write_text(EARLY_CLIENT + PUSHES)
    (tmp_path / "django/customers/tests.py").write_text(
        "from django.test import TestCase\nfrom . import push_in_each_way\n"
        "class Tests(TestCase):\n    def test(self): push_in_each_way()"
    )
    (tmp_path / "django").rename(tmp_path / "project")
    run_beside_a_real_broker(sys.executable, "project/manage.py", "test", "customers")


@pytest.mark.slow
def test_the_pytest_fixture_keeps_jobs_from_the_real_broker(run_beside_a_real_broker, tmp_path):
    shutil.rmtree(tmp_path / "django")
    (tmp_path / "test_app.py").write_text(EARLY_CLIENT + PUSHES + "def test(queen): push_in_each_way()")
    run_beside_a_real_broker(sys.executable, "-m", "pytest", "-q", "test_app.py")


NODE_TEST = """
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { startQueen } from "./queen.mjs";

const push = () => execFileSync("queen", ["push", process.env.QUEUE, "1"]);
assert.throws(push);
const queen = await startQueen();
push();
await queen.stop();
"""


@pytest.mark.slow
def test_the_node_fixture_keeps_jobs_from_the_real_broker(run_beside_a_real_broker, tmp_path):
    (tmp_path / "app.mjs").write_text(NODE_TEST)
    run_beside_a_real_broker("node", "app.mjs")
