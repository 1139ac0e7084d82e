# shellcheck shell=bash disable=SC2154 # packaging/test-chart sources this file
# Which file has the prefetch lists, and the login for them.

# in_file NAME TEXT: whether that file of the rendered ConfigMaps contains the text.
in_file() { [[ $(sed -n "/^  $1: |/,/^---/p" "$work/rendered") = *"$2"* ]]; }

for empty in '' config.prefetch=null config.prefetch.images=null,config.prefetch.models=null,config.prefetch.group=null; do
  has "$empty"
  in_file lists.toml '[prefetch]' || fail "the lists' file has no table with '$empty'"
done
has 'config.prefetch.models={s3://models/small/}'
in_file lists.toml s3://models/small/ && ! in_file ringpull.toml s3://models/small/ || fail "a change of the lists restarts the Pods"
has prefetchPullSecret.existing=login,hubToken.existing=hub 'docker_config = "/etc/ringpull/pull-secret/.dockerconfigjson"' token_file \
  'mountPath: /etc/ringpull/pull-secret,' 'secretName: login, defaultMode: 0400, optional: true'
has prefetchPullSecret.existing=login '{name: REGISTRY_AUTH_FILE, value: "/etc/ringpull/pull-secret/.dockerconfigjson"}'
has 'prefetchPullSecret.existing=login,env[0].name=REGISTRY_AUTH_FILE,env[0].value=/own' 'value: /own' '!{name: REGISTRY_AUTH_FILE'
has prefetchPullSecret=null '!docker_config' '!pull-secret'
