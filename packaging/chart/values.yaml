# The image; docs/guide/kubernetes.md explains how to build it. An empty tag means the chart's appVersion, which is the same for all
# builds of a release. Set a tag for each build, or "helm upgrade" restarts no Pod.
image:
  repository: localhost/ringpull
  tag: ""
  # "sha256:" and 64 digits. It takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Before an update stops any Pod, pull the new image on all nodes, and wait for that for pullFirstSeconds at most.
  pullFirst: false
  pullFirstSeconds: 180
imagePullSecrets: []

# The Kubernetes distribution: kubeadm, aks, eks, k0s, k3s, rke2, talos, bottlerocket or gke. It determines containerd's
# hosts.toml directory. If empty, it is detected from the cluster's version (k0s, k3s, rke2, eks, gke), and defaults to kubeadm.
# On Bottlerocket and GKE the chart writes no hosts.toml, so set the mirror in the nodes' own configuration.
distribution: ""

containerd:
  # For an incident: containerd or CRI-O pulls from the registries, on every distribution, and the unpacker stops. Volumes, config.hub.port and
  # the verifier keep working; see docs/reference/helm-chart.md#switch-the-mirror-off.
  bypass: false
  # Whether the Pods add the mirror to containerd's hosts.toml. Set it to false if you provision that file yourself.
  manage: true
  # The directory in containerd's config_path. If empty, the distribution's default is used.
  hostsDir: ""
  # Also add the mirror to hosts.toml files that Ringpull did not write, if their rules still hold. They are restored when the Pod terminates.
  force: false
  # The folder with the configuration of soci or stargz, if a node uses one. The Pods then see whether it uses the mirror.
  snapshotterDir: ""
  # Also share the images that containerd already has, and keep no second copy of those that it pulls. This adds a container with
  # containerd's socket, so control of the Pod gives control of the node.
  shareImages: false
  # Unpack images on all cores, so that containers start sooner (docs/reference/unpacking.md). This adds a container with containerd's socket
  # and snapshots, so control of the Pod gives control of the node.
  unpack: false
  # The percentage of containerd's file system that the unpacker leaves free. If it is 0, images that are unpacked in advance leave 16 %,
  # and a Pod's pull is unpacked as long as it fits. Any other value applies to both.
  unpackMinFree: 0
  # containerd's socket and root directory, for shareImages and unpack. If empty, the distribution's defaults are used.
  socket: ""
  root: ""
  resources:
    requests: {cpu: 10m, memory: "0"}

# For nodes that run CRI-O; see docs/reference/helm-chart.md#cri-o.
crio:
  # The registries to mirror, such as [docker.io, quay.io], without ports. If there are any, the Pods configure CRI-O instead of
  # containerd. Of the values under containerd, only bypass applies then.
  registries: []

# containerd's image verifier, without which config.policy does not apply to the images of Pods. It needs containerd 2.1 or newer
# and bash on the nodes; see docs/reference/signatures.md#the-verifier. containerd runs it as root, so control of the Pod gives control of the node.
verifier:
  enabled: false
  # What happens to images that config.policy enforces while a node's daemon is down, as during each update. With allow, they are
  # pulled unchecked, and "ringpull status" reports that afterwards. With refuse, their pulls fail until the daemon is back.
  whenDown: allow
  # With refuse: the images that a node needs to start Ringpull, if config.policy covers them. An entry is REPOSITORY@sha256:...
  # for exactly that content, or REPOSITORY for all of it. image.repository is always exempt
  # while the daemon is down; image.pullFirst pulls it while the daemon runs.
  exempt: []
  # containerd's bin_dir for verifiers. The Pods also write to its parent, which should have no other use.
  directory: /opt/containerd/image-verifier/bin

# The CSI driver "ringpull", which mounts models and other files into Pods. This adds a privileged container.
csi:
  enabled: false
  # Models of the hub, artifacts and images are open to all namespaces. Any other source, and an S3 endpoint, must be listed
  # for the Pod's namespace or for "*". An entry is the exact text, or a prefix that ends in "*":
  #   team-a: ["s3://models/*", "https://minio.example:9000", "ring://team-a/*"]
  allow: {}
  # The space that the volumes of one namespace may take on a node. "*" applies to each namespace that has no entry:
  #   {"*": 200 GiB, team-a: 1 TiB}
  limits: {}
  # The ring:// names that Pods of a namespace may publish, list and remove. An entry is a name, or a prefix that ends in "*":
  #   training: ["acme/canary", "envs/*"]
  publish: {}
  # What one namespace may publish. "*" applies to each namespace that has no value of its own. size is for all kept versions of its
  # names, each counted once, and is half of a node's store by default. The other defaults are these:
  #   {"*": {names: 100, copies: 3, keep: 10}, training: {size: 2 TiB}}
  publishLimits: {}
  # Also mount statically provisioned PersistentVolumes, with the driver ringpull-pv; see docs/reference/volumes.md.
  persistentVolumes: false
  # Create no CSIDriver objects, because another release of this chart, for other nodes, has them.
  existingDriver: false
  # kubelet's --root-dir, also for the verifier. If empty, the distribution's default is used.
  kubeletDir: ""
  resources:
    requests: {cpu: 10m, memory: "0"}

