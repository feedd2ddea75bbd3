apiVersion: holdfast.dev/v1alpha1
kind: PlayerGuard
metadata:
  name: world
spec:
  backupOnStop: offsite
  selector:
    matchLabels: { app: world }
    matchExpressions:
      - { key: role, operator: NotIn, values: [backup] }
  players:
    protocol: HTTP
    port: api
    path: /api/v1/
    jsonPath: "{.players}"
    body: '{"function": "QueryServerState"}'
    headers:
      - { key: Accept, value: application/json }
      - { key: Authorization, valueFrom: { secretKeyRef: { name: api, key: authorization } } }
    tls: { caSecret: { name: api, key: ca.crt }, insecureSkipVerify: false }
    containers: [game]
    maxWaitSeconds: 14400
    countdown:
      secondsBefore: [300, 10]
      hook:
        templateName: warn
        args: [{ name: text, value: Restarting }]
    queryWhen: Always
  preDeleteHook:
    templateName: announce-and-save
    args: [{ name: message, value: Restarting }]
    activeDeadlineSeconds: 300
    ttlSecondsAfterFinished: 600
  dependencies:
    - selector:
        matchLabels: { app: router }
        matchExpressions:
          - { key: role, operator: NotIn, values: [test] }
status:
  observedGeneration: 1
  conditions:
    - type: Protected
      status: "True"
      reason: Guarding
      message: Updates, restarts, scale-ins and drains wait for the players.
      observedGeneration: 1
      lastTransitionTime: "2026-03-01T12:00:00Z"
  pods: 1
  players: 2
  waiting: Update
  stopping: [{ pod: world-1, uid: a1, since: "2026-03-03T04:10:00Z", until: "2026-03-03T04:20:00Z", template: x7k2p }]
  lostSave: { reason: SaveFailed, message: It has exited with code 1., template: x7k2p }
  pulls:
    - id: x7k2p
      images: [{ image: "game:2", imagePullPolicy: IfNotPresent }]
      podSpec: "{}"
      user: 1000
      nodes: [node-1, node-2, node-3, node-4]
      loaded: [node-1]
      active: [{ node: node-2, attempt: 1, startTime: "2026-03-03T04:10:00Z" }]
      failed: [{ node: node-3, image: "game:2", message: ErrImagePull, time: "2026-03-03T04:10:00Z" }]
      refused: { nodes: [node-4], message: OutOfpods }
  servers:
    - pod: world-0
      state: occupied
      players: 2
      waiting:
        { cause: Update, dependency: router-0, for: Players, since: "2026-03-03T04:10:00Z", hookRun: predelete-0-wait }
