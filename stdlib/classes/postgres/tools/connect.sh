export PGUSER="$username" PGPASSWORD="$password" PGCONNECT_TIMEOUT=5
database=postgresql://$address
