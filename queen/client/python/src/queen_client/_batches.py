"""Decodes the response of a pop."""

import json
import re
from base64 import b64encode
from typing import Any


def decode_batch(body: bytes) -> tuple[dict[str, Any], int]:
    """Return a pop's response and its size."""
    try:
        batch = json.loads(body) if body else {"messages": []}
    except (ValueError, RecursionError):
        batch = json.loads(_without_undecodable_payloads(body))
    if batch["messages"] and not batch["leaseId"]:
        raise ValueError("no lease")
    return batch, len(body)


def _without_undecodable_payloads(body: bytes) -> bytes:
    """Turn the payloads that Python refuses, such as very deep ones or very long integers, into binary ones.

    Otherwise one such job would keep its whole batch from running.
    """
    parts, copied, depth, start = [], 0, 0, None
    for token in re.finditer(rb'"data":|"(?:[^"\\]++|\\.)*+"|[\[\]{},]', body):
        text = token[0]
        if depth == 3 and text == b'"data":':  # in the response, in its list, in a message
            start = token
        elif depth == 3 and start and text in (b",", b"}"):
            payload = body[start.end() : token.start()]
            try:
                json.loads(b"[[[[[[%s]]]]]]" % payload)
            except (ValueError, RecursionError):
                parts += [body[copied : start.start()], b'"dataBase64":"%s"' % b64encode(payload)]
                copied = token.start()
            start = None
        depth += (text in (b"[", b"{")) - (text in (b"]", b"}"))
    return b"".join([*parts, body[copied:]])
