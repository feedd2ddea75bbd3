image:
  # Required. A released chart sets it. For the chart in a clone, build an image with `npm run image`.
  repository: ""
  # Defaults to the chart's version. For a numeric tag, use quotes or --set-string.
  tag: ""
  # sha256:..., used instead of the tag.
  digest: ""
  pullPolicy: IfNotPresent
# For example: [{name: registry-login}]
imagePullSecrets: []

# The only namespaces that Holdfast serves, and has permissions in. They must exist. If empty, it serves the whole cluster.
# See docs/installing.md#only-some-namespaces.
namespaces: []

# Saves memory: the controller also serves the webhooks, and the trial Temporal keeps a smaller heap. values-single-node.yaml
# sets this and smaller requests. See docs/installing.md#a-single-node.
singleNode: false

# The replicas share the work.
replicas: 2
# The shortest duration of the leader's Lease. The chart has no FlowSchema for it, because Kubernetes' own controllers
# depend on the priority level leader-election. See docs/production.md#a-busy-api-server.
leaseSeconds: 10
logLevel: info
# full or small. With small, /metrics has totals in place of series for each object. The chart's alerts work with both.
metricsMode: full
# More flags of `holdfast controller`, for example [--write-qps=100].
extraArgs: []
extraEnv: []

temporal:
  postgres:
    # For production: the chart runs two Temporal servers on this database. The Secret has the keys host, dbname, user
    # and password, and may have port, sslmode and ca.crt.
    secretName: ""
    # For each server. If empty, requests of 250m CPU and 512Mi.
    resources: {}
  # Mirrors of these images on Docker Hub: nginx, and for PostgreSQL temporalio/server, admin-tools and ui.
  images: { proxy: "", server: "", tools: "", ui: "" }
  # host:port of a Temporal that you run, or of Temporal Cloud. Without this or a database, the chart runs the trial Temporal.
  address: ""
  # One Temporal namespace for each cluster. With an address given, it must exist.
  namespace: default
  # Secrets are in the release's namespace. The controller follows rotated certificates, and reads the API key when it starts.
  apiKey:
    secretName: ""
    key: api-key
  tls:
    # An API key, or any setting below, also turns TLS on.
    enabled: false
    # The name in the server's certificate, if it differs from the address.
    serverName: ""
    # The CA of the server's certificate, if it is not a public one.
    ca:
      secretName: ""
      key: ca.crt
    # A Secret with tls.crt and tls.key, for mutual TLS.
    clientCertificate:
      secretName: ""

# Temporal's development server: one pod with SQLite on a volume. Not for production.
trialTemporal:
  image:
    repository: docker.io/temporalio/temporal
    # The server never migrates its SQLite file, so another tag must have the same tables.
    tag: 1.10.2
    digest: ""
    pullPolicy: IfNotPresent
  storage:
    # The oldest finished workflows give way when it runs short. An upgrade can enlarge it. See docs/reference/temporal.md.
    size: 5Gi
    # Defaults to the cluster's default StorageClass. Cannot be changed by an upgrade.
    className: ""
  resources:
    requests: { cpu: 100m, memory: 256Mi }

crds:
  # The CRDs are upgraded with the chart and kept by `helm uninstall`. Turn this off if something else manages them.
  install: true
# What the authors of HookTemplates and HookRuns may do. See docs/security.md.
hooks:
  # Add `job` to let them run any pod that the namespace admits. Only then may the controller create Jobs and read logs.
  providers: [web, prometheus, kubernetes, rcon]
  # The ServiceAccounts that those Jobs may use, as name or namespace/name. The name "*" means any.
  jobServiceAccounts: [default]
  # `temporal` covers the host of Temporal's address. The two wildcards also cover the addresses of its pods.
  # Add Temporal's UI, for example temporal-web.temporal:8080. Your list replaces this one, so repeat these three.
  denyEndpoints: [temporal, "*:7233", "*:7243"]
  # BCS evaluates conditions as the BCS operators do. See docs/guides/migrating-from-bcs.md.
  dialect: Holdfast
# Kinds besides Pod that hooks may read and annotate, for example [deployments.v1.apps=Deployment].
hookKinds: []
# Lets the controller read Secrets wherever it serves, because a HookTemplate, Notifier, Release or spec.players may name one. VMs need it too.
hookSecrets: true
execHooks:
  # Lets hooks run commands in pods. The controller gets pods/exec wherever it serves.
  enabled: false
agonesSdk:
  # Lets fleets set `agonesSdk: true`. The controller may then create ServiceAccounts and RoleBindings. If unset, it is off,
  # and the chart fails if a fleet uses it. Argo CD and `helm template` cannot check that, so there it is on.
  enabled: null
# An image with a statically linked /bin/busybox, for hot patches. If empty, busybox from Docker Hub.
busyboxImage: ""
# Rejects the deletion of workloads unless their label io.tencent.bcs.dev/deletion-allow permits it.
deleteProtection: false
# Adds Holdfast's kinds and commands to the ClusterRoles view, edit and admin, and the unbound roles. See docs/security.md.
userRoles: true
# Binds holdfast-lease-reader to system:authenticated. Set it to false if your cluster forbids that.
leaseReaderBinding: true

