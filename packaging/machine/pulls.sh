#!/usr/bin/env bash
# Pulls an image repeatedly until /tmp/enough exists; exits with 1 if one pull fails.
set -euo pipefail
rm -f /tmp/enough
pulls=0
while [[ ! -e /tmp/enough ]]; do
  ctr images rm --sync "$1"
  ctr images pull --hosts-dir /etc/containerd/certs.d --snapshotter native "$1"
  ((++pulls))
done
echo "$pulls pulls, and none failed"
