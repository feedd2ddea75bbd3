# Four servers wait for a match. Each plays one match and exits.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: arena-match
spec:
  replicas: 4 # servers that are not claimed
  fleet:
    maxPods: 30 # including claimed ones
    claimSeconds: 600 # after this, the hook checks whether anyone plays
  hostPorts:
    - { name: players, from: 7000, to: 7999 }
  preDeleteUpdateStrategy:
    hook: { templateName: arena-match-empty }
  updateStrategy:
    type: RollingUpdate
    maxUnavailable: 1
    canary:
      steps:
        - canaryReplicas: 25%
        - pause: {}
  selector:
    matchLabels: { app: arena-match }
  template:
    metadata:
      labels: { app: arena-match }
    spec:
      restartPolicy: Never
      containers:
        - name: game
          image: example/arena:1
          env:
            - { name: ARENA_SINGLE_MATCH, value: "true" }
          ports:
            - { name: players, containerPort: 7000 }
            - { name: admin, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /ready, port: admin }
            periodSeconds: 2
          volumeMounts:
            - { name: match, mountPath: /match }
      volumes:
        - name: match
          downwardAPI:
            items:
              - { path: data, fieldRef: { fieldPath: "metadata.annotations['holdfast.dev/claim-data']" } }
---
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: arena-match-empty
spec:
  metrics:
    - name: players
      interval: 2s
      consecutiveSuccessfulLimit: 1
      successCondition: asInt(result) == 0
      provider:
        web:
          url: http://{{ args.PodIP }}:8080/status
          jsonPath: "{$.players}"