# apps/v1 Deployments. See docs/guides/deployments.md.
deployments:
  # none, opt-in (next to the native controller) or replace (instead of it).
  # In replace mode, the controller runs as a StatefulSet.
  mode: none
  # In replace mode, the Deployments here and in the release's namespace are also rolled out while Temporal is unavailable.
  # Add the namespaces of Temporal, its database and cluster DNS.
  bootstrapNamespaces: [kube-system]
  # In opt-in mode, the user names under which the native Deployment controller writes.
  nativeControllerUsers:
    - system:serviceaccount:kube-system:deployment-controller
    - system:kube-controller-manager

# How long players, claims, hooks and VMs may delay the drain of a node. After that, players are cut off and VMs are shut
# down. 0 means no limit. See docs/guides/drains.md.
maxDrainSeconds: 0

# kube-proxy's minSyncPeriod. A server behind a Service restarts a second more than this after it has left the Service.
# 0 means 10 on GKE, and 1 elsewhere. Set 1 on GKE with Dataplane V2.
kubeProxySyncSeconds: 0

# Validating webhooks, served by two pods of their own. See docs/guides/drains.md.
admission:
  # Evictions and deletions of servers wait either way. If true, each of them starts the pod's hook, also without a cordon,
  # and so can anyone who reaches the server. HookTemplates and canary annotations are then checked too.
  enabled: false
  # The port at which the API server calls the pods, from 1024 to 65534. The Service keeps 443. 0 means 10250, which private
  # GKE admits, or 9443 with hostNetwork and on EKS.
  port: 0
  # Runs the pods on their nodes' network, for a control plane that cannot reach pods, such as EKS with an overlay. Metrics
  # and probes then use the next port. The namespace needs the Pod Security level `privileged`. NetworkPolicies do not apply
  # to these pods, so admit only the control plane and Prometheus in the nodes' firewall. A game's NetworkPolicy must admit
  # the nodes' addresses. Each replica needs its own node: with one node under Argo CD or `helm template`, or if `affinity`
  # leaves only one, set `replicas: 1`. It cannot be combined with `singleNode`.
  hostNetwork: false
  # A label selector. If empty, all namespaces except kube-system.
  namespaceSelector: {}
  podRemoval:
    # If false, nothing waits for a pod's claim or pre-delete hook, not even a drain.
    enabled: true
    # How long a hook's result counts, from 10 to 3600. A later request runs the hook again.
    resultSeconds: 60
    # Keeps the PodDisruptionBudget holdfast-in-use on the servers with claims or players, so that preemption takes other
    # pods first. Servers on AKS are left out, because AKS refuses to upgrade beside it.
    disruptionBudget: true
    # More users who never wait, for example [system:serviceaccount:games:matchmaker].
    exemptUsers: []
    # Users whose deletions never wait, but whose evictions and drains do.
    deletionExemptUsers: []
  # With admission.enabled, HookTemplates are checked when they are applied.
  hookTemplates:
    enabled: true
  tls:
    # A TLS Secret for holdfast-admission.<namespace>.svc. If empty, the chart generates one and keeps it on upgrades.
    secretName: ""
    # With secretName, set one of these: the CA in PEM, or the cert-manager Certificate that writes the Secret.
    caBundle: ""
    certManagerCertificate: ""
  # If empty, requests of 100m CPU (250m if enabled) and 128Mi, and a limit of 512Mi.
  resources: {}

# The dashboard for a team, behind your login proxy. It has no permissions of its own. See docs/guides/dashboard.md.
dashboard:
  enabled: false
  # Required. The address that browsers use, for example https://holdfast.example.com.
  publicUrl: ""
  # The address of the Temporal UI, for links to workflow histories.
  temporalUiUrl: ""
  # If empty, requests of 100m CPU and 256Mi, and a limit of 1Gi.
  resources: {}

# The endpoint at which matchmakers get servers of a fleet, over gRPC or REST. See docs/reference/allocator.md.
allocator:
  # The namespaces whose fleets it serves. They must exist, and be among `namespaces` if that is set.
  # If empty, there is no allocator.
  namespaces: []
  replicas: 2
  # Also serves Agones' GameServerAllocation and GameServer through the Kubernetes API. Not where Agones is installed.
  kubernetesApi: false
  # The key in a request's metadata that holds its ID, for clients that cannot send the header Idempotency-Key.
  idKey: ""
  # The name of the Agones list that shows the claims of a server.
  listName: matches
  service:
    # LoadBalancer or NodePort for a matchmaker outside the cluster. Add the address that it calls to tls.extraHosts.
    type: ClusterIP
    annotations: {}
  tls:
    # If false, clientAuth.enabled must be false too.
    enabled: true
    # More DNS names and IP addresses for the certificate that Holdfast issues.
    extraHosts: []
    # A Secret with tls.crt and tls.key, used instead of that certificate.
    secretName: ""
  clientAuth:
    # If false, anyone who reaches the Service can take every free server and release any claim.
    enabled: true
    # A Secret whose keys each hold CAs or self-signed client certificates in PEM, trusted instead of Holdfast's CA.
    secretName: ""
  # If empty, requests of 100m CPU and 128Mi, and a limit of 1Gi.
  resources: {}

