"""Checks the advice of docs/http-api.md for job queues with Queen MQ's Python SDK.

Takes the HTTP address of a new broker.
"""

import ast
import asyncio
import re
import sys
from importlib.metadata import version
from pathlib import Path
from typing import Any

import httpx

from queen import Queen

TIMEOUT = 120
JOBS = 100
MANUAL = Path(__file__).parents[3] / "docs" / "http-api.md"


def same(got: object, want: object) -> None:
    if got != want:
        raise AssertionError(f"got {got!r}, want {want!r}")


async def create_job_queue(http: httpx.AsyncClient, queue: str, **options: object) -> Any:
    response = await http.post("configure", json={"queue": queue, "mode": "create", "preset": "jobs", "options": options})
    return response.raise_for_status().json()["options"]


async def create_keeps_the_options(queen: Queen, http: httpx.AsyncClient) -> None:
    options = await create_job_queue(http, "tuned", dedupWindowSeconds="2d", retentionGroups=["audit"], leaseTime=60)
    await queen.queue("tuned").config({"lease_time": 20}).create()
    same((await queen.admin.get_queue("tuned"))["options"], options | {"leaseTime": 20, "retryLimit": 3})


async def each_runs_the_jobs_after_a_failure(queen: Queen, http: httpx.AsyncClient) -> None:
    await create_job_queue(http, "batched", retryDelay="1h")
    await queen.queue("batched").push([{"data": n} for n in range(JOBS)])
    seen = []

    async def send(job: Any) -> None:
        seen.append(job["data"])
        raise ValueError("no such address")

    await queen.queue("batched").wait(False).idle_millis(2000).each().consume(send)
    same(seen, list(range(JOBS)))
    same(await queen.queue("batched").wait(False).pop(), [])


async def the_manuals_consumer_skips_nothing(queen: Queen, http: httpx.AsyncClient) -> None:
    await create_job_queue(http, "mail", retryDelay="1h")
    await queen.queue("mail").push([{"data": n} for n in range(JOBS)])
    seen: asyncio.Queue[int] = asyncio.Queue()

    async def send(job: Any) -> None:
        seen.put_nowait(job["data"])
        if job["data"] % 10 == 0:
            raise ValueError("no such address")

    (example,) = re.findall(r"```python\n(await queen\..*?)```", MANUAL.read_text(), re.DOTALL)
    code = compile(example, str(MANUAL), "eval", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
    consumer = asyncio.create_task(eval(code, {"queen": queen, "send": send}))
    try:
        same(sorted([await seen.get() for _ in range(JOBS)]), list(range(JOBS)))
    finally:
        consumer.cancel()


async def main(url: str) -> None:
    print("version", version("queen-mq"), flush=True)
    async with Queen(url=url) as queen, httpx.AsyncClient(base_url=url + "/api/v1/", timeout=TIMEOUT) as http:
        for step in (create_keeps_the_options, each_runs_the_jobs_after_a_failure, the_manuals_consumer_skips_nothing):
            await asyncio.wait_for(step(queen, http), TIMEOUT)
            print("PASS", step.__name__.replace("_", "-"), flush=True)


if __name__ == "__main__":
    asyncio.run(main("http://" + sys.argv[1]))
