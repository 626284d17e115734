from celery import Celery
from django.apps import apps
from django.utils.html import linebreaks

from notes.storage import open_bucket

app = Celery("notes")
app.config_from_object("django.conf:settings", namespace="CELERY")


@app.task
def publish_note(note_id):
    # Celery imports this module before Django has loaded the models.
    note = apps.get_model("notes", "Note").objects.get(pk=note_id)

    page = linebreaks(note.text, autoescape=True)
    open_bucket().put_object(Key=note.page_key, Body=page.encode())

    note.is_published = True
    note.save()
