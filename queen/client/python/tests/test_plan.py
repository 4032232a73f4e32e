"""The choice of pops. With a broker, these states depend on the speed of the machine."""

import pytest

from queen_client._leases import Lease
from queen_client._plan import Plan
from queen_client._slots import Slots
from queen_client._sources import Options, Source


class Pool:
    """Queues of very short jobs, with their caps, after their first pop."""

    def __init__(self, limit, ranked=True, **caps):
        self.slots, self.running = Slots(limit), []
        self.plan = Plan(self.slots)
        for level, (name, cap) in enumerate(caps.items()):
            source = Source(Options(name, print, cap, None, None, 30, None, 30, None, None), level * ranked, limit)
            source.fresh, source.sizes.job_time = False, 0
            self.plan.add(source)

    def pop(self, now=0):
        return self.plan.next(now, len(self.running), 0)

    def serve(self, pop, name):
        """Respond with a full batch, and start as many jobs as can run."""
        entry = next(entry for entry in pop.entries if entry.source.queue == name)
        messages = [{"partitionId": "1", "offset": n} for n in range(entry.jobs)]
        batch = {"leaseId": "1", "unordered": True, "messages": messages}
        self.plan.ended(pop, entry, entry.jobs)
        entry.source.sizes.popped(batch)
        self.slots.add(entry.source, Lease(entry.source, batch, 0).lanes)
        self.running += iter(self.slots.take, None)

    def finish(self, jobs):
        for _ in range(jobs):
            lane = self.running.pop()
            lane.unstarted.clear()
            self.slots.release(lane)
            self.running += iter(self.slots.take, None)


def names(pop):
    return pop and [entry.source.queue for entry in pop.entries]


def test_a_prefetch_asks_the_earlier_queues_first():
    pool = Pool(2, urgent=None, bulk=None, last=None)
    pool.serve(pool.pop(), "bulk")
    assert names(pool.pop()) == ["urgent", "bulk"]


def test_a_backlog_keeps_the_handlers_from_later_queues_while_its_pop_is_in_flight():
    pool = Pool(2, urgent=None, bulk=None)
    pool.serve(pool.pop(), "urgent")
    assert names(pool.pop()) == ["urgent"]
    pool.finish(32)
    assert not pool.running and pool.pop() is None


def test_a_backlog_at_its_cap_leaves_the_other_handlers_to_later_queues():
    pool = Pool(4, capped=1, other=None)
    pool.serve(pool.pop(), "capped")
    pool.finish(1)
    prefetch, other = pool.pop(), pool.pop()
    assert (names(prefetch), names(other)) == (["capped"], ["other"])
    pool.serve(prefetch, "capped")
    pool.plan.ended(other, None, 0)
    assert names(pool.pop()) == ["other"] and pool.slots.free == 3  # the prefetched jobs claim no handler


def test_a_served_queue_goes_to_the_end_of_its_level():
    pool = Pool(8, ranked=False, a=2, b=2, c=2)
    pool.serve(pool.pop(), "a")
    assert names(pool.pop()) == ["b", "c", "a"]


def test_without_a_limit_the_idle_queues_wait_beside_a_backlog():
    pool = Pool(None, ranked=False, a=2, b=2, c=2)
    pool.serve(pool.pop(), "b")
    assert [(names(pop), pop.wait) for pop in (pool.pop(), pool.pop())] == [(["b"], 0), (["a", "c"], 1)]


def test_a_suspect_waits_for_the_pops_of_other_queues_and_then_has_the_only_pop():
    pool = Pool(None, ranked=False, a=1, b=1)
    a, b = pool.plan.sources
    b.running = 1
    first = pool.pop()
    b.running = 0
    second, isolation = pool.pop(), pool.plan.isolation
    suspect = {"messages": [{"partition": "p", "expiredLeases": 3}]}
    pool.plan.ended(first, first.entries[0], 1)
    assert isolation.popped(a, suspect, 0, sought=False, busy=True) == "postpone"
    assert pool.pop() is None
    pool.plan.ended(second, None, 0)
    isolation.popped(b, {"messages": []}, 0, sought=False, busy=False)
    assert (names(pop := pool.pop()), pop.partition, pool.pop()) == (["a"], "p", None)


def test_waiting_pops_end_together():
    pool = Pool(None, a=1, b=1, c=1, d=1)
    waits, sources = [], list(pool.plan.sources)
    for source in sources:
        source.running = 1
    for now, source in enumerate(sources):
        source.running = 0
        waits.append((pop := pool.pop(now / 10)) and pop.wait)
    assert waits == [1, pytest.approx(0.9), 0.05, None]
