from django.db import models


class Note(models.Model):
    text = models.TextField()
    is_published = models.BooleanField(default=False)

    @property
    def page_key(self):
        return f"notes/{self.pk}.html"
