#!/bin/sh
# Restores what rpm-preinstall.sh saved. It is safe to repeat: reinstalling finishes an interrupted upgrade.
set -e
saved=/var/lib/heartbeat.rename
[ -d $saved ] || exit 0
systemd-tmpfiles --create heartbeat.conf
for file in "$saved"/state/*; do
	if [ -e "$file" ] && [ ! -e "/var/lib/heartbeat/${file##*/}" ]; then
		mv "$file" /var/lib/heartbeat/
	fi
done
sync -f /var/lib/heartbeat
if [ -e $saved/enabled ]; then
	systemctl enable --quiet heartbeat.service
fi
if [ -e $saved/active ]; then
	systemctl start heartbeat.service || echo "The agent failed to start. See: journalctl -u heartbeat" >&2
fi
rm -rf $saved /etc/heartbeat/services/.rename
