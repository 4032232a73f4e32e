from django.apps import AppConfig


class QueenConfig(AppConfig):
    name = "queen_client.django"
    label = "queen_client"  # the default would be "django"
    verbose_name = "Queen"
