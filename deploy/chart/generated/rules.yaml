# Written by `npm run generate` from deploy/rbac.ts. Changes belong there.
controller:
  - apiGroups:
      - tkex.tencent.com
    resources:
      - gamedeployments
      - gamestatefulsets
      - hooktemplates
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - tkex.tencent.com
    resources:
      - hookruns
    verbs:
      - get
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - tkex.tencent.com
    resources:
      - gamedeployments/status
      - gamestatefulsets/status
      - hookruns/status
    verbs:
      - update
      - patch
  - apiGroups:
      - tkex.tencent.com
    resources:
      - gamedeployments/finalizers
      - gamestatefulsets/finalizers
    verbs:
      - update
  - apiGroups:
      - ""
    resources:
      - pods
    verbs:
      - get
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - ""
    resources:
      - pods/status
    verbs:
      - patch
  - apiGroups:
      - ""
    resources:
      - persistentvolumeclaims
    verbs:
      - get
      - list
      - watch
      - create
  - apiGroups:
      - batch
    resources:
      - jobs
    verbs:
      - get
      - list
      - create
      - patch
      - delete
  - apiGroups:
      - ""
    resources:
      - pods/log
    verbs:
      - get
  - apiGroups:
      - ""
    resources:
      - secrets
    verbs:
      - get
  - apiGroups:
      - apps
    resources:
      - controllerrevisions
    verbs:
      - get
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - ""
    resources:
      - nodes
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - ""
    resources:
      - events
    verbs:
      - create
      - patch
  - apiGroups:
      - ""
    resources:
      - namespaces
    verbs:
      - get
    resourceNames:
      - kube-system
  - apiGroups:
      - apiextensions.k8s.io
    resources:
      - customresourcedefinitions
    verbs:
      - get
  - apiGroups:
      - coordination.k8s.io
    resources:
      - leases
    verbs:
      - get
    resourceNames:
      - gamedeployment-operator
      - gamestatefulset-operator
  - apiGroups:
      - ""
    resources:
      - endpoints
    verbs:
      - get
    resourceNames:
      - gamedeployment-operator
      - gamestatefulset-operator
writePaused:
  - apiGroups:
      - tkex.tencent.com
    resources:
      - gamedeployments
      - gamestatefulsets
    verbs:
      - patch
hookKindVerbs:
  - get
  - patch
