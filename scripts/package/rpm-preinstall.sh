#!/bin/sh
# When this package replaces our earlier one, named heartbeat, rpm runs that package's removal scripts. They disable
# the unit and delete state. Save both here; rpm-posttrans.sh restores them. If saving fails, rpm changes nothing.
set -e
[ "$1" = 1 ] && [ -e /usr/share/heartbeat/agent.yaml ] || exit 0
saved=/var/lib/heartbeat.rename
mkdir -p -m 700 $saved
mkdir -p $saved/state /etc/heartbeat/services
touch /etc/heartbeat/services/.rename # the old scripts delete the user if the directories are empty
if [ "$(systemctl is-enabled heartbeat.service)" = enabled ]; then
	touch $saved/enabled
fi
trap '[ ! -e $saved/active ] || systemctl start heartbeat.service || true; rm -rf $saved /etc/heartbeat/services/.rename' EXIT
case $(systemctl is-active heartbeat.service 2>/dev/null) in active | activating | reloading)
	touch $saved/active
	systemctl stop heartbeat.service # the agent writes state as it stops
	;;
esac
for name in members.snapshot members.history board services.state; do
	for file in /var/lib/heartbeat/$name*; do
		[ ! -e "$file" ] || cp -a "$file" $saved/state/
	done
done
sync -f $saved
trap - EXIT
