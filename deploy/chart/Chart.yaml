# Written by `npm run generate` from deploy/generate.ts. Changes belong there.
apiVersion: v2
name: holdfast
description: Kubernetes operator for workloads that lose state when they restart
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.29.0-0"
