{{/* The audience of a ServiceAccount's token for each kind of token server. Google's is empty without a cluster or a provider. */}}
{{- define "ringpull.audiences" -}}
{{- $google := (.Values.identity).google | default dict }}
{{- if and $google.cluster $google.provider }}
{{- fail "set only one of identity.google.cluster, for GKE, and identity.google.provider, for any other cluster" }}
{{- end }}
aws: sts.amazonaws.com
eks: pods.eks.amazonaws.com
google: {{ with $google.cluster }}{{ index (splitList "/" .) 1 }}.svc.id.goog{{ end }}{{ with $google.provider }}https://iam.googleapis.com/{{ . }}{{ end }}
azure: api://AzureADTokenExchange
{{- end }}

{{/* A list of the tokens of a Pod that kubelet passes to the CSI driver. */}}
{{- define "ringpull.tokenRequests" -}}
{{- $identity := .Values.identity | default dict }}
{{- $wanted := dict "aws" ($identity.aws).enabled "eks" ($identity.aws).enabled "google" (or ($identity.google).cluster ($identity.google).provider) "azure" ($identity.azure).tenant }}
{{- range $kind, $audience := include "ringpull.audiences" . | fromYaml }}
{{- if get $wanted $kind }}
- {audience: {{ quote $audience }}, expirationSeconds: 3600}
{{- end }}
{{- end }}
{{- end }}

{{/* A list of the CSI driver's options for the exchange of those tokens. */}}
{{- define "ringpull.identityArgs" -}}
{{- $identity := .Values.identity | default dict }}
{{- range $option, $value := dict "aws-region" ($identity.aws).region "gke-cluster" ($identity.google).cluster "google-provider" ($identity.google).provider "azure-tenant" ($identity.azure).tenant }}
{{- if $value }}
- {{ printf "--%s=%s" $option $value | quote }}
{{- end }}
{{- end }}
{{- range $kind, $url := $identity.tokenServers }}
- {{ printf "--token-server=%s=%s" $kind $url | quote }}
{{- end }}
{{- end }}

{{/* A map of the variables with which the daemon, and commands in its container, find their credentials. */}}
{{- define "ringpull.credentialVariables" -}}
{{- $identity := .Values.identity | default dict }}
{{- $servers := $identity.tokenServers | default dict }}
{{- if (.Values.prefetchPullSecret).existing }}
REGISTRY_AUTH_FILE: /etc/ringpull/pull-secret/.dockerconfigjson
{{- end }}
{{- with ($identity.prefetch).aws }}
AWS_REGION: {{ ($identity.aws).region | quote }}
{{- if eq . "pod" }}
AWS_CONTAINER_CREDENTIALS_FULL_URI: {{ $servers.eks | default "http://169.254.170.23/v1/credentials" | trimSuffix "/" | quote }}
AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: /etc/ringpull/identity/eks
{{- else }}
AWS_ROLE_ARN: {{ quote . }}
AWS_WEB_IDENTITY_TOKEN_FILE: /etc/ringpull/identity/aws
AWS_ENDPOINT_URL_STS: {{ quote $servers.aws }}
{{- end }}
{{- end }}
{{- if ($identity.prefetch).google }}
GOOGLE_APPLICATION_CREDENTIALS: /etc/ringpull/identity/google.json
{{- end }}
{{- with ($identity.prefetch).azure }}
AZURE_CLIENT_ID: {{ quote . }}
AZURE_TENANT_ID: {{ ($identity.azure).tenant | required "identity.prefetch.azure needs identity.azure.tenant" | quote }}
AZURE_FEDERATED_TOKEN_FILE: /etc/ringpull/identity/azure
AZURE_AUTHORITY_HOST: {{ quote $servers.azure }}
{{- end }}
{{- end }}

{{/* The file that tells Google's library how to exchange the daemon's token, or empty. It contains no secret. */}}
{{- define "ringpull.googleAccount" -}}
{{- with ((.Values.identity).prefetch).google }}
{{- $provider := ($.Values.identity.google).provider }}
{{- $cluster := or ($.Values.identity.google).cluster $provider | required "identity.prefetch.google needs identity.google.cluster or identity.google.provider" }}
{{- $servers := $.Values.identity.tokenServers | default dict }}
{{- $account := dict "type" "external_account" "subject_token_type" "urn:ietf:params:oauth:token-type:jwt" }}
{{- $_ := set $account "audience" (printf "identitynamespace:%s:https://container.googleapis.com/v1/%s" (include "ringpull.audiences" $ | fromYaml).google $cluster) }}
{{- if $provider }}
{{- $_ = set $account "audience" (printf "//iam.googleapis.com/%s" $provider) }}
{{- end }}
{{- $_ = set $account "token_url" ($servers.google | default "https://sts.googleapis.com/v1/token" | trimSuffix "/") }}
{{- $_ = set $account "credential_source" (dict "file" "/etc/ringpull/identity/google") }}
{{- if ne . "pod" }}
{{- $iam := get $servers "google-iam" | default "https://iamcredentials.googleapis.com" | trimSuffix "/" }}
{{- $_ = set $account "service_account_impersonation_url" (printf "%s/v1/projects/-/serviceAccounts/%s:generateAccessToken" $iam .) }}
{{- end }}
{{- toJson $account }}
{{- end }}
{{- end }}

{{/* A list of the sources of the volume with the daemon's own tokens. It is empty without identity.prefetch. */}}
{{- define "ringpull.identitySources" -}}
{{- $audiences := include "ringpull.audiences" . | fromYaml }}
{{- range $cloud, $who := (.Values.identity).prefetch }}
{{- if $who }}
{{- $kind := and (eq $cloud "aws") (eq $who "pod") | ternary "eks" $cloud }}
- serviceAccountToken: {path: {{ $kind }}, audience: {{ get $audiences $kind | quote }}, expirationSeconds: 3600}
{{- end }}
{{- end }}
{{- if include "ringpull.googleAccount" . }}
- downwardAPI: {items: [{path: google.json, fieldRef: {fieldPath: "metadata.annotations['ringpull/google-account']"}}]}
{{- end }}
{{- end }}
