"""Calls boto3 for the tests of the class s3, whose endpoint is the argument.

Each line of input is a JSON request, and gets one line of JSON as its response.
An empty login makes the request anonymous.
"""

import functools
import json
import sys

import boto3
import botocore
from botocore.config import Config


@functools.cache
def connect(login, password):
    config = Config(
        signature_version="s3v4" if login else botocore.UNSIGNED,
        retries={"total_max_attempts": 1},
        read_timeout=90,
    )
    return boto3.client(
        "s3",
        endpoint_url=sys.argv[1],
        region_name="us-east-1",
        aws_access_key_id=login or "unused",
        aws_secret_access_key=password,
        config=config,
    )


def call(request):
    client = connect(request["Login"], request["Password"])
    try:
        result = getattr(client, request["Operation"])(**request["Arguments"])
        if "Body" in result:
            result["Body"] = result["Body"].read().decode()
        return result
    except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError) as error:
        return {"Failure": str(error)}


for line in sys.stdin:
    print(json.dumps(call(json.loads(line)), default=str), flush=True)
