"""A module whose import has an effect, and whose function is no task."""

import functools
import os
from pathlib import Path

Path(os.environ["EVIDENCE"]).touch()


@functools.cache
def main():
    pass
