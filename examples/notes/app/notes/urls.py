from django.urls import path

from notes import views

urlpatterns = [
    path("", views.show_index),
    path("notes", views.create_note),
    path("notes/<int:note_id>", views.show_note),
    path("healthz", views.report_health),
]
