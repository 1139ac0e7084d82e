# shellcheck shell=bash disable=SC2154 # packaging/test-chart sources this file
# The clouds' identities, for volumes and for prefetching.

gke=projects/shop/locations/europe-west4/clusters/gpus role=arn:aws:iam::123456789012:role/reader client=00000000-1111-2222-3333-444444444444
variable() { echo "{name: $1, value: \"$2\"}"; }

has csi.enabled=true '!tokenRequests' '!identity' '!--aws' '!AWS_'
has csi.enabled=true,csi.persistentVolumes=true,identity.aws.enabled=true,identity.aws.region=eu-west-1 \
  --aws-region=eu-west-1 '!AWS_' '!serviceAccountName'
[[ $(sed -n 's/.*{audience: "\([a-z]*\).*/\1/p' "$work/rendered" | xargs) = 'sts pods sts pods' ]] || fail "the drivers do not request Amazon's two tokens"
has csi.enabled=true,identity.google.cluster=$gke --gke-cluster=$gke '{audience: "shop.svc.id.goog",' '!sts.amazonaws' 'dnsPolicy: Default'
provider=projects/123/locations/global/workloadIdentityPools/clusters/providers/gpus
has csi.enabled=true,identity.google.provider=$provider,identity.prefetch.google=pod --google-provider=$provider '!--gke-cluster' '!identitynamespace' \
  "- {audience: \"https://iam.googleapis.com/$provider\"," "{path: google, audience: \"https://iam.googleapis.com/$provider\"," \
  "\"audience\":\"//iam.googleapis.com/$provider\""
has csi.enabled=true,identity.azure.tenant=corp --azure-tenant=corp '{audience: "api://AzureADTokenExchange",'

has identity.prefetch.aws=$role 'kind: ServiceAccount' 'serviceAccountName: ringpull' '!rbac' 'mountPath: /etc/ringpull/identity,' \
  "$(variable AWS_ROLE_ARN $role)" "$(variable AWS_WEB_IDENTITY_TOKEN_FILE /etc/ringpull/identity/aws)" \
  '{path: aws, audience: "sts.amazonaws.com",' '!AWS_REGION' '!AWS_ENDPOINT' '!AWS_CONTAINER'
has identity.prefetch.aws=pod,identity.aws.region=eu-west-1 "$(variable AWS_REGION eu-west-1)" '!AWS_ROLE_ARN' \
  "$(variable AWS_CONTAINER_CREDENTIALS_FULL_URI http://169.254.170.23/v1/credentials)" \
  "$(variable AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE /etc/ringpull/identity/eks)" '{path: eks, audience: "pods.eks.amazonaws.com",'
has identity.prefetch.google=pod,identity.google.cluster=$gke "$(variable GOOGLE_APPLICATION_CREDENTIALS /etc/ringpull/identity/google.json)" \
  "identitynamespace:shop.svc.id.goog:https://container.googleapis.com/v1/$gke" '"token_url":"https://sts.googleapis.com/v1/token"' \
  '{path: google, audience: "shop.svc.id.goog",' '{path: google.json,' '!impersonation'
has identity.prefetch.azure=$client,identity.azure.tenant=corp "$(variable AZURE_CLIENT_ID $client)" "$(variable AZURE_TENANT_ID corp)" \
  "$(variable AZURE_FEDERATED_TOKEN_FILE /etc/ringpull/identity/azure)" '{path: azure, audience: "api://AzureADTokenExchange",' '!AUTHORITY'

has "$(printf 'identity.%s,' prefetch.{aws=$role,google=reader@shop.example,azure=$client} google.cluster=$gke azure.tenant=corp \
  tokenServers.{aws=https://minio.store.svc,google=https://g.example,google-iam=https://iam.example/,azure=https://a.example})csi.enabled=true" \
  --token-server=aws=https://minio.store.svc --token-server=google-iam=https://iam.example/ 'dnsPolicy: ClusterFirstWithHostNet' \
  "$(variable AWS_ENDPOINT_URL_STS https://minio.store.svc)" "$(variable AZURE_AUTHORITY_HOST https://a.example)" \
  '"token_url":"https://g.example"' https://iam.example/v1/projects/-/serviceAccounts/reader@shop.example:generateAccessToken
has 'identity.prefetch.aws=pod,identity.tokenServers.eks=http://[::1]/keys' 'value: "http://[::1]/keys"'

buckets='{gs://models/a/,az://models@team.blob.core.windows.net/a/,azure://models@team.blob.core.windows.net/a/,abfss://models@team.dfs.core.windows.net/a/,abfs://models@team.dfs.core.windows.net/b/}'
has "csi.enabled=true,csi.allow.team=$buckets,config.prefetch.models=$buckets,config.prefetch.group[0].selector=a,config.prefetch.group[0].models=$buckets" \
  --allow=team=abfss://models@team.dfs.core.windows.net/a/ 'models = ["gs://models/a/",'
[[ $("$helm" template ringpull packaging/chart --set 'csi.enabled=true,csi.allow.team={az://models/*}' 2>&1) = *'names no storage account'* ]] ||
  fail "csi.allow accepts a container of any account"

for wrong in prefetch.{google=pod,azure=$client,aws=reader} google.{cluster,provider}=gpus "google.cluster=$gke,identity.google.provider=$provider" \
  tokenServers.{gcp=https://a.example,aws=a.example,google=http://a.example}; do
  ! "$helm" template ringpull packaging/chart --set "identity.$wrong" > "$work/rendered" 2>&1 || fail "identity.$wrong is accepted"
done