# Private buckets without static keys; see docs/reference/volumes.md. Set your cloud's values, and volumes with the attribute
# "identity" use their Pod's ServiceAccount.
identity:
  aws:
    # For both IRSA and EKS Pod Identity.
    enabled: false
    # The cluster's region.
    region: ""
  google:
    # On GKE: projects/PROJECT_ID/locations/LOCATION/clusters/NAME
    cluster: ""
    # In any other cluster: projects/NUMBER/locations/global/workloadIdentityPools/POOL/providers/PROVIDER
    provider: ""
  azure:
    tenant: ""
  # URLs that replace the clouds' own token servers. The keys are aws, eks, google, google-iam and azure.
  tokenServers: {}
  # The identity that the daemon's ServiceAccount assumes, for config.prefetch and for commands in its Pod.
  prefetch:
    # A role's ARN, or "pod" for EKS Pod Identity.
    aws: ""
    # A Google service account's address, or "pod" if the bucket grants access to the ServiceAccount itself.
    google: ""
    # A client id.
    azure: ""

# Download from other nodes with RDMA. Also set config.peer.rdma and config.peer.data=plain; see docs/reference/rdma.md.
rdma:
  enabled: false
  # The resource of an RDMA device plugin, such as rdma/hca_shared_devices_a. The daemon then needs only the capability IPC_LOCK.
  # If empty, its container is privileged.
  resource: ""

# CA certificates in PEM, for registries, hubs and object stores. They are trusted in addition to the public CAs. To set it from a
# file: --set-file ca=ca.crt
ca: ""

# If empty, the Pods resolve names as their node does (Default), so pulls do not depend on the cluster's DNS. If the values contain
# a name with ".svc", they use the cluster's DNS (ClusterFirstWithHostNet).
dnsPolicy: ""

# The ring's secret. The chart generates it on installation and keeps it across upgrades. Tools that only render the chart, such
# as Argo CD, would generate a new one each time. For those, name your own Secret, with the output of "ringpull secret" in its
# key "secret".
secret:
  existing: ""

# A Secret with a token of the model hub in its key "token", for gated and private models in config.prefetch.models. Only prefetching
# uses it.
hubToken:
  existing: ""

# A pull secret (kubernetes.io/dockerconfigjson) for private images in config.prefetch, and for commands in the daemon's Pod.
# Other Pods still need their own. A change of its content restarts no Pod.
prefetchPullSecret:
  existing: ""

# The daemon's ServiceAccount, which the cloud must trust for identity.prefetch.
serviceAccount:
  # If empty, it is named after the release, and exists only if it has annotations, permissions or an identity.
  name: ""
  # Such as eks.amazonaws.com/role-arn.
  annotations: {}
  # Set it to false if the named account exists already.
  create: true

# A Service for HF_ENDPOINT, which leads to another node while a Pod's own daemon restarts. TOKENS AND GATED MODELS THEN CROSS THE
# NETWORK WITHOUT TLS. Needs Kubernetes 1.34 and config.hub.networks; see docs/reference/restarts.md.
hubService: false

# How long a daemon may take to stop, after any drain. Keep it 30 seconds above config.node.stop_grace, or above the 3 minutes for
# which it otherwise lets loads finish.
stopTimeoutSeconds: 210

# The Pod labels that contain the node's rack and zone. A node prefers to read from its own rack, then from its zone. Kubernetes
# 1.35 and later copy the node's topology.kubernetes.io/zone and region labels to each Pod. If the label is missing or its name
# is empty, the location is unknown. config.node.rack and config.node.zone take precedence.
topology:
  rack: ""
  zone: topology.kubernetes.io/zone

# Label each node with the images and models from config.prefetch that it has, so that Pods can prefer it. Requires Node Feature
# Discovery; see docs/reference/helm-chart.md.
nodeLabels: false

# The labels of a Node that select it in "ringpull pull --on" and in config.prefetch.group, such as [nvidia.com/gpu.product]. The Pods
# may then list and watch nodes.
labelsFromNode: []

# Report lasting problems as Events on the Node, without names or digests of content. The Pods may then create Events in the
# namespace default.
events: false

# Give other nodes the content that only a leaving node has; see docs/reference/autoscaling.md.
drain:
  # When the node is cordoned, or an autoscaler marks it for removal. The Pods may then list and watch nodes.
  onCordon: false
  # Whenever a Pod is stopped, including updates of the chart. kubectl drain and the autoscalers do not usually stop these Pods.
  enabled: false
  # How long either of these may delay the end of a Pod.
  timeoutSeconds: 300
  # With onCordon: add a small Pod to each node, which makes Karpenter wait for the handover. Also set tolerations.
  karpenter: false
  # A fixed Ringpull image for those Pods, which an update does not replace. If empty, new ones use image.
  holderImage: ""

