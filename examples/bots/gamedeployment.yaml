# Each bot gets a unique index in $POD_INDEX, and is updated only when you delete its pod.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: bots
  annotations:
    tkex.bkbcs.tencent.com/gamedeployment-index-on: "true"
    # The end is exclusive. The range must have at least as many indexes as replicas.
    tkex.bkbcs.tencent.com/gamedeployment-index-range: '{"podStartIndex": 100, "podEndIndex": 120}'
spec:
  replicas: 8
  selector:
    matchLabels: { app: bots }
  scaleStrategy:
    # These pods are deleted and replaced. Unknown names are ignored.
    podsToDelete: [bots-x7k2p]
  updateStrategy:
    type: OnDelete
    partition: 2
  template:
    metadata:
      labels: { app: bots }
    spec:
      containers:
        - name: bot
          image: example/bot:1
          env:
            # POD_INDEX is inserted first, so other variables can refer to it.
            - { name: BOT_NAME, value: bot-$(POD_INDEX) }
