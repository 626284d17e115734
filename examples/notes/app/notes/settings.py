import os

import dj_database_url

# The site has no sessions or accounts, so it needs no middleware and no SECRET_KEY.
INSTALLED_APPS = ["notes"]
ROOT_URLCONF = "notes.urls"
ALLOWED_HOSTS = ["*"]

DATABASES = {"default": dj_database_url.config()}
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"

# Celery reads CELERY_BROKER_URL from the environment, and boto3 its access key.
CELERY_BROKER_TRANSPORT_OPTIONS = {"confirm_publish": True}
CELERY_TASK_ACKS_LATE = True
CELERY_WORKER_CONCURRENCY = 2

AWS_ENDPOINT_URL = os.environ.get("AWS_ENDPOINT_URL")
AWS_STORAGE_BUCKET_NAME = os.environ.get("AWS_STORAGE_BUCKET_NAME")

LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"console": {"class": "logging.StreamHandler"}},
    "root": {"handlers": ["console"]},
}
