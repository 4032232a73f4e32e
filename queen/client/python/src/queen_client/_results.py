"""The results of jobs, and the broker's limits for them."""

import re
from itertools import accumulate
from typing import Any

from ._message import Encode, to_json

RESULT_BYTES_MAX, RESULT_DEPTH_MAX = 64 << 10, 500


def encode_result(value: Any, encode: Encode | None) -> bytes:
    """Return a result as JSON. Raises `ValueError` if a broker would refuse it, and the errors of `to_json`."""
    data = to_json(value, encode)
    if len(data) > RESULT_BYTES_MAX:
        raise ValueError(f"the result has {len(data)} bytes, but the limit is {RESULT_BYTES_MAX}")
    if data.count(b"[") + data.count(b"{") > RESULT_DEPTH_MAX:
        brackets = re.sub(rb'"(?:[^"\\]++|\\.)*+"|[^\[\]{}"]++', b"", data)
        if max(accumulate(1 if bracket in b"[{" else -1 for bracket in brackets), default=0) > RESULT_DEPTH_MAX:
            raise ValueError(f"the result has more than {RESULT_DEPTH_MAX} levels")
    return data
