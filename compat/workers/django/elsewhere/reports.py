"""Tasks that no app imports."""

try:
    from django.tasks import task
except ImportError:
    from django_tasks import task


@task(priority=3)
def report():
    return "reported"
