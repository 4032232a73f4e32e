"""A project's own tests. test_backend.py runs them with Django's runner and with pytest-django."""

import os

from django.core.management import CommandError, call_command
from django.db import transaction
from django.test import SimpleTestCase, TestCase
from queen_client.django._api import TaskResultDoesNotExist, task_backends

from . import tasks


class InATransaction(TestCase):
    def test_tasks_run_by_priority_with_those_that_they_enqueue(self):
        backend = task_backends["default"]
        failing, chain = tasks.fail.enqueue(), tasks.chain.using(priority=5).enqueue()
        self.assertEqual([result.task.name for result in backend.run_enqueued()], ["chain", "fail", "add"])
        failing.refresh()
        chain.refresh()
        self.assertIs(failing.errors[0].exception_class, KeyError)
        self.assertEqual(tasks.add.get_result(chain.return_value).return_value, 2)

    def test_captured_callbacks_commit_no_task(self):
        with transaction.atomic():
            with self.captureOnCommitCallbacks(execute=True):
                result = tasks.add.enqueue(1)
            self.assertEqual(task_backends["default"].results, [result])
            transaction.set_rollback(True)
        self.assertEqual(task_backends["default"].results, [])

    def test_tasks_end_with_their_transaction(self):
        kept = tasks.add.enqueue(1)
        with transaction.atomic():
            tasks.add.enqueue(2)
            transaction.set_rollback(True)
        self.assertEqual(task_backends["default"].results, [kept])


class WithoutADatabase(SimpleTestCase):
    def test_no_backend_reaches_the_broker(self):
        for alias in ("default", "schemaless"):
            self.addCleanup(task_backends[alias].clear)
            result = tasks.add.using(backend=alias, queue_name="of-a-test").enqueue(1)
            self.assertEqual(task_backends[alias].results, [result])
        self.addCleanup(task_backends["http"].clear)
        self.assertEqual([tasks.add.using(backend="http").enqueue(1)], task_backends["http"].results)
        self.assertRaises(TaskResultDoesNotExist, tasks.add.get_result, os.environ["REAL_ID"])
        self.assertRaises(CommandError, call_command, "queen_work")
