import functools

import boto3
from django.conf import settings


@functools.cache
def open_bucket():
    s3 = boto3.resource("s3", endpoint_url=settings.AWS_ENDPOINT_URL)
    return s3.Bucket(settings.AWS_STORAGE_BUCKET_NAME)
