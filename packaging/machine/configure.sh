#!/usr/bin/env bash
# Adds the local registry and small store limits to the configuration, and restarts the daemon.
set -euo pipefail
file=/etc/ringpull/ringpull.toml
sed -i 's/^#quota = .*/quota = "1 GiB"/; s/^#min_free = .*/min_free = "1 GiB"/' $file
cat >> $file << 'END'
[[registry]]
name = "127.0.0.1:5000"
endpoints = ["http://127.0.0.1:5000"]
END
systemctl restart ringpull
