# Every field of the kind, and every provider.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: drained
spec:
  policy: Ordered
  activeDeadlineSeconds: 1800
  ttlSecondsAfterFinished: 3600
  args:
    - name: PodIP
    - { name: port, value: "8080" }
  metrics:
    - name: players
      interval: 10s
      initialDelay: 1m30s
      count: 30
      successfulLimit: 3
      consecutiveSuccessfulLimit: 2
      failureLimit: 25
      inconclusiveLimit: 2
      consecutiveErrorLimit: 4
      exhaustedResult: Successful
      dialect: BCS
      successCondition: asInt(result) == 0
      failureCondition: asInt(result) > 100
      provider:
        web:
          url: "http://{{ args.PodIP }}:{{ args.port }}/players"
          headers:
            - { key: X-Asked-By, value: "{{ args.PodIP }}" }
            - { key: X-Token, valueFrom: { secretKeyRef: { name: game, key: token } } }
          method: POST
          body: '{"port":{{ args.port }}}'
          expectedStatuses: [200, 202]
          timeoutSeconds: 3
          jsonPath: "{$.players}"
          tls:
            ca: |
              -----BEGIN CERTIFICATE-----
              -----END CERTIFICATE-----
            caSecret: { name: game, key: ca.crt }
            insecureSkipVerify: false
    - name: errors
      provider:
        prometheus:
          address: http://prometheus.example:9090
          query: sum(rate(errors_total{pod_ip="{{ args.PodIP }}"}[1m]))
          headers:
            - { key: X-Scope-OrgID, value: games }
            - { key: X-Token, valueFrom: { secretKeyRef: { name: game, key: token } } }
          timeoutSeconds: 5
          bearerTokenSecret: { name: prometheus, key: token }
          emptyResult: Inconclusive
          tls:
            ca: ""
            caSecret: { name: prometheus, key: ca.crt }
            insecureSkipVerify: true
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
          function: get
          fields:
            - { path: metadata.annotations.example.com/drained, value: "true" }
    - name: migrated
      provider:
        job:
          metadata:
            labels: { app: migrate }
            annotations: { game.example/why: a new schema }
          spec:
            backoffLimit: 0
            template:
              metadata:
                labels: { app: migrate }
                annotations: { game.example/why: a new schema }
              spec:
                restartPolicy: Never
                containers:
                  - { name: migrate, image: "migrate:1", args: [--port, "{{ args.port }}"] }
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
        exec:
          container: game
          command: [/bin/save, --all]
          timeoutSeconds: 5
