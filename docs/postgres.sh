#!/bin/sh
# PostgreSQL failover on an eligible set. docs/postgres.md explains the setup. Needs PGDATA, NODE and PEERS.
#
#   heartbeat lead run db --eligible --tries 1 --standby "postgres.sh standby" -- postgres.sh primary
set -eu
export PGHOST="${PGDATA%/*}" PGDATABASE=postgres
primary="host=$PEERS target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=5000 keepalives_idle=5"
broken=$PGDATA.broken # exists while PGDATA is being rewritten

sql() { psql -XAtq -c "$@"; }
usable() { [ -f "$PGDATA/PG_VERSION" ] && [ ! -e "$broken" ]; }
running() { kill -0 "${server-}" 2>/dev/null; }
stop() { while kill -INT "${server-}" 2>/dev/null; do sleep 0.1; done; server=; } # fast shutdown

# The server always starts read-only. Only the leader promotes it.
start() {
	touch "$PGDATA/standby.signal"
	rm -f "$PGDATA/postmaster.pid" "$PGHOST"/.s.PGSQL.*.lock # stale, because we hold the lock below
	postgres -k "$PGHOST" -c primary_conninfo="$1" -c wal_sender_timeout=5s -c wal_receiver_timeout=5s \
		-c wal_retrieve_retry_interval=1s &
	server=$!
}

eligible() { heartbeat lead eligible --token "$HEARTBEAT_LEAD_TERM" "$HEARTBEAT_LEAD_NAME" "$@"; }

commits_wait_for() {
	sql "alter system set synchronous_standby_names = '$1'" -c 'select pg_reload_conf()' >/dev/null
	until current=$(sql 'show synchronous_standby_names') || exit; [ "$current" = "$1" ]; do sleep 0.1; done
}

primary() {
	usable || { echo "$PGDATA is missing or incomplete" >&2; exit 1; }
	start ''
	until pg_isready -q; do running || exit 1; sleep 0.1; done
	eligible "$NODE" # before the first write that the others lack
	commits_wait_for ''
	pg_ctl promote -s -t 3600
	standby=
	while sleep 0.5; do
		streaming="from pg_stat_replication where state = 'streaming' and application_name"
		if [ -z "$standby" ]; then
			standby=$(sql "select substr(application_name, 4) $streaming like 'ha:%' order by flush_lsn desc limit 1")
			[ -n "$standby" ] || continue
			commits_wait_for "\"ha:$standby\""
			# The checkpointer puts that setting into effect. Every commit that did not wait is before this position.
			lsn=$(sql checkpoint -c 'select pg_current_wal_flush_lsn()') listed=
		fi
		synced=$(sql "select bool_or(sync_state = 'sync' and flush_lsn >= '$lsn') $streaming = 'ha:$standby'")
		if [ "$synced" = t ] && [ -z "$listed" ] && eligible "$NODE" "$standby"; then
			listed=yes
		elif [ -z "$synced" ] && eligible "$NODE"; then # it leaves the set before we stop waiting for it
			commits_wait_for ''
			standby=
		fi
	done
}

# follow runs the standby until it exits, or makes no progress although there is a primary.
follow() {
	start "$primary application_name=ha:$NODE"
	stuck=0 last=
	while sleep 1 && running; do
		streams=$(sql "select count(*) from pg_stat_replication where application_name = 'ha:$NODE'
			and state = 'streaming'" -d "$primary" 2>/dev/null) || continue
		limit=3
		replayed=$(sql 'select pg_last_wal_replay_lsn()' 2>/dev/null) || limit=60 # crash recovery
		if [ "$streams" != 0 ]; then rewound=; fi
		if [ "$streams" != 0 ] || [ "$replayed" != "$last" ]; then stuck=0; else stuck=$((stuck + 1)); fi
		last=$replayed
		[ $stuck -lt $limit ] || break
	done
	stop
}

# rejoin rewinds a diverged copy. If that fails or has not helped, it takes a new one.
rejoin() {
	usable || rewound=yes
	touch "$broken" && sync "$PGHOST"
	if [ -z "$rewound" ] && pg_rewind -D "$PGDATA" --source-server "$primary" --no-ensure-shutdown; then
		rewound=yes
	else
		rm -rf "$PGDATA.new"
		pg_basebackup -D "$PGDATA.new" -d "$primary" -c fast || return 0
		rm -rf "$PGDATA" && mv "$PGDATA.new" "$PGDATA" && sync "$PGHOST" || return 0
		rewound=
	fi
	rm "$broken" && sync "$PGHOST"
}

standby() {
	rewound=
	while :; do
		if usable; then follow; else sleep 1; fi
		# An eligible copy may be the only one with all writes. pg_rewind needs a checkpoint on the new timeline.
		if set=$(heartbeat lead eligible db) && ! echo "$set" | grep -qxF "$NODE" &&
			sql checkpoint -d "$primary" 2>/dev/null; then
			rejoin
		fi
	done
}

exec 9>"$PGDATA.lock" # the server's processes inherit it
flock 9
trap stop EXIT
trap 'exit 143' TERM
case ${1-} in
primary) primary ;;
standby) standby ;;
*) echo "usage: $0 primary|standby" >&2 && exit 2 ;;
esac
