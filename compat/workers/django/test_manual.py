"""The examples of docs/django.md, in a new project."""

import os
import re
import subprocess
import sys
from pathlib import Path

import django

PAGE = (Path(__file__).parents[3] / "docs/django.md").read_text()


def test_a_first_task_takes_few_words():
    assert len(PAGE.partition("## Options of a task")[0].split()) < 600


def test_the_examples_work(tmp_path):
    page = PAGE if django.VERSION >= (6,) else PAGE.replace("django.tasks", "django_tasks")
    settings, tasks, enqueue, tests = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    [command] = re.findall(r"^python (manage.py .*)", page, re.MULTILINE)
    options = {"cwd": tmp_path, "env": os.environ | {"DJANGO_SETTINGS_MODULE": "site1.settings"}, "text": True}

    def run(*arguments):
        return subprocess.run([sys.executable, *arguments], stdout=subprocess.PIPE, check=True, timeout=120, **options)

    run("-m", "django", "startproject", "site1", ".")
    run("manage.py", "startapp", "shop")
    project = tmp_path / "site1/settings.py"
    project.write_text(project.read_text() + f"INSTALLED_APPS += ['shop']\n{settings}")
    (tmp_path / "shop/tasks.py").write_text(tasks)
    (tmp_path / "shop/tests.py").write_text(tests)
    run("manage.py", "test", "shop")

    # The other tests' workers read the queues of a backend without a project.
    own = "TASKS['default']['OPTIONS'] = {'PROJECT': 'manual'}"
    project.write_text(project.read_text() + f"DATABASES = {django.conf.settings.DATABASES!r}\n{own}\n")
    with subprocess.Popen([sys.executable, *command.split()], **options) as worker:
        try:
            assert run("manage.py", "shell", "-c", enqueue).stdout.endswith("Hello, Ann\n")
        finally:
            worker.terminate()
    assert worker.returncode == 0
