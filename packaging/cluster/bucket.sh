# shellcheck shell=bash disable=SC2154 # work and minio are set by test-cluster
# MinIO at https://store.example. It trusts the cluster's tokens, and its role lets only two ServiceAccounts read.

audience=sts.amazonaws.com
# MinIO derives the role's name from the audience.
role=arn:minio:iam:::role/$(printf %s $audience | openssl sha1 -binary | basenc --base64url | tr -d =)

start_store() {
  kubectl create clusterrolebinding token-keys --clusterrole=system:service-account-issuer-discovery --group=system:unauthenticated > /dev/null
  local discovery=https://10.88.0.10:6443/.well-known/openid-configuration
  until_true "the API server does not publish its keys" lab node 0 curl -sf --cacert "$work/ca.crt" $discovery
  lab node 0 setsid --fork env -i "HOME=$work" MINIO_UPDATE=off MINIO_BROWSER=off MINIO_ROOT_{USER=admin,PASSWORD=password} \
    MINIO_IDENTITY_OPENID_{CONFIG_URL=$discovery,CLIENT_ID=$audience,ROLE_POLICY=readers} \
    "$minio" server --address 127.0.0.1:9000 /var/lib/minio > "$work/minio.log" 2>&1
}

# put PATH FILE: as MinIO's administrator.
put() {
  lab node 0 curl -sS --fail-with-body --aws-sigv4 aws:amz:us-east-1:s3 --user admin:password -X PUT --data-binary "@$2" \
    -H 'Content-Type: application/octet-stream' -H "x-amz-content-sha256: $(sha256sum < "$2" | cut -c 1-64)" "http://127.0.0.1:9000/$1"
}

fill_store() {
  cat > "$work/readers.json" << JSON
{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["s3:GetObject", "s3:ListBucket"], "Resource": ["arn:aws:s3:::*"],
  "Condition": {"StringEquals": {"jwt:sub": ["system:serviceaccount:default:reader", "system:serviceaccount:kube-system:ringpull"]}}}]}
JSON
  (until_true "MinIO does not start" put 'minio/admin/v3/add-canned-policy?name=readers' "$work/readers.json") || { cat "$work/minio.log"; exit 1; }
  head -c 16M /dev/urandom > "$work/tuned.safetensors"
  put models /dev/null
  put models/tuned/tuned.safetensors "$work/tuned.safetensors"
}

# tuned ACCOUNT NODES: creates that ServiceAccount, and Pods of the same name that mount the folder.
tuned() {
  kubectl create serviceaccount "$1" > /dev/null
  model "$1" "$2" "serviceAccountName: $1" "s|\"hf://[^\"]*\"|'s3://models/tuned/', endpoint: 'https://store.example', identity: '$role'|"
}

test_identity() {
  local node
  say "a private folder, by the Pods' identity"
  fill_store
  tuned reader '1 2'
  running reader
  tuned outsider 2 # its node has the files
  for node in 1 2; do reads reader-$node tuned.safetensors; done
  one_copy "a folder on two nodes" "$(sent_for ^/models/tuned/)" 16
  ringpull 3 pull s3://models/tuned/ > /dev/null || fail "a command in the daemon's Pod does not use identity.prefetch"
  until_true "no event names the role and the refused account" says "$role of the ServiceAccount default/outsider" events outsider-2
  [[ $(kubectl get pod outsider-2 -o 'jsonpath={.status.phase}') = Pending ]] || fail "a Pod with another account has started"
  # The header of each token begins like this.
  ! says eyJhbGci events outsider-2 && ! lab node 2 grep -rqF eyJhbGci /var/log/pods /var/lib/ringpull || fail "a token is in an event, a log or the store"
  kubectl delete pod reader-{1,2} outsider-2 --wait=false > /dev/null
}