argoCd:
  # In a cluster with Argo CD, a pod ends syncs that wait for a rollout once a newer commit supersedes them.
  # With `auto` and no `namespace`, it leaves ordinary Deployments alone. Also true or false. See docs/guides/argo-cd.md.
  watcher: auto
  # Limits the watcher to the Applications of this namespace. With `namespaces`, `auto` needs this.
  namespace: ""

# For the controller's pods. The requests suit 100 workloads with 1,000 pods in all. For more, see
# docs/guides/operating.md#sizing.
resources:
  requests: { cpu: 250m, memory: 384Mi }
  limits: { memory: 4Gi }
# For all pods except those of Temporal and the node agents. See also allPods.
podLabels: {}
# The ports that these or allPods.annotations leave out of Istio or Linkerd are added to the chart's own.
podAnnotations: {}
# Unless this has podAntiAffinity, the replicas prefer different nodes.
affinity: {}

# For every pod of the chart, where a quota or a policy demands it. A change restarts them all, including Temporal.
allPods:
  labels: {}
  annotations: {}
  # For each container that has no limit of its own on that resource, for example {cpu: "2", memory: 2Gi}. A limit must
  # not be below the container's request, which by default is at most 250m and 512Mi.
  limits: {}
  # The minimum of a LimitRange, for example {cpu: 50m, memory: 64Mi}. Smaller requests and limits are raised to it.
  minRequests: {}

# For the controller and Temporal.
nodeSelector:
  kubernetes.io/os: linux
tolerations: []
priorityClassName: ""
# Any IDs work. Set the three to null to let the cluster assign them. On OpenShift the chart does that for you.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  seccompProfile: { type: RuntimeDefault }

podDisruptionBudget:
  # At most one replica is evicted at a time.
  enabled: true

# These two need the Prometheus Operator. Set the labels that your Prometheus selects.
serviceMonitor:
  enabled: false
  labels: {}
  interval: 30s
prometheusRule:
  enabled: false
  labels: {}
# A ConfigMap with the label grafana_dashboard: "1". Grafana's sidecar must watch this namespace.
grafanaDashboard:
  enabled: false
  labels: {}

networkPolicy:
  # Gives every pod of the chart the traffic that it needs, even if its namespace denies all by default. Other ingress is
  # denied, so only the controller reaches the chart's Temporal.
  enabled: false
  # NetworkPolicy peers that may scrape metrics. If empty, all may.
  metricsFrom: []
  # NetworkPolicy peers that may call the admission server, and the port of allocator.kubernetesApi. They must cover the
  # API server, or its konnectivity agents. If empty, all may.
  admissionFrom: []
  # NetworkPolicy peers that may call the dashboard: your login proxy. If empty, all may.
  dashboardFrom: []
  # NetworkPolicy peers that may call the allocator: your matchmakers. If empty, all may.
  allocatorFrom: []
  # Egress rules. If empty, egress is open. They must cover DNS, the API server, hook targets, an external Temporal and a mesh's
  # control plane. The chart adds the pods of game workloads and its own Temporal. Temporal on PostgreSQL keeps open egress.
  egress: []

# Virtual machines (ComputeNodes).
vm:
  # Runs a node agent on each VM node, and lets the controller manage ComputeNodes.
  enabled: false
  # Installs only the node agents and the ServiceAccount holdfast-member, so that the controller of another cluster
  # can run VMs here. Values outside `vm`, `allPods` and `networkPolicy.enabled` are then ignored.
  member: false
  # Both repositories are required for VMs. The tags default to the chart's version.
  agentImage: { repository: "", tag: "", digest: "" }
  runtimeImage: { repository: "", tag: "", digest: "" }
  # For those two images. The Secrets must exist in holdfast-vm-system and in every namespace with VMs.
  imagePullSecrets: []
  # kvm, or tcg: slow emulation that needs no /dev/kvm.
  accelerator: kvm
  # Which linux/amd64 nodes get a node agent, and so can run VMs. With kvm, select only nodes that have /dev/kvm.
  nodeSelector: {}
  tolerations:
    - operator: Exists
  # The folder on the nodes that holds the kubelet's `device-plugins`. The kubelet's --root-dir does not move that.
  kubeletDirectory: /var/lib/kubelet
  # The other --vm-* flags of `holdfast controller`.
  controller:
    # vCPUs per host CPU, with at most two decimals.
    cpuOvercommit: 4
    # The percentage of a NUMA node's CPU and memory that VMs may use.
    numaThreshold: 100
    # Among equally balanced choices, pack takes the fullest and spread the emptiest.
    tieBreak: pack
    # How long a cluster can be unreachable before its VMs become Unknown.
    unreachableSeconds: 120
    # How long the first pod of a VM can stay unscheduled before the VM is placed again.
    schedulingSeconds: 300
    # The keys that a ComputeNode may use in spec.network.podAnnotations.
    podAnnotations: [cni.projectcalico.org/ipAddrs, ovn.kubernetes.io/ip_address]
