# Every field of the kind.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookRun
metadata:
  name: predelete-lobby-65bb57b6b5-x7k2p-drained
  labels:
    hookrun-type: pre-delete-step
    instance-id: x7k2p
spec:
  policy: Parallel
  terminate: false
  activeDeadlineSeconds: 1800
  ttlSecondsAfterFinished: 3600
  args:
    - { name: PodIP, value: 10.0.0.7 }
    - { name: "PodContainer[0]", value: game }
  metrics:
    - name: players
      interval: 10s
      initialDelay: 500ms
      count: 3
      successfulLimit: 1
      consecutiveSuccessfulLimit: 1
      failureLimit: 1
      inconclusiveLimit: 1
      consecutiveErrorLimit: 0
      exhaustedResult: Successful
      dialect: BCS
      successCondition: asInt(result) == 0
      failureCondition: asInt(result) > 100
      provider:
        web:
          url: "http://{{ args.PodIP }}/players"
          headers:
            - { key: Accept, value: application/json }
            - { key: X-Token, valueFrom: { secretKeyRef: { name: game, key: token } } }
          method: PUT
          body: "{}"
          expectedStatuses: [204]
          timeoutSeconds: 0
          jsonPath: "{$.players}"
          tls: { ca: "", caSecret: { name: game, key: ca.crt }, insecureSkipVerify: true }
    - name: errors
      provider:
        prometheus:
          address: http://prometheus.example:9090
          query: vector(0)
          headers:
            - { key: X-Scope-OrgID, value: games }
            - { key: X-Token, valueFrom: { secretKeyRef: { name: game, key: token } } }
          timeoutSeconds: 5
          bearerTokenSecret: { name: prometheus, key: token }
          emptyResult: Evaluate
          tls: { ca: "", caSecret: { name: prometheus, key: ca.crt }, insecureSkipVerify: true }
    - name: with-token
      provider:
        web:
          url: https://metrics.example/query
          oauth2: &oauth2
            tokenUrl: https://login.example/token
            clientId: { name: login, key: id }
            clientSecret: { name: login, key: secret }
            scopes: [read]
            parameters: { audience: metrics }
            clientAuthentication: Basic
    - name: signed
      provider:
        prometheus:
          address: https://metrics.example
          query: up
          sigv4: &sigv4
            region: eu-west-1
            service: aps
            accessKeyId: { name: aws, key: id }
            secretAccessKey: { name: aws, key: secret }
            sessionToken: { name: aws, key: token }
    - name: signed-request
      provider:
        web: { url: "https://metrics.example/query", sigv4: *sigv4 }
    - name: query-with-token
      provider:
        prometheus: { address: "https://metrics.example", query: up, oauth2: *oauth2 }
    - name: latency
      provider:
        prometheus:
          address: http://prometheus.example:9090
          query: vector(0)
          basicAuth:
            username: { name: prometheus, key: user }
            password: { name: prometheus, key: password }
    - name: marked
      provider:
        kubernetes:
          function: patch
          fields:
            - { path: metadata.annotations.example.com/drained, value: "true" }
    - name: migrated
      provider:
        job:
          metadata: { labels: { app: migrate }, annotations: { game.example/why: a new schema } }
          spec:
            template:
              metadata: { labels: { app: migrate }, annotations: { game.example/why: a new schema } }
              spec:
                containers:
                  - { name: migrate, image: "migrate:1" }
    - name: announced
      provider:
        rcon:
          protocol: Source
          port: rcon
          passwordSecretRef: { name: rcon, key: password }
          command: say Restarting
          timeoutSeconds: 5
    - name: empty
      successCondition: result == 0
      provider:
        players: {}
    - name: saved
      provider:
        exec: { container: game, command: [/bin/save], timeoutSeconds: 5 }
status:
  phase: Running
  message: players waits for its next measurement.
  startedAt: "2026-01-02T03:04:05Z"
  finishedAt: "2026-01-02T03:05:05Z"
  metric: players
  value: "7"
  nextMeasurementAt: "2026-01-02T03:05:15Z"
  metricResults:
    - name: players
      phase: Running
      message: 7 players are left.
      query: GET http://10.0.0.7:8080/players
      count: 4
      successful: 1
      failed: 1
      inconclusive: 1
      error: 1
      consecutiveError: 0
      consecutiveSuccessful: 1
      measurements:
        - phase: Successful
          message: No player is left.
          unschedulable: false
          startedAt: "2026-01-02T03:04:05Z"
          finishedAt: "2026-01-02T03:04:06Z"
          resumeAt: "2026-01-02T03:04:16Z"
          value: "0"
          exitCode: 1
