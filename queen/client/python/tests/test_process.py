"""A worker beside libraries that change the process."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

PRELUDE = """
import asyncio, os, signal, sys
from queen_client import Queen
queen, queue = Queen(sys.argv[1]), sys.argv[2]
"""


@pytest.fixture
def run_program(broker, queen, queue):
    def run(source):
        """Run a program on a queue with one job, and return that job's result."""
        queen.push(queue, 1, id="a")
        command = [sys.executable, "-c", source, broker.url, queue]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == 0, done.stderr
        return queen.job(queue, "a").result

    return run


PATCH = "from gevent import monkey; monkey.patch_all()\n"


@pytest.mark.parametrize("start", [PATCH + PRELUDE, PRELUDE + PATCH], ids=["patched first", "imported first"])
@pytest.mark.parametrize("kind", ["def", "async def"])
def test_gevent_runs_jobs_and_stops_at_sigterm(run_program, start, kind):
    source = f"""
@queen.worker(queue)
{kind} handle(job):
    os.kill(os.getpid(), signal.SIGTERM)
    return asyncio._get_running_loop() is not None  # Django refuses queries beside one
queen.run()
"""
    assert run_program(start + source) is (kind == "async def")


@pytest.mark.parametrize("name", ["SIGUSR1", "SIGINT"])
def test_a_signal_that_c_code_handles_is_left_to_it(run_program, name):
    source = f"""
import faulthandler, tempfile
dump = tempfile.TemporaryFile()
faulthandler.register(signal.{name}, dump)

@queen.worker(queue, idle_timeout=0)
def handle(job):
    signal.raise_signal(signal.{name})
    faulthandler.register(signal.SIGUSR2, dump)
    return dump.tell() > 0
queen.run()
signal.raise_signal(signal.SIGUSR2)  # the end of the run has left that handler too
"""
    assert run_program(PRELUDE + source) is True


def test_handlers_can_use_tortoise_orm(run_program):
    source = """
from tortoise import Tortoise, fields, models

class Note(models.Model):
    id = fields.IntField(primary_key=True)

@queen.worker(queue, idle_timeout=0)
async def handle(job):
    return (await Note.create(id=7)).id

async def main():
    await Tortoise.init(db_url="sqlite://:memory:", modules={"models": ["__main__"]})
    await Tortoise.generate_schemas()
    await queen.run_async()
    await Tortoise.close_connections()
asyncio.run(main())
"""
    assert run_program(PRELUDE + source) == 7
