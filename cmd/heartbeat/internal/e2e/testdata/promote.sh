#!/bin/sh
# Test fixture, not a recipe: it promotes whatever copy it finds, and writes block until a standby is rebuilt.
pg_ctl stop -D "$PGDATA" -m fast          # it ran outside the lead until now
# A standby that asks the dead primary for more notices only every 5 s that it is to be promoted.
pg_ctl start -D "$PGDATA" -w -o "-c wal_retrieve_retry_interval=100ms" || exit
[ ! -e "$PGDATA/standby.signal" ] || pg_ctl promote -D "$PGDATA" -w || exit
while pg_ctl status -D "$PGDATA" >/dev/null; do sleep 1; done
exit 1                                    # it has ended by itself: again
