from django.http import HttpResponse, HttpResponseBadRequest
from django.shortcuts import get_object_or_404, redirect
from django.views.decorators.http import require_GET, require_POST

from notes.models import Note
from notes.storage import open_bucket
from notes.tasks import publish_note

INDEX = """<!doctype html>
<html lang="en">
<title>Notes</title>
<form method="post" action="/notes">
  <label>Note <input name="text" required></label> <button>Publish</button>
</form>
<p>{published} published, {waiting} waiting</p>
"""


@require_GET
def show_index(request):
    published = Note.objects.filter(is_published=True).count()
    waiting = Note.objects.filter(is_published=False).count()
    return HttpResponse(INDEX.format(published=published, waiting=waiting))


@require_POST
def create_note(request):
    text = request.POST.get("text")
    if not text:
        return HttpResponseBadRequest("A note needs a text.\n")

    note = Note.objects.create(text=text)
    publish_note.delay(note.pk)
    return redirect(show_note, note.pk)


@require_GET
def show_note(request, note_id):
    note = get_object_or_404(Note, pk=note_id)
    if not note.is_published:
        return HttpResponse("The note is waiting for a worker.\n", status=202, headers={"Refresh": "1"})

    page = open_bucket().Object(note.page_key).get()
    return HttpResponse(page["Body"].read())


@require_GET
def report_health(request):
    return HttpResponse("ok\n")
