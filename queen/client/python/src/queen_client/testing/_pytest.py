"""The plugin that pytest loads if the package is installed."""

from collections.abc import Iterator

import pytest

from ._recorded import RecordedJobs


@pytest.fixture
def queen_jobs() -> Iterator[RecordedJobs]:
    """Keep the jobs of every Queen in memory. `.pushed` lists them, and `.run()` runs them."""
    with RecordedJobs() as jobs:
        yield jobs
