apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: database
spec:
  image: { containerDisk: "registry.example/debian:12", pullSecretName: registry-login }
  resources: { vcpus: 2, memoryMiB: 4096 }
  availabilityZone: zone-a
  root: { storage: PersistentVolumeClaim, sizeGiB: 20, storageClassName: fast, onImageChange: Rebuild }
  dataDisks: [{ name: logs, claimName: database-logs, excludeFromBackups: true }, { name: data, sizeGiB: 100 }]
  cdrom: { containerDisk: "registry.example/rescue:1", pullSecretName: registry-login, bootFirst: true }
  firmware: UEFI
  guestOS: Windows
  timeZone: Europe/Berlin
  passwordSecretRef: { name: database-setup, key: password }
  diskBus: SATA
  cpuModel: EPYC-Rome,-xsaves,+amd-ssbd
  migration: { onCordon: LiveOrRestart }
  freeze: { enabled: true, acknowledgedHang: "2025-12-01T02:00:00Z" }
  livenessProbe:
    httpGet: { port: 8443, path: /livez, scheme: HTTPS }
    periodSeconds: 10
    timeoutSeconds: 5
    failureThreshold: 6
    startupSeconds: 600
  readinessProbe:
    httpGet: { port: 8443, path: /healthz, scheme: HTTPS }
    periodSeconds: 5
    timeoutSeconds: 3
    failureThreshold: 3
  network:
    mode: Bridge
    model: E1000
    addressing: Static
    mac: "fa:16:3e:00:00:01"
    podAnnotations: { cni.example/address: 192.0.2.10 }
  numa: { policy: SingleNode, pinCPUs: true }
  uuid: 7b1e0c52-93d4-4a6f-8c21-5e0f3a9d1b47
  hostname: db-1
  sshKeys: [ssh-ed25519 AAAA admin@example]
  userDataSecretRef: { name: database-setup, key: cloud-config }
  metadata: { role: primary }
  placement:
    clusterSelector:
      matchLabels: { tier: gold }
      matchExpressions: [{ key: network, operator: In, values: [fast] }]
    nodeSelector: { disk: ssd }
    nodeName: node-1
    tolerations: [{ key: dedicated, value: databases }]
    antiAffinityGroup: databases
  podLabels: { app: database }
  powerState: Running
  restart: { id: kernel-update, mode: Soft, gracePeriodSeconds: 120, fallback: None, notAfter: "2026-01-01T01:00:00Z" }
  onGuestShutdown: Restart
  onCrash: Stop
  recoveryPolicy: Manual
  deletionPolicy: Retain
  terminationGracePeriodSeconds: 300
  progressDeadlineSeconds: 900
