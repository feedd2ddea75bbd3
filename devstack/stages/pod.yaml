# How kwok plays the kubelet, one stage per step of step.jq. A pod can ask for its own delays by annotation, in
# milliseconds or as a Go duration; the delay of a step starts again when the pod changes meanwhile.
# The expressions before step.jq cost little and spare most pods the dear one.
# A kubelet needs a moment to see a change of a pod, and answers what has come by then in one status: 100 ms here.
# "@include F" stands for the text of file F beside this one.
#
# Images are reported as containerd reports them:
#   spec image       status.image               status.imageID
#   game:1           docker.io/library/game:1   docker.io/library/game@sha256:<digest>
#   game:1-alias     docker.io/library/game:1   the same: "-alias" makes a second tag of the same image
#   game@sha256:<d>  sha256:<image ID>          docker.io/library/game@sha256:<d>
# A container restarts when the text of its spec image changes. kwok keeps no state, so the container ID ends in "#<spec image>".
# A pod created with the annotation holdfast.dev/kwok-observed-generation: "false" gets no status.observedGeneration, as on a
# kubelet before 1.34.
---
# The kubelet has seen the pod: containers are being created.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-admit
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - jq: { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - jq: { key: .status.containerStatuses, operator: DoesNotExist }
      - jq: { key: "@include step.jq", operator: In, values: [admit] }
  steps:
    - patch:
        subresource: status
        type: strategic
        template: '{{ $step := "admit" }}@include status.tpl'
---
# Containers start, or fail to when their image cannot be pulled.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-start
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - jq: { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - jq: { key: "any(.status.containerStatuses[]?.state; .waiting)", operator: In, values: ["true"] }
      - jq: { key: "@include step.jq", operator: In, values: [start] }
  delay:
    durationMilliseconds: 100
    durationFrom:
      jq:
        expression: '.metadata.annotations["holdfast.dev/kwok-start-delay"] | if test("^[0-9]+$") then . + "ms" else . end'
  steps:
    - patch:
        subresource: status
        type: strategic
        template: '{{ $step := "start" }}@include status.tpl'
---
# The same for containers that ran before.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-restart
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - jq: { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - jq: { key: "any(.status.containerStatuses[]?.state; .waiting or .terminated)", operator: In, values: ["true"] }
      - jq: { key: "@include step.jq", operator: In, values: [restart] }
  delay:
    durationMilliseconds: 200
    durationFrom:
      jq:
        expression: '.metadata.annotations["holdfast.dev/kwok-restart-delay"] | if test("^[0-9]+$") then . + "ms" else . end'
  steps:
    - patch:
        subresource: status
        type: strategic
        template: '{{ $step := "restart" }}@include status.tpl'
---
# A container whose image changed ends; the others run on.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-stop
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - jq: { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - jq: { key: .status.containerStatuses, operator: Exists }
      - jq: { key: "@include step.jq", operator: In, values: [stop] }
  delay:
    durationMilliseconds: 100
  steps:
    - patch:
        subresource: status
        type: strategic
        template: '{{ $step := "stop" }}@include status.tpl'
---
# Only where the pod asks for a delay between running and ready.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-ready
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - jq: { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - jq: { key: "any(.status.containerStatuses[]?; .ready | not)", operator: In, values: ["true"] }
      - jq: { key: "@include step.jq", operator: In, values: [ready] }
  delay:
    durationMilliseconds: 0
    durationFrom:
      jq:
        expression: '.metadata.annotations["holdfast.dev/kwok-ready-delay"] | if test("^[0-9]+$") then . + "ms" else . end'
  steps:
    - patch:
        subresource: status
        type: strategic
        template: '{{ $step := "ready" }}@include status.tpl'
---
# A failed pull is not tried again at once.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-back-off
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - jq: { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - jq:
          {
            key: 'any(.status.containerStatuses[]?.state; .waiting.reason == "ErrImagePull")',
            operator: In,
            values: ["true"],
          }
      - jq: { key: "@include step.jq", operator: In, values: [back-off] }
  delay:
    durationMilliseconds: 1000
  steps:
    - patch:
        subresource: status
        type: strategic
        template: '{{ $step := "back-off" }}@include status.tpl'
---
# A readiness gate turned, or a change of the spec needs no other answer.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-observe
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - jq: { key: .metadata.deletionTimestamp, operator: DoesNotExist }
      - jq: { key: .status.containerStatuses, operator: Exists }
      - jq: { key: "@include step.jq", operator: In, values: [observe] }
  delay:
    durationMilliseconds: 100
  steps:
    - patch:
        subresource: status
        type: strategic
        template: '{{ $step := "observe" }}@include status.tpl'
---
# The node evicts the pod because a test asked for it.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-fail
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchAnnotations: { holdfast.dev/kwok-fail: "true" }
    matchExpressions:
      - jq: { key: "@include step.jq", operator: In, values: [fail] }
  steps:
    - patch:
        subresource: status
        type: strategic
        template: '{{ $step := "fail" }}@include status.tpl'
---
# A deleted pod first ends its containers and is not ready any more.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-terminate
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - jq: { key: .metadata.deletionTimestamp, operator: Exists }
      - jq: { key: "@include step.jq", operator: In, values: [terminate] }
  delay:
    durationMilliseconds: 0
    durationFrom:
      jq:
        expression: '.metadata.annotations["holdfast.dev/kwok-stop-delay"] | if test("^[0-9]+$") then . + "ms" else . end'
  steps:
    - patch:
        subresource: status
        type: strategic
        template: '{{ $step := "terminate" }}@include status.tpl'
---
# Its containers are gone: the pod goes too, unless somebody's finalizer keeps it.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-remove
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions:
      - jq: { key: .metadata.deletionTimestamp, operator: Exists }
      - jq: { key: "@include step.jq", operator: In, values: [remove] }
  steps:
    - delete: true
