#!/bin/sh
# PostgreSQL failover on an eligible set. docs/features/postgres.md explains the setup. Needs PGDATA, NODE and PEERS.
#
#   heartbeat lead run db --eligible --tries 1 --standby "postgres.sh standby" -- postgres.sh primary
set -eu
export PGHOST="${PGDATA%/*}" PGDATABASE=postgres
primary="host=$PEERS target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=5000 keepalives_idle=5"

# Replication connections do not count toward max_connections, so an application cannot lock this script out.
sql() { psql -XAtq -v ON_ERROR_STOP=1 -d replication=database -c "$@"; }
ask_primary() { psql -XAtq -d "$primary replication=database" -c "$1" 2>/dev/null; }
retry() { until "$@"; do running || exit 1; sleep 0.5; done; }
fail() { echo "$*" >&2 && exit 1; }
usable() { [ -f "$PGDATA/PG_VERSION" ] && [ ! -e "$PGDATA.broken" ]; } # earlier versions marked a partial rewind so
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
	retry sql "alter system set synchronous_standby_names = '$1'" -c 'select pg_reload_conf()' >/dev/null
	until current=$(retry sql 'show synchronous_standby_names') || exit; [ "$current" = "$1" ]; do sleep 0.1; done
}

# The position that is stored with the eligible set is "SYSTEM TIMELINE LSN". Every member has that much on disk.
system() { LC_ALL=C pg_controldata | sed -n 's/^Database system identifier: *//p'; }
timeline() { ls "$PGDATA/pg_wal" | sed -n 's/^\([0-9A-F]\{8\}\)[0-9A-F]\{16\}$/\1/p' | tail -n 1; }

# mark writes a WAL record and prints its end. The flush position can be inside a record, which replay never reaches.
mark() { retry sql 'set synchronous_commit = local' -c "select pg_logical_emit_message(true, 'heartbeat', '')"; }

# verify starts the server, and exits unless this copy has reached the position $1 $2 $3.
verify() {
	advice="so it is not promoted. Start a host that has the data, or see 'When there is no leader' in docs/features/postgres.md"
	[ "$(system)" = "$1" ] || fail "$PGDATA is not a copy of database system $1, $advice"
	[ $((0x$(timeline))) -ge $((0x$2)) ] || fail "$PGDATA lacks timeline $2, $advice"
	start ''
	until pg_isready -q; do running || exit 1; sleep 0.1; done
	while :; do
		state=$(retry sql "select exists (select from pg_stat_activity where wait_event = 'RecoveryRetrieveRetryInterval'),
			pg_last_wal_replay_lsn() >= '$3'")
		case $state in
		*t) return ;;
		t*) fail "$PGDATA ends before WAL position $3 and may lack acknowledged writes, $advice" ;;
		esac
		sleep 0.1
	done
}

primary() {
	usable || fail "$PGDATA is missing or incomplete"
	position=$(eligible --show-position)
	position=${position:-$(system) $(timeline) 0/0} # an operator has chosen this copy
	verify $position
	eligible --position "$position" "$NODE" # before the first write that the others lack
	commits_wait_for ''
	pg_ctl promote -s -t 3600
	history="$(system) $(timeline)" standby= lsn=$(mark)
	streaming="from pg_stat_replication where state = 'streaming' and application_name"
	while :; do
		if [ -z "$standby" ]; then
			standby=$(retry sql "select substr(application_name, 4) $streaming like 'ha:%' order by flush_lsn desc limit 1")
			if [ -n "$standby" ]; then
				commits_wait_for "\"ha:$standby\""
				retry sql checkpoint # The checkpointer puts that setting into effect.
				lsn=$(mark)          # Every commit that did not wait is before this position.
			fi
		fi
		# The commit of the last mark takes less than 64 bytes. Any more is a new write.
		written=$(retry sql "select pg_current_wal_flush_lsn() - '${position##* }' > 64")
		if [ -z "$lsn" ] && [ "$written" = t ]; then lsn=$(mark); fi
		synced=t
		if [ -n "$standby" ]; then
			synced=$(retry sql "select bool_or(sync_state = 'sync' and flush_lsn >= '${lsn:-0/0}') $streaming = 'ha:$standby'")
		fi
		if [ "$synced" = t ] && [ -n "$lsn" ] && eligible --position "$history $lsn" "$NODE" ${standby:+"$standby"}; then
			position="$history $lsn" lsn=
		elif [ -z "$synced" ] && eligible --position "$position" "$NODE"; then # it leaves the set before we stop waiting
			commits_wait_for ''
			standby=
		fi
		sleep 0.5
	done
}

# follow runs the standby until it exits, or makes no progress although there is a primary.
follow() {
	start "$primary application_name=ha:$NODE"
	stuck=0 last=
	while sleep 1 && running; do
		streams=$(ask_primary "select count(*) from pg_stat_replication where application_name = 'ha:$NODE'
			and state = 'streaming'") || continue
		limit=8
		replayed=$(sql 'select pg_last_wal_replay_lsn()' 2>/dev/null) || limit=60 # crash recovery
		if [ "$streams" != 0 ]; then pause=0 replace_at=0; fi
		if [ "$streams" != 0 ] || [ "$replayed" != "$last" ]; then stuck=0; else stuck=$((stuck + 1)); fi
		last=$replayed
		[ $stuck -lt $limit ] || break
	done
	stop
}

# replace takes a new base backup. The old copy may have writes that no other host has, so it is never changed.
replace() {
	rm -rf "$PGDATA.new"
	pg_basebackup -D "$PGDATA.new" -d "$primary" -c fast || return 0
	if [ -e "$PGDATA" ]; then
		old=$PGDATA.old-$(date -u +%Y%m%dT%H%M%SZ)
		mv -T "$PGDATA" "$old"
		echo "moved the copy that could not follow the primary to $old; delete it once no write is missing" >&2
	fi
	adopt
	pause=$((2 * pause + 30)) # if new copies do not help, they must not fill the disk
	replace_at=$(($(date +%s) + pause))
}

adopt() { rm -f "$PGDATA.broken" && mv -T "$PGDATA.new" "$PGDATA" && sync "$PGHOST"; }

standby() {
	pause=0 replace_at=0
	while :; do
		if usable; then follow; else sleep 1; fi
		# An eligible copy may be the only one with all writes.
		if [ "$(date +%s)" -ge $replace_at ] && set=$(heartbeat lead eligible db) &&
			! echo "$set" | grep -qxF "$NODE" && ask_primary 'select' >/dev/null; then
			replace
		fi
	done
}

exec 9>"$PGDATA.lock" # the server's processes inherit it
flock 9
if [ ! -e "$PGDATA" ] && [ -e "$PGDATA.new/backup_manifest" ]; then adopt; fi # replace was interrupted
trap stop EXIT
trap 'exit 143' TERM
case ${1-} in
primary) primary ;;
standby) standby ;;
*) echo "usage: $0 primary|standby" >&2 && exit 2 ;;
esac
