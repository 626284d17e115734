FROM docker.io/library/debian:12-slim

RUN apt-get update \
 && apt-get install --yes --no-install-recommends \
      gunicorn python3-boto3 python3-celery python3-dj-database-url python3-django python3-psycopg2 \
 && rm -rf /var/lib/apt/lists/*

WORKDIR /app
COPY notes notes

ENV DJANGO_SETTINGS_MODULE=notes.settings
USER 65534:65534
CMD ["gunicorn", "--bind=:8000", "--workers=2", "--preload", "notes.wsgi"]
