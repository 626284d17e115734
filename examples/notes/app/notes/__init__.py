"""Stores notes in a database, and publishes them as pages in a bucket."""