status:
  observedGeneration: 1
  phase: Running
  reason: Running
  message: The guest is running
  openstackStatus: ACTIVE
  uuid: 7b1e0c52-93d4-4a6f-8c21-5e0f3a9d1b47
  mac: "fa:16:3e:00:00:01"
  address: 192.0.2.10
  lastCommand: { time: "2026-01-01T00:00:00.000Z", sequence: 2, refusal: The VM is stopped }
  podName: vm-database-c4f1a2b3
  guestAddresses: [192.0.2.15]
  sshKeys: { current: [AAAA], applied: [AAAA], removed: [AAAB], revision: 1, recovery: 1, users: [debian] }
  unendedFreeze: "2026-01-01T02:00:00Z"
  bootCount: 2
  crashCount: 0
  imageSizeGiB: 12
  rootStorage: PersistentVolumeClaim
  root:
    current: &build
      image:
        containerDisk: "registry.example/debian:12"
        pullSecretName: registry-login
        url: https://images.example/debian-12.qcow2
        sha256: abcdef0123456789abcdef0123456789abcdef0123456789abcdef0123456789
        caBundle: AAAA
        proxy: http://proxy.example:3128
        empty: false
      imageId: 5c7b9d
      addresses: [storage=198.51.100.9]
      userDataSecretRef: { name: database-setup, key: userdata }
      isImporting: true
      wasReady: true
      isUntested: true
      isAborted: true
    previous:
      build: *build
      node: node-1
      instanceId: 5e1f0a77
      adoptedBy: 0b9d6f0e
      diskId: 5e1f0a77
      claimName: vm-db-5e1f0a77
      replacedAt: "2026-01-01T00:00:00Z"
      boots: 3
      rootSizeGiB: 20
      dataDiskFiles: [{ name: data, sizeGiB: 100 }]
    firstId: 7d9b5c
    abortedId: 9d5c7b
    returnsTo: 7d9b5c
    spentDisks: [vm-db-0b9d6f0e]
  fencedNode: node-3
  lastInterruption: { time: "2026-01-01T00:00:00Z", reason: PowerLost, message: The guest lost its power }
  rootSizeGiB: 20
  dataDiskFiles: [{ name: data, sizeGiB: 100 }]
  firmware: UEFI
  configDriveSha256: abcdef0123456789abcdef0123456789abcdef0123456789abcdef0123456789
  power:
    state: Running
    source: Spec
    sequence: 2
    observedSequence: 2
    mode: Soft
    gracePeriodSeconds: 300
    restart:
      sequence: 2
      mode: Soft
      gracePeriodSeconds: 120
      fallback: None
      cd: true
      notAfter: "2026-01-01T01:00:00Z"
      result: Completed
    specState: Running
    specRestartId: kernel-update
    lastCommandAt: "2026-01-01T00:00:00.123Z"
  placement: &placement
    cluster: east
    clusterUid: east-uid
    node: node-1
    numaNode: 1
    pinnedCPUs: [8, 9]
    cpuMillis: 2000
    memoryMiB: 4393
    isDiskOnly: true
    machine: &machine
      vcpus: 2
      memoryMiB: 4096
      networkMode: Bridge
      networkModel: E1000
      allowedMACs: ["00:00:5e:00:01:07"]
      extraCards:
        - slot: 1
          attachment: storage
          mac: "fa:16:3e:00:00:02"
          address: 198.51.100.9/24
          gateway: 198.51.100.1
          nameservers: [198.51.100.1]
          allowedMACs: ["00:00:5e:00:01:08"]
      diskBus: SATA
      guestOS: Windows
      cpuModel: EPYC-Rome
      dataDisks: [{ name: logs, claimName: database-logs, volumeMode: Filesystem, sizeMiB: 948, isShared: true }]
      cdrom:
        containerDisk: "registry.example/rescue:1"
        pullSecretName: registry-login
        sha256: abcdef0123456789abcdef0123456789abcdef0123456789abcdef0123456789
        bootFirst: true
      readinessProbe:
        tcpSocket: { port: 5432 }
        httpGet: { port: 8443, path: /healthz, scheme: HTTPS }
        periodSeconds: 5
        timeoutSeconds: 3
        failureThreshold: 3
    diskId: 0b9d6f0e-3a57-4c1e-9f2d-6e8a4b7c5d13
    claimName: imported
    adoptedBy: 5e1f0a77
    instanceId: c4f1a2b3
    owner: default/db
    state: Bound
    placedAt: "2026-01-01T00:00:00Z"
  refusedChange: { generation: 1, sequence: 2, message: exceeded quota }
  proposedPlacement: &allocation
    cluster: east
    clusterUid: east-uid
    node: node-2
    numaNode: 0
    pinnedCPUs: [2, 3]
    cpuMillis: 2000
    memoryMiB: 4393
    isDiskOnly: true
    machine: *machine
    diskId: 0b9d6f0e-3a57-4c1e-9f2d-6e8a4b7c5d13
    claimName: imported
  nextPlacement: *allocation
  migration:
    sequence: 2
    cause: Command
    strategy: Live
    requestedNode: node-2
    mode: Live
    phase: Aborting
    reason: Aborted
    message: The move was aborted
    transitions: [{ phase: Aborting, at: "2026-01-01T00:00:00Z" }]
    sourceNode: node-1
    targetKey: 3q2-7wEXAMPLEpublicKey
    targetNode: node-2
    targetInstanceId: c4f1a2b3
    progress:
      diskBytes: 1024
      diskTotalBytes: 21474836480
      memoryRemainingBytes: 4096
      pauseMs: 120
      slowdown: { writeBytesPerSecond: 1048576, cpuPercent: 20 }
    peer: *placement
    power: { state: Running, sequence: 2 }
    standby: *placement
    removedDisk: vm-db-5e1f0a77
    isForced: true
    failures: 1
    lastCommandAt: "2026-01-01T00:00:00.123Z"
  diskAliases: [vm-db-0b9d6f0e]
  diskOrigin: { image: 5c7b9d, period: c4f1a2b3, networkMode: Nat, addresses: [storage=198.51.100.9] }
  restore: &restore
    id: c4f1a2b3
    backup: db-monday
    repository: offsite
    snapshot: abababababababababababababababababababababababababababababababab
    takenAt: "2026-01-01T00:00:00Z"
    source:
      {
        namespace: default,
        name: db,
        uuid: 0b9d6f0e-3a57-4c1e-9f2d-6e8a4b7c5d13,
        hasUserData: true,
        addresses: [storage=198.51.100.9],
      }
    files: [{ name: root.qcow2, virtualBytes: 21474836480 }]
    lineage: [{ id: c4f1a2b3, since: "2025-12-01T00:00:00Z", until: "2026-01-01T00:00:00Z" }]
    userDataFor: c4f1a2b3
    disks: &restored [{ dataDisk: data, volume: db-data, isBesideRoot: true, isKept: true }]
    task: { id: 5d13c4f1, disks: *restored }
    failure: { attempts: 1, at: "2026-01-01T00:00:00Z", reason: PodLost, message: The pod was deleted }
    completedAt: "2026-01-01T00:00:00Z"
  recovery:
    sequence: 1
    cause: Restore
    isAutomatic: false
    message: The backup is damaged
    powerSequence: 2
    node: node-3
    backup: db-monday
    phase: Placed
    lastCommandAt: "2026-01-01T00:00:00.123Z"
    previous: *placement
    previousSource: 7d9b5c
    target: 9d5c7b
    isChecked: true
    isPreviousUnused: true
    earlierBoots: 1
    ignoredNodeName: node-3
    replacedClaims: [{ name: db-data, replacement: vm-db-c4f1a2b3-data }]
    rootCopy:
      &copy {
        id: c4f1a2b3,
        backup: monday,
        at: "2026-01-01T00:00:00Z",
        lineage: [{ id: b2, since: "2025-12-01T00:00:00Z", until: "2026-01-01T00:00:00Z" }],
      }
    earlier:
      rootCopy: *copy
      placement: *placement
      replacedAt: "2026-01-01T00:00:00Z"
      replacedBy: c4f1a2b3
      filesToCarry: [data]
      dataDiskFiles: [{ name: data, sizeGiB: 100 }]
      build: *build
      isOfRebuild: true
      isReleased: true
      restore: *restore
      rootSizeGiB: 20
      boots: 3
  candidates: [{ cluster: east, score: 80, reason: Selected, message: The highest score }]
  failedNodes: [east/node-3]
  stepError: { step: createPod, reason: Forbidden, message: exceeded quota, since: "2026-01-01T00:00:00Z" }
  conditions:
    - type: Ready
      status: "True"
      reason: Running
      message: The guest is running
      observedGeneration: 1
      lastTransitionTime: "2026-01-01T00:00:00Z"
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: resolver
spec:
  image:
    url: https://images.example/debian-12.qcow2
    caBundle: |
      -----BEGIN CERTIFICATE-----
      AAAA
      -----END CERTIFICATE-----
    proxy: http://proxy.example:3128
    sha256: abcdef0123456789abcdef0123456789abcdef0123456789abcdef0123456789
  resources: { vcpus: 1, memoryMiB: 512 }
  root: { storage: NodeLocal }
  network:
    mode: User
    addressing: DHCP
    ports: [{ port: 53, protocol: TCP }, { port: 53, protocol: UDP }]
  numa: { policy: None, pinCPUs: false }
  powerState: Stopped
  onGuestShutdown: Stop
  onCrash: Restart
  recoveryPolicy: Reattach
  deletionPolicy: Delete
  terminationGracePeriodSeconds: 60
