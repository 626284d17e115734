exec pg_dump -w --no-owner --no-privileges --no-tablespaces -d "$database"
