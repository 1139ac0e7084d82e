#!/usr/bin/env bash
# Runs a registry with a certificate from a new CA, and puts the image team/image:1 into it: tls-registry.sh FOLDER ADDRESS BYTES.
# The registry listens on port 5000, and stays in the background. FOLDER gets ca.crt, the registry's pid and the layer's digest.
set -euo pipefail
scripts=$(readlink -f "$(dirname "$0")")
mkdir -p "$1"
cd "$1"
new=(openssl req -x509 -days 2 -noenc -newkey ec -pkeyopt ec_paramgen_curve:P-256)
"${new[@]}" -subj /CN=site -keyout ca.key -out ca.crt 2> openssl.log
"${new[@]}" -subj /CN=registry -keyout registry.key -out registry.crt -CA ca.crt -CAkey ca.key \
  -addext "subjectAltName=IP:$2,DNS:registry.site" -addext basicConstraints=CA:FALSE 2> openssl.log
cat > registry.yml << END
version: 0.1
storage: {filesystem: {rootdirectory: "$PWD/images"}}
http: {addr: "$2:5000", tls: {certificate: "$PWD/registry.crt", key: "$PWD/registry.key"}}
END
docker-registry serve registry.yml > registry.log 2>&1 &
echo $! > pid
export CURL_CA_BUNDLE=$PWD/ca.crt REGISTRY=https://$2:5000
curl -sf --retry 50 --retry-delay 1 --retry-connrefused "$REGISTRY/v2/" > /dev/null
TMPDIR=$PWD bash "$scripts/image.sh" team/image "$3" > layer
