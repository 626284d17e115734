"""Runs Django's test runner. The arguments are the database's settings as JSON, and SQL for the test."""

import json
import sys

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection
from django.test import TestCase


class DatabaseTest(TestCase):
    def test_database(self):
        from django.contrib.auth.models import Group

        self.assertEqual(connection.settings_dict["NAME"], "test_app")
        Group.objects.create(name="staff")
        self.assertEqual(Group.objects.count(), 1)

        with connection.cursor() as cursor:
            cursor.execute(sys.argv[2])


settings.configure(
    SECRET_KEY="test",
    DATABASES={"default": json.loads(sys.argv[1])},
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth"],
)
django.setup()
call_command("test", "__main__.DatabaseTest", interactive=False)