status:
  observedGeneration: 1
  phase: Stopped
  reason: Requested
  message: The VM has never been started
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: reused
spec:
  resources: { vcpus: 1, memoryMiB: 512 }
  root: { storage: NodeLocal, disk: 0b9d6f0e-3a57-4c1e-9f2d-6e8a4b7c5d13 }
  livenessProbe:
    { tcpSocket: { port: 22 }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6, startupSeconds: 600 }
  readinessProbe: { tcpSocket: { port: 22 }, periodSeconds: 5, timeoutSeconds: 3, failureThreshold: 3 }
  network: { mode: Bridge, addressing: DHCP }
  numa: { policy: None, pinCPUs: false }
  powerState: Running
  onGuestShutdown: Stop
  onCrash: Restart
  recoveryPolicy: Reattach
  deletionPolicy: Delete
  terminationGracePeriodSeconds: 60
status: { observedGeneration: 1, phase: Failed, reason: DiskNotFound, message: The disk does not exist }
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: imported
spec:
  resources: { vcpus: 1, memoryMiB: 512 }
  root: { storage: NodeLocal, claimName: imported }
  network:
    mode: Attached
    attachment: lan
    addressing: DHCP
    address: 203.0.113.9/24
    gateway: 203.0.113.1
    nameservers: [203.0.113.1]
    allowedMACs: ["00:00:5e:00:01:07"]
    extra:
      - attachment: storage
        mac: "fa:16:3e:00:00:02"
        address: 198.51.100.9/24
        nameservers: [198.51.100.1]
        allowedMACs: ["00:00:5e:00:01:08"]
  numa: { policy: None, pinCPUs: false }
  powerState: Running
  onGuestShutdown: Stop
  onCrash: Restart
  recoveryPolicy: Reattach
  deletionPolicy: Delete
  terminationGracePeriodSeconds: 60
