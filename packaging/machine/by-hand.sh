#!/usr/bin/env bash
# Installs Ringpull manually, as the manual of 0.1.0 described, and configures containerd. /shared/built has that release's
# launcher and units. The jars, native libraries and Java runtime come from the current package.
set -euo pipefail
built=/shared/built
program=$built/usr/lib/ringpull
cp -r $program/runtime /opt/jdk

install -d /usr/lib/ringpull /usr/lib/ringpull/lib
install -m 0755 $built/ringpull /usr/lib/ringpull/
install -m 0644 $program/ringpull.jar /usr/lib/ringpull/
install -m 0644 $program/lib/*.jar /usr/lib/ringpull/lib/
cp $program/lib/picocli-*.jar /usr/lib/ringpull/lib/picocli-0.jar # simulates a jar left by an older version
cp -r $program/native /usr/lib/ringpull/
ln -sf /usr/lib/ringpull/ringpull /usr/bin/ringpull
install -m 0644 $built/systemd/ringpull.service /etc/systemd/system/
install -m 0644 -D $built/systemd/ringpull.sysusers.conf /usr/lib/sysusers.d/ringpull.conf
install -m 0644 -D $built/systemd/ringpull.tmpfiles.conf /usr/lib/tmpfiles.d/ringpull.conf
systemd-sysusers ringpull.conf
systemd-tmpfiles --create ringpull.conf
install -m 0640 -o root -g ringpull $built/systemd/ringpull.toml /etc/ringpull/
sed -i 's/^#port = 7745/port = 7745/' /etc/ringpull/ringpull.toml # the current jar's setup refuses the default port
systemctl daemon-reload
systemctl enable ringpull
bash /shared/configure.sh
ringpull setup containerd || [[ $? = 3 ]]
