"""The switches of `queen_client.testing`. They hold for each client in the process, whenever it was created."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Protocol
from urllib.parse import SplitResult
from weakref import WeakSet

from ._items import Item

if TYPE_CHECKING:
    from ._producer import Backend, Producer


class Recorder(Protocol):
    """Takes the place of the brokers and of Queen's schema."""

    def backend(self, client: "Producer") -> "Backend": ...
    def transaction(self, client: "Producer", connection: Any) -> "Transaction": ...
    async def transaction_async(self, client: "Producer", connection: Any) -> "Transaction": ...


class Transaction(Protocol):
    """Writes that count until the application rolls them back."""

    def store(self, items: Sequence[Item]) -> None: ...
    def cancel_timer(self, queue: str, name: str) -> bool: ...


clients: WeakSet["Producer"] = WeakSet()
recorder: Recorder | None = None
broker: SplitResult | None = None  # gets all requests, without a login