# A Deployment that removes a taint from each new node when its Ringpull Pod is ready. Register new nodes with that taint, so that
# their first Pods use the mirror; see docs/reference/autoscaling.md. The Deployment may patch nodes.
startupTaint:
  enabled: false
  key: startup-taint.cluster-autoscaler.kubernetes.io/ringpull
  # When the taint is removed although no Pod is ready. 0 means never.
  timeoutSeconds: 300
  # Replaces timeoutSeconds if config.policy enforces signatures. After a timeout, the node could run unverified images.
  enforcingTimeoutSeconds: 0
  replicas: 2
  # In addition to the startup taint. Do not tolerate all taints, or the Pods return to a node that is being drained.
  tolerations:
    - {key: CriticalAddonsOnly, operator: Exists}
    - {key: node-role.kubernetes.io/control-plane, operator: Exists}
  nodeSelector: {}
  resources:
    requests: {cpu: 10m, memory: "0"}

# The directory for blobs on each node. It is kept when Pods terminate and when the release is uninstalled.
state: /var/lib/ringpull

# The tables of ringpull.toml; systemd/ringpull.toml describes every key. The chart sets [ring] seeds, [peer] address and
# [peer] secret_file unless you set them here. Only root can bind ports below 1024, so an unprivileged Pod cannot impersonate the
# mirror.
config:
  mirror:
    port: 330
    # Registries that are never mirrored:
    # exclude: ["*.corp.example"]
  peer:
    control_port: 7746
    data_port: 7747
  hub:
    # The Pod networks, such as 10.42.0.0/16, that may load models through their node. Pods set HF_ENDPOINT to status.hostIP and
    # this port; see docs/guide/kubernetes.md. The port serves only models.
    networks: []
    port: 331
    # Published names, such as acme/*, that every loader on these networks and on the hosts can load as models, with all their
    # versions. The hub is never asked about them. Volumes still need csi.allow.
    published: []
  prefetch:
    # Images and models that every node downloads in advance, such as registry.example/team/image:tag and hf://Qwen/Qwen3-8B.
    # The ring downloads each from its registry only once. A change of images, models or group restarts no Pod.
    images: []
    models: []
    # Names for some nodes only. The selector takes labelsFromNode, rack, zone and host names; see docs/reference/node-operations.md#select-nodes.
    #   - {selector: nvidia.com/gpu.present=true, models: [hf://Qwen/Qwen3-8B]}
    group: []
    # The lists include and exclude select the files of the models, with patterns such as "*.safetensors" and "original/".
  metrics:
    # "0.0.0.0" exposes the metrics to Prometheus on other nodes, and to anyone else who can reach the port. It is the default
    # with serviceMonitor.enabled.
    address: ""
    port: 7748

# These Pods preempt others if a request does not fit, so the defaults are just enough to start on a node whose cores are all busy.
# There, the CPU request determines the speed of downloads. Read docs/reference/sizing.md before you raise it or set a limit.
resources:
  requests:
    cpu: 40m
    # Without this key, Kubernetes would request as much as a limit.
    memory: "0"

# Tolerate all taints, so that GPU nodes also get the mirror.
tolerations:
  - operator: Exists
nodeSelector:
  kubernetes.io/os: linux
# The chart adds rules that exclude virtual nodes, such as Fargate's; see docs/reference/helm-chart.md.
affinity: {}
priorityClassName: system-node-critical
updateStrategy:
  type: RollingUpdate
  rollingUpdate:
    maxUnavailable: 10%

# Labels for all objects of the release, including the Pods.
commonLabels: {}
podAnnotations: {}
podLabels: {}
# With SELinux in enforcing mode, set seLinuxOptions: {type: spc_t}
podSecurityContext: {}
# For the daemon's container. Each key replaces the chart's, such as seccompProfile: {type: Localhost, localhostProfile: NAME}
securityContext: {}
# Containers that run before the daemon. They can mount the volumes below, and the volume "state".
initContainers: []
# For a proxy (HTTPS_PROXY, NO_PROXY), or for more memory (RINGPULL_JAVA_OPTS: -Xmx2g).
env: []
# For certificate and credential files that config refers to.
volumes: []
volumeMounts: []

# Restricts the peer ports to the networks below. Many network plugins do not apply policies to Pods on the host network. With
# those, use the nodes' firewall.
networkPolicy:
  enabled: false
  # The nodes' networks, such as 10.0.0.0/16.
  nodes: []

# For the Prometheus operator. Set labels to what the operator selects, such as release: kube-prometheus-stack.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
alerts:
  enabled: false
  labels: {}
# A ConfigMap with the dashboard. Grafana's sidecar finds it by this label.
dashboard:
  enabled: false
  labels:
    grafana_dashboard: "1"
