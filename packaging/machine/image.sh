#!/usr/bin/env bash
# Pushes an image with one random layer to the registry at 127.0.0.1:5000: image.sh NAME BYTES.
# REGISTRY names another registry's URL.
set -euo pipefail
registry=${REGISTRY:-http://127.0.0.1:5000}/v2/$1
cd "$(mktemp -d)"

# Prints the blob's digest.
push() {
  local digest at
  digest=sha256:$(sha256sum < "$1" | cut -d ' ' -f 1)
  at=$(curl -sSf -o /dev/null -D - -X POST "$registry/blobs/uploads/" | tr -d '\r' | sed -n 's/^Location: //Ip')
  curl -sSf -H 'Content-Type: application/octet-stream' -X PUT --data-binary "@$1" "$at&digest=$digest"
  echo "$digest"
}

head -c "$2" /dev/urandom > file
tar -cf layer file
layer=$(push layer)
printf '{"architecture":"amd64","os":"linux","config":{},"rootfs":{"type":"layers","diff_ids":["%s"]}}' "$layer" > config
config=$(push config)
printf '{"schemaVersion":2,"mediaType":"%s","config":{"mediaType":"%s","digest":"%s","size":%d},"layers":[{"mediaType":"%s","digest":"%s","size":%d}]}' \
  application/vnd.oci.image.manifest.v1+json \
  application/vnd.oci.image.config.v1+json "$config" "$(stat -c %s config)" \
  application/vnd.oci.image.layer.v1.tar "$layer" "$(stat -c %s layer)" > manifest
curl -sSf -H 'Content-Type: application/vnd.oci.image.manifest.v1+json' -X PUT --data-binary @manifest "$registry/manifests/1"
echo "$layer"