status: { observedGeneration: 1, phase: Failed, reason: DiskNotFound, message: The disk does not exist }
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: installed
spec:
  image: { empty: true }
  cdrom:
    url: https://images.example/debian-12.iso
    caBundle: |
      -----BEGIN CERTIFICATE-----
      AAAA
      -----END CERTIFICATE-----
    proxy: http://proxy.example:3128
    sha256: abcdef0123456789abcdef0123456789abcdef0123456789abcdef0123456789
  resources: { vcpus: 1, memoryMiB: 512 }
  root: { storage: NodeLocal, sizeGiB: 10 }
  network: { mode: Bridge, addressing: DHCP }
  numa: { policy: None, pinCPUs: false }
  powerState: Running
  onGuestShutdown: Stop
  onCrash: Restart
  recoveryPolicy: Reattach
  deletionPolicy: Delete
  terminationGracePeriodSeconds: 60
status: { observedGeneration: 1, phase: Provisioning, reason: ImportingImage, message: Downloading the CD }
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: router
spec:
  resources: { vcpus: 1, memoryMiB: 512 }
  root: { storage: NodeLocal, claimName: router }
  network:
    mode: Attached
    attachment: lan
    addressing: DHCP
    extra: [{ attachment: wan, address: 198.51.100.9/24, gateway: 198.51.100.1 }]
  numa: { policy: None, pinCPUs: false }
  powerState: Running
  onGuestShutdown: Stop
  onCrash: Restart
  recoveryPolicy: Reattach
  deletionPolicy: Delete
  terminationGracePeriodSeconds: 60
status: { observedGeneration: 1, phase: Failed, reason: DiskNotFound, message: The disk does not exist }
