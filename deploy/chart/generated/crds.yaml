# Written by `npm run generate` from crds/. Changes belong there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: gamedeployments.tkex.tencent.com
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: tkex.tencent.com
  names:
    kind: GameDeployment
    listKind: GameDeploymentList
    plural: gamedeployments
    singular: gamedeployment
  scope: Namespaced
  versions:
    - name: v1alpha1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: DESIRED
          type: integer
          jsonPath: .spec.replicas
          description: Pods asked for.
        - name: UPDATED
          type: integer
          jsonPath: .status.updatedReplicas
          description: Pods at the update revision.
        - name: UPDATED_READY
          type: integer
          jsonPath: .status.updatedReadyReplicas
          description: Pods at the update revision that are ready.
        - name: READY
          type: integer
          jsonPath: .status.readyReplicas
          description: Pods that are ready.
        - name: TOTAL
          type: integer
          jsonPath: .status.replicas
          description: Active pods.
        - name: AVAILABLE
          type: integer
          jsonPath: .status.availableReplicas
          description: Pods that are available.
          priority: 1
        - name: STEP
          type: integer
          jsonPath: .status.currentStepIndex
          description: The canary step at which the rollout stands.
          priority: 1
        - name: STATE
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
          description: What keeps it from being ready, or that nothing does.
          priority: 1
        - name: MESSAGE
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          description: The same as a sentence.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.labelSelector
      schema:
        openAPIV3Schema:
          description: Pods without identity that are updated under budgets, in canary steps, in place where possible.
          type: object
          required:
            - spec
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required:
                - selector
                - template
              x-kubernetes-validations:
                - rule: "!has(self.selector.matchLabels) || size(self.selector.matchLabels) == 0 || (has(self.template.metadata) && has(self.template.metadata.labels) && self.selector.matchLabels.all(key, key in self.template.metadata.labels && self.template.metadata.labels[key] == self.selector.matchLabels[key]))"
                  message: The labels of the template must contain every label of selector.matchLabels with the same value.
                  reason: FieldValueInvalid
                  fieldPath: .template.metadata.labels
                - rule: "!has(self.selector.matchExpressions) || self.selector.matchExpressions.all(wanted, wanted.operator == 'In' ? ((has(self.template.metadata) && has(self.template.metadata.labels) && wanted.key in self.template.metadata.labels) && has(wanted.values) && self.template.metadata.labels[wanted.key] in wanted.values) : wanted.operator == 'NotIn' ? !((has(self.template.metadata) && has(self.template.metadata.labels) && wanted.key in self.template.metadata.labels) && has(wanted.values) && self.template.metadata.labels[wanted.key] in wanted.values) : wanted.operator == 'Exists' ? (has(self.template.metadata) && has(self.template.metadata.labels) && wanted.key in self.template.metadata.labels) : !(has(self.template.metadata) && has(self.template.metadata.labels) && wanted.key in self.template.metadata.labels))"
                  message: The labels of the template must meet every requirement of selector.matchExpressions.
                  reason: FieldValueInvalid
                  fieldPath: .template.metadata.labels
                - rule: "!has(self.progressDeadlineSeconds) || !has(self.minReadySeconds) || self.progressDeadlineSeconds > self.minReadySeconds"
                  message: progressDeadlineSeconds must be greater than minReadySeconds, or every update would exceed it.
                  reason: FieldValueInvalid
                  fieldPath: .progressDeadlineSeconds
              properties:
                replicas:
                  default: 1
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                selector:
                  type: object
                  x-kubernetes-validations:
                    - rule: (has(self.matchLabels) && size(self.matchLabels) > 0) || (has(self.matchExpressions) && size(self.matchExpressions) > 0)
                      message: The selector must name at least one label, because an empty one would select every pod of the namespace.
                      reason: FieldValueRequired
                    - rule: self == oldSelf
                      message: The selector cannot be changed, because the pods it selected before would be lost sight of.
                      reason: FieldValueInvalid
                  properties:
                    matchLabels:
                      type: object
                      maxProperties: 64
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && key.indexOf('/') <= 253)
                          message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                          reason: FieldValueInvalid
                      additionalProperties:
                        type: string
                        maxLength: 63
                        x-kubernetes-validations:
                          - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                            message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                            reason: FieldValueInvalid
                    matchExpressions:
                      maxItems: 64
                      type: array
                      items:
                        type: object
                        required:
                          - key
                          - operator
                        x-kubernetes-validations:
                          - rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)
                            message: In and NotIn need values; Exists and DoesNotExist take none.
                            reason: FieldValueInvalid
                            fieldPath: .values
                        properties:
                          key:
                            type: string
                            minLength: 1
                            maxLength: 317
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && self.indexOf('/') <= 253
                                message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                                reason: FieldValueInvalid
                          operator:
                            type: string
                            enum:
                              - In
                              - NotIn
                              - Exists
                              - DoesNotExist
                          values:
                            maxItems: 256
                            type: array
                            items:
                              type: string
                              maxLength: 63
                              x-kubernetes-validations:
                                - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                                  message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                                  reason: FieldValueInvalid
                template:
                  type: object
                  required:
                    - spec
                  properties:
                    metadata:
                      type: object
                      properties:
                        labels:
                          type: object
                          maxProperties: 64
                          x-kubernetes-validations:
                            - rule: self.all(key, key.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && key.indexOf('/') <= 253)
                              message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                              reason: FieldValueInvalid
                          additionalProperties:
                            type: string
                            maxLength: 63
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                                message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                                reason: FieldValueInvalid
                        annotations:
                          type: object
                          maxProperties: 4096
                          additionalProperties:
                            type: string
                            maxLength: 262144
                      x-kubernetes-preserve-unknown-fields: true
                    spec:
                      type: object
                      required:
                        - containers
                      properties:
                        containers:
                          minItems: 1
                          maxItems: 128
                          type: array
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys:
                            - name
                          items:
                            type: object
                            required:
                              - name
                              - image
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 63
                              image:
                                type: string
                                minLength: 1
                                maxLength: 4096
                            x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-preserve-unknown-fields: true
                scaleStrategy:
                  type: object
                  properties:
                    createBatch:
                      description: How many pods the first creation makes at a time; the next batch comes when the one before is available. A percentage is rounded up; absent means all.
                      x-kubernetes-validations:
                        - rule: "type(self) == int ? self >= 0 : self.matches(r'^[0-9]+%$')"
                          message: The value is a count from 0 up or a percentage, such as 2 or 25%.
                          reason: FieldValueInvalid
                      maximum: 2147483647
                      maxLength: 12
                      x-kubernetes-int-or-string: true
                    podsToDelete:
                      description: Pods that are deleted, whatever replicas says, and replaced where replicas asks for it; names that match no pod are ignored. The list is never changed for you.
                      maxItems: 10000
                      type: array
                      items:
                        type: string
                        maxLength: 253
                updateStrategy:
                  type: object
                  x-kubernetes-validations:
                    - rule: '!has(self.maxUnavailable) || !has(self.maxSurge) || !(self.maxUnavailable == 0 || self.maxUnavailable == "0%") || !(self.maxSurge == 0 || self.maxSurge == "0%")'
                      message: maxUnavailable and maxSurge cannot both be zero, because no pod could ever be updated.
                      reason: FieldValueInvalid
                      fieldPath: .maxUnavailable
                  properties:
                    type:
                      description: "How pods become the new revision: deleted and created anew (RollingUpdate, also where absent), given new images by a restart of their containers (InplaceUpdate) or without one where the kubelet can do it (HotPatchUpdate), or created anew when somebody else deletes them (OnDelete)."
                      type: string
                      enum:
                        - RollingUpdate
                        - InplaceUpdate
                        - HotPatchUpdate
                        - OnDelete
                    partition:
                      description: How many pods stay at the old revision; ignored where canary steps are given.
                      x-kubernetes-validations:
                        - rule: "type(self) == int ? self >= 0 : self.matches(r'^0*([0-9]{1,2}|100)%$')"
                          message: The value is a count from 0 up or a percentage from 0% to 100%, such as 2 or 25%.
                          reason: FieldValueInvalid
                      maximum: 2147483647
                      maxLength: 12
                      x-kubernetes-int-or-string: true
                    maxUnavailable:
                      description: Absent means 25 %.
                      x-kubernetes-validations:
                        - rule: "type(self) == int ? self >= 0 : self.matches(r'^0*([0-9]{1,2}|100)%$')"
                          message: The value is a count from 0 up or a percentage from 0% to 100%, such as 2 or 25%.
                          reason: FieldValueInvalid
                      maximum: 2147483647
                      maxLength: 12
                      x-kubernetes-int-or-string: true
                    maxSurge:
                      description: Absent means 0.
                      x-kubernetes-validations:
                        - rule: "type(self) == int ? self >= 0 : self.matches(r'^[0-9]+%$')"
                          message: The value is a count from 0 up or a percentage, such as 2 or 25%.
                          reason: FieldValueInvalid
                      maximum: 2147483647
                      maxLength: 12
                      x-kubernetes-int-or-string: true
                    paused:
                      description: Stops updates; scaling and healing go on.
                      type: boolean
                    inPlaceUpdateStrategy:
                      type: object
                      properties:
                        gracePeriodSeconds:
                          description: Seconds between taking a pod out of service and changing its images.
                          type: integer
                          minimum: 0
                          maximum: 2147483647
                          format: int32
                        policy:
                          description: "The order in which the containers of one pod change: all at once (DisOrdered, also where absent), or as the template lists them, each when the one before runs its new image (OrderedUpdated) and is ready (OrderedReady)."
                          type: string
                          enum:
                            - DisOrdered
                            - OrderedReady
                            - OrderedUpdated
                        fallback:
                          description: What to do with a change that cannot be made in place; absent means Recreate.
                          type: string
                          enum:
                            - Recreate
                            - Fail
                    canary:
                      type: object
                      required:
                        - steps
                      properties:
                        steps:
                          maxItems: 256
                          type: array
                          x-kubernetes-list-type: atomic
                          items:
                            type: object
                            x-kubernetes-validations:
                              - rule: has(self.partition) || has(self.pause) || has(self.hook)
                                message: 'A step needs at least one of partition, pause (write "pause: {}" to wait for a person) and hook.'
                                reason: FieldValueRequired
                              - rule: "!has(self.onFailure) || has(self.hook)"
                                message: "onFailure says what follows when the hook of its step fails: it needs a hook."
                                reason: FieldValueInvalid
                                fieldPath: .onFailure
                            properties:
                              partition:
                                description: "How many pods stay at the old revision in this step: a count, or a percentage from 0% to 100%."
                                minimum: 0
                                maximum: 2147483647
                                maxLength: 12
                                pattern: ^0*([0-9]{1,2}|100)%$
                                x-kubernetes-int-or-string: true
                              pause:
                                type: object
                                properties:
                                  duration:
                                    description: Seconds; absent means until a person resumes.
                                    type: integer
                                    minimum: 0
                                    maximum: 2147483647
                                    format: int32
                              hook:
                                type: object
                                required:
                                  - templateName
                                properties:
                                  templateName:
                                    type: string
                                    minLength: 1
                                    maxLength: 253
                                    description: Name of a HookTemplate in the same namespace.
                                  args:
                                    maxItems: 64
                                    type: array
                                    items:
                                      type: object
                                      required:
                                        - name
                                        - value
                                      properties:
                                        name:
                                          type: string
                                          minLength: 1
                                          maxLength: 253
                                        value:
                                          type: string
                                          maxLength: 65536
                                  activeDeadlineSeconds:
                                    description: Past it the run ends with Error; wins over the one of the template.
                                    type: integer
                                    minimum: 1
                                    maximum: 2147483647
                                    format: int32
                                  ttlSecondsAfterFinished:
                                    description: When a finished run is deleted; wins over the one of the template.
                                    type: integer
                                    minimum: 0
                                    maximum: 2147483647
                                    format: int32
                              onFailure:
                                description: "What follows when the hook of this step fails: the rollout pauses until a person decides (pause, also where absent), or all pods go back (abort)."
                                type: string
                                enum:
                                  - pause
                                  - abort
                preDeleteUpdateStrategy:
                  type: object
                  properties:
                    hook:
                      type: object
                      required:
                        - templateName
                      properties:
                        templateName:
                          type: string
                          minLength: 1
                          maxLength: 253
                          description: Name of a HookTemplate in the same namespace.
                        args:
                          maxItems: 64
                          type: array
                          items:
                            type: object
                            required:
                              - name
                              - value
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 253
                              value:
                                type: string
                                maxLength: 65536
                        activeDeadlineSeconds:
                          description: Past it the run ends with Error; wins over the one of the template.
                          type: integer
                          minimum: 1
                          maximum: 2147483647
                          format: int32
                        ttlSecondsAfterFinished:
                          description: When a finished run is deleted; wins over the one of the template.
                          type: integer
                          minimum: 0
                          maximum: 2147483647
                          format: int32
                    retry:
                      type: boolean
                preInplaceUpdateStrategy:
                  type: object
                  properties:
                    hook:
                      type: object
                      required:
                        - templateName
                      properties:
                        templateName:
                          type: string
                          minLength: 1
                          maxLength: 253
                          description: Name of a HookTemplate in the same namespace.
                        args:
                          maxItems: 64
                          type: array
                          items:
                            type: object
                            required:
                              - name
                              - value
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 253
                              value:
                                type: string
                                maxLength: 65536
                        activeDeadlineSeconds:
                          description: Past it the run ends with Error; wins over the one of the template.
                          type: integer
                          minimum: 1
                          maximum: 2147483647
                          format: int32
                        ttlSecondsAfterFinished:
                          description: When a finished run is deleted; wins over the one of the template.
                          type: integer
                          minimum: 0
                          maximum: 2147483647
                          format: int32
                    retry:
                      type: boolean
                postInplaceUpdateStrategy:
                  type: object
                  properties:
                    hook:
                      type: object
                      required:
                        - templateName
                      properties:
                        templateName:
                          type: string
                          minLength: 1
                          maxLength: 253
                          description: Name of a HookTemplate in the same namespace.
                        args:
                          maxItems: 64
                          type: array
                          items:
                            type: object
                            required:
                              - name
                              - value
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 253
                              value:
                                type: string
                                maxLength: 65536
                        activeDeadlineSeconds:
                          description: Past it the run ends with Error; wins over the one of the template.
                          type: integer
                          minimum: 1
                          maximum: 2147483647
                          format: int32
                        ttlSecondsAfterFinished:
                          description: When a finished run is deleted; wins over the one of the template.
                          type: integer
                          minimum: 0
                          maximum: 2147483647
                          format: int32
                    retry:
                      type: boolean
                revisionHistoryLimit:
                  description: How many revisions no pod uses are kept; absent means 10.
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                minReadySeconds:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                progressDeadlineSeconds:
                  description: Seconds without progress after which Progressing turns False; pauses and gates do not count.
                  type: integer
                  minimum: 1
                  maximum: 2147483647
                  format: int32
                disableReadinessGate:
                  description: "True: pods get no readiness gate of ours."
                  type: boolean
            status:
              default:
                observedGeneration: -1
              type: object
              properties:
                observedGeneration:
                  type: integer
                  minimum: -1
                  format: int64
                replicas:
                  description: Active pods.
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                readyReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                availableReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                updatedReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                updatedReadyReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                waitingReplicas:
                  description: Pods that wait for a gate.
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                updatingReplicas:
                  description: Pods in the middle of an in-place update.
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                unavailableReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                moving:
                  description: True while pods are being moved.
                  type: boolean
                updateStrategy:
                  description: What spec.updateStrategy comes to, absent fields and percentages resolved.
                  type: object
                  required:
                    - type
                    - partition
                    - maxUnavailable
                    - maxSurge
                  properties:
                    type:
                      type: string
                      maxLength: 64
                    partition:
                      type: integer
                      description: How many pods are kept at the old revision now, by the spec or by the current step.
                      minimum: 0
                      maximum: 2147483647
                      format: int32
                    maxUnavailable:
                      type: integer
                      minimum: 0
                      maximum: 2147483647
                      format: int32
                    maxSurge:
                      type: integer
                      minimum: 0
                      maximum: 2147483647
                      format: int32
                createdInFull:
                  description: True once all pods of the first creation were there; createBatch counts no more.
                  type: boolean
                currentRevision:
                  type: string
                  maxLength: 253
                updateRevision:
                  type: string
                  maxLength: 253
                collisionCount:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                labelSelector:
                  type: string
                  maxLength: 1048576
                conditions:
                  maxItems: 64
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    type: object
                    required:
                      - type
                      - status
                    properties:
                      type:
                        type: string
                        minLength: 1
                        maxLength: 316
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      reason:
                        type: string
                        maxLength: 1024
                      message:
                        type: string
                        maxLength: 32768
                      lastTransitionTime:
                        type: string
                        maxLength: 64
                        format: date-time
                      observedGeneration:
                        type: integer
                        minimum: 0
                        format: int64
                pauseConditions:
                  maxItems: 16
                  type: array
                  items:
                    type: object
                    required:
                      - reason
                    properties:
                      reason:
                        type: string
                        enum:
                          - PausedByUser
                          - PausedByCanaryPauseStep
                          - PausedByStepBasedHook
                          - PausedByPrewarm
                          - PausedByLostRun
                      startTime:
                        type: string
                        maxLength: 64
                        format: date-time
                currentStepIndex:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                currentStepHash:
                  type: string
                  maxLength: 253
                canary:
                  type: object
                  properties:
                    revision:
                      description: "The stable revision: the last that went through all steps."
                      type: string
                      maxLength: 253
                    pauseStartTime:
                      type: string
                      maxLength: 64
                      format: date-time
                    currentStepHookRun:
                      type: string
                      maxLength: 253
                consumedResume:
                  description: Values of the resume annotation that were acted upon, the oldest first.
                  maxItems: 20
                  type: array
                  items:
                    type: string
                    maxLength: 512
                preDeleteHookCondition:
                  maxItems: 10000
                  type: array
                  items:
                    type: object
                    required:
                      - podName
                    properties:
                      podName:
                        type: string
                        maxLength: 253
                      startTime:
                        type: string
                        maxLength: 64
                        format: date-time
                      phase:
                        type: string
                        enum:
                          - Pending
                          - Running
                          - Successful
                          - Failed
                          - Error
                          - Inconclusive
                          - Terminated
                          - Skipped
                preInplaceHookCondition:
                  maxItems: 10000
                  type: array
                  items:
                    type: object
                    required:
                      - podName
                    properties:
                      podName:
                        type: string
                        maxLength: 253
                      startTime:
                        type: string
                        maxLength: 64
                        format: date-time
                      phase:
                        type: string
                        enum:
                          - Pending
                          - Running
                          - Successful
                          - Failed
                          - Error
                          - Inconclusive
                          - Terminated
                          - Skipped
                postInplaceHookCondition:
                  maxItems: 10000
                  type: array
                  items:
                    type: object
                    required:
                      - podName
                    properties:
                      podName:
                        type: string
                        maxLength: 253
                      startTime:
                        type: string
                        maxLength: 64
                        format: date-time
                      phase:
                        type: string
                        enum:
                          - Pending
                          - Running
                          - Successful
                          - Failed
                          - Error
                          - Inconclusive
                          - Terminated
                          - Skipped
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: gamestatefulsets.tkex.tencent.com
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: tkex.tencent.com
  names:
    kind: GameStatefulSet
    listKind: GameStatefulSetList
    plural: gamestatefulsets
    singular: gamestatefulset
  scope: Namespaced
  versions:
    - name: v1alpha1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Replicas
          type: integer
          jsonPath: .status.replicas
          description: Active pods.
        - name: Ready_Replicas
          type: integer
          jsonPath: .status.readyReplicas
          description: Pods that are ready.
        - name: Current_Replicas
          type: integer
          jsonPath: .status.currentReplicas
          description: Pods at the current revision.
        - name: Updated_Replicas
          type: integer
          jsonPath: .status.updatedReplicas
          description: Pods at the update revision.
        - name: Updated_Ready_Replicas
          type: integer
          jsonPath: .status.updatedReadyReplicas
          description: Pods at the update revision that are ready.
        - name: DESIRED
          type: integer
          jsonPath: .spec.replicas
          description: Pods asked for.
          priority: 1
        - name: AVAILABLE
          type: integer
          jsonPath: .status.availableReplicas
          description: Pods that are available.
          priority: 1
        - name: STEP
          type: integer
          jsonPath: .status.currentStepIndex
          description: The canary step at which the rollout stands.
          priority: 1
        - name: STATE
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
          description: What keeps it from being ready, or that nothing does.
          priority: 1
        - name: MESSAGE
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          description: The same as a sentence.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.labelSelector
      schema:
        openAPIV3Schema:
          description: Pods with ordinals, names and claims of their own, updated under budgets, in canary steps, in place where possible.
          type: object
          required:
            - spec
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required:
                - selector
                - template
                - serviceName
              x-kubernetes-validations:
                - rule: "!has(self.selector.matchLabels) || size(self.selector.matchLabels) == 0 || (has(self.template.metadata) && has(self.template.metadata.labels) && self.selector.matchLabels.all(key, key in self.template.metadata.labels && self.template.metadata.labels[key] == self.selector.matchLabels[key]))"
                  message: The labels of the template must contain every label of selector.matchLabels with the same value.
                  reason: FieldValueInvalid
                  fieldPath: .template.metadata.labels
                - rule: "!has(self.selector.matchExpressions) || self.selector.matchExpressions.all(wanted, wanted.operator == 'In' ? ((has(self.template.metadata) && has(self.template.metadata.labels) && wanted.key in self.template.metadata.labels) && has(wanted.values) && self.template.metadata.labels[wanted.key] in wanted.values) : wanted.operator == 'NotIn' ? !((has(self.template.metadata) && has(self.template.metadata.labels) && wanted.key in self.template.metadata.labels) && has(wanted.values) && self.template.metadata.labels[wanted.key] in wanted.values) : wanted.operator == 'Exists' ? (has(self.template.metadata) && has(self.template.metadata.labels) && wanted.key in self.template.metadata.labels) : !(has(self.template.metadata) && has(self.template.metadata.labels) && wanted.key in self.template.metadata.labels))"
                  message: The labels of the template must meet every requirement of selector.matchExpressions.
                  reason: FieldValueInvalid
                  fieldPath: .template.metadata.labels
                - rule: "!has(oldSelf.volumeClaimTemplates) || oldSelf.volumeClaimTemplates.all(old, !old.metadata.name.matches(r'^[a-z0-9]([-a-z0-9]*[a-z0-9])?$') || (has(self.volumeClaimTemplates) && self.volumeClaimTemplates.exists(now, now.metadata.name == old.metadata.name)))"
                  message: No claim template can be renamed or removed, because the next pod would come up without the disk that is there.
                  reason: FieldValueInvalid
                  fieldPath: .volumeClaimTemplates
              properties:
                replicas:
                  default: 1
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                selector:
                  type: object
                  x-kubernetes-validations:
                    - rule: (has(self.matchLabels) && size(self.matchLabels) > 0) || (has(self.matchExpressions) && size(self.matchExpressions) > 0)
                      message: The selector must name at least one label, because an empty one would select every pod of the namespace.
                      reason: FieldValueRequired
                    - rule: self == oldSelf
                      message: The selector cannot be changed, because the pods it selected before would be lost sight of.
                      reason: FieldValueInvalid
                  properties:
                    matchLabels:
                      type: object
                      maxProperties: 64
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && key.indexOf('/') <= 253)
                          message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                          reason: FieldValueInvalid
                      additionalProperties:
                        type: string
                        maxLength: 63
                        x-kubernetes-validations:
                          - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                            message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                            reason: FieldValueInvalid
                    matchExpressions:
                      maxItems: 64
                      type: array
                      items:
                        type: object
                        required:
                          - key
                          - operator
                        x-kubernetes-validations:
                          - rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)
                            message: In and NotIn need values; Exists and DoesNotExist take none.
                            reason: FieldValueInvalid
                            fieldPath: .values
                        properties:
                          key:
                            type: string
                            minLength: 1
                            maxLength: 317
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && self.indexOf('/') <= 253
                                message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                                reason: FieldValueInvalid
                          operator:
                            type: string
                            enum:
                              - In
                              - NotIn
                              - Exists
                              - DoesNotExist
                          values:
                            maxItems: 256
                            type: array
                            items:
                              type: string
                              maxLength: 63
                              x-kubernetes-validations:
                                - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                                  message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                                  reason: FieldValueInvalid
                template:
                  type: object
                  required:
                    - spec
                  properties:
                    metadata:
                      type: object
                      properties:
                        labels:
                          type: object
                          maxProperties: 64
                          x-kubernetes-validations:
                            - rule: self.all(key, key.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && key.indexOf('/') <= 253)
                              message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                              reason: FieldValueInvalid
                          additionalProperties:
                            type: string
                            maxLength: 63
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                                message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                                reason: FieldValueInvalid
                        annotations:
                          type: object
                          maxProperties: 4096
                          additionalProperties:
                            type: string
                            maxLength: 262144
                      x-kubernetes-preserve-unknown-fields: true
                    spec:
                      type: object
                      required:
                        - containers
                      properties:
                        containers:
                          minItems: 1
                          maxItems: 128
                          type: array
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys:
                            - name
                          items:
                            type: object
                            required:
                              - name
                              - image
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 63
                              image:
                                type: string
                                minLength: 1
                                maxLength: 4096
                            x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-preserve-unknown-fields: true
                volumeClaimTemplates:
                  maxItems: 64
                  type: array
                  x-kubernetes-validations:
                    - rule: self.all(one, self.exists_one(other, other.metadata.name == one.metadata.name))
                      message: No two claim templates have the same name.
                      reason: FieldValueInvalid
                  items:
                    type: object
                    required:
                      - metadata
                      - spec
                    properties:
                      metadata:
                        type: object
                        required:
                          - name
                        properties:
                          name:
                            type: string
                            minLength: 1
                            maxLength: 63
                            x-kubernetes-validations:
                              - rule: self.matches(r'^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                                message: The name has only lower case letters, digits and -, and begins and ends with a letter or a digit.
                                reason: FieldValueInvalid
                          labels:
                            type: object
                            maxProperties: 64
                            x-kubernetes-validations:
                              - rule: self.all(key, key.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && key.indexOf('/') <= 253)
                                message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                                reason: FieldValueInvalid
                            additionalProperties:
                              type: string
                              maxLength: 63
                              x-kubernetes-validations:
                                - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                                  message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                                  reason: FieldValueInvalid
                        x-kubernetes-preserve-unknown-fields: true
                      spec:
                        type: object
                        properties: {}
                        x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-preserve-unknown-fields: true
                serviceName:
                  type: string
                  maxLength: 63
                  x-kubernetes-validations:
                    - rule: self == '' || self.matches(r'^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      message: The name of a Service has only lower case letters, digits and -, and begins and ends with a letter or a digit.
                      reason: FieldValueInvalid
                    - rule: self == oldSelf || !oldSelf.matches(r'^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                      message: The service name cannot be changed, because pods that are there keep the name in DNS that they have.
                      reason: FieldValueInvalid
                podManagementPolicy:
                  type: string
                  enum:
                    - OrderedReady
                    - Parallel
                scaleStrategy:
                  type: object
                  properties:
                    createBatch:
                      description: How many pods the first creation makes at a time; the next batch comes when the one before is available. A percentage is rounded up; absent means all.
                      x-kubernetes-validations:
                        - rule: "type(self) == int ? self >= 0 : self.matches(r'^[0-9]+%$')"
                          message: The value is a count from 0 up or a percentage, such as 2 or 25%.
                          reason: FieldValueInvalid
                      maximum: 2147483647
                      maxLength: 12
                      x-kubernetes-int-or-string: true
                updateStrategy:
                  type: object
                  properties:
                    type:
                      type: string
                      enum:
                        - RollingUpdate
                        - OnDelete
                        - InplaceUpdate
                        - HotPatchUpdate
                    rollingUpdate:
                      type: object
                      x-kubernetes-validations:
                        - rule: '!has(self.maxUnavailable) || !has(self.maxSurge) || !(self.maxUnavailable == 0 || self.maxUnavailable == "0%") || !(self.maxSurge == 0 || self.maxSurge == "0%")'
                          message: maxUnavailable and maxSurge cannot both be zero, because no pod could ever be updated.
                          reason: FieldValueInvalid
                          fieldPath: .maxUnavailable
                      properties:
                        partition:
                          description: "How many pods stay old, from the lowest ordinal up: where none is reserved, the lowest that may be updated."
                          x-kubernetes-validations:
                            - rule: "type(self) == int ? self >= 0 : self.matches(r'^0*([0-9]{1,2}|100)%$')"
                              message: The value is a count from 0 up or a percentage from 0% to 100%, such as 2 or 25%.
                              reason: FieldValueInvalid
                          maximum: 2147483647
                          maxLength: 12
                          x-kubernetes-int-or-string: true
                        maxUnavailable:
                          description: Absent means 25 %.
                          x-kubernetes-validations:
                            - rule: "type(self) == int ? self >= 0 : self.matches(r'^0*([0-9]{1,2}|100)%$')"
                              message: The value is a count from 0 up or a percentage from 0% to 100%, such as 2 or 25%.
                              reason: FieldValueInvalid
                          maximum: 2147483647
                          maxLength: 12
                          x-kubernetes-int-or-string: true
                        maxSurge:
                          description: Absent means 0; only with Parallel and not OnDelete.
                          x-kubernetes-validations:
                            - rule: "type(self) == int ? self >= 0 : self.matches(r'^[0-9]+%$')"
                              message: The value is a count from 0 up or a percentage, such as 2 or 25%.
                              reason: FieldValueInvalid
                          maximum: 2147483647
                          maxLength: 12
                          x-kubernetes-int-or-string: true
                    paused:
                      description: Stops updates; scaling and healing go on.
                      type: boolean
                    inPlaceUpdateStrategy:
                      type: object
                      properties:
                        gracePeriodSeconds:
                          description: Seconds between taking a pod out of service and changing its images.
                          type: integer
                          minimum: 0
                          maximum: 2147483647
                          format: int32
                        policy:
                          description: "The order in which the containers of one pod change: all at once (DisOrdered, also where absent), or as the template lists them, each when the one before runs its new image (OrderedUpdated) and is ready (OrderedReady)."
                          type: string
                          enum:
                            - DisOrdered
                            - OrderedReady
                            - OrderedUpdated
                        fallback:
                          description: What to do with a change that cannot be made in place; absent means Recreate.
                          type: string
                          enum:
                            - Recreate
                            - Fail
                    canary:
                      type: object
                      required:
                        - steps
                      properties:
                        steps:
                          maxItems: 256
                          type: array
                          x-kubernetes-list-type: atomic
                          items:
                            type: object
                            x-kubernetes-validations:
                              - rule: has(self.partition) || has(self.pause) || has(self.hook)
                                message: 'A step needs at least one of partition, pause (write "pause: {}" to wait for a person) and hook.'
                                reason: FieldValueRequired
                              - rule: "!has(self.onFailure) || has(self.hook)"
                                message: "onFailure says what follows when the hook of its step fails: it needs a hook."
                                reason: FieldValueInvalid
                                fieldPath: .onFailure
                            properties:
                              partition:
                                description: "How many pods stay at the old revision in this step: a count, or a percentage from 0% to 100%."
                                minimum: 0
                                maximum: 2147483647
                                maxLength: 12
                                pattern: ^0*([0-9]{1,2}|100)%$
                                x-kubernetes-int-or-string: true
                              pause:
                                type: object
                                properties:
                                  duration:
                                    description: Seconds; absent means until a person resumes.
                                    type: integer
                                    minimum: 0
                                    maximum: 2147483647
                                    format: int32
                              hook:
                                type: object
                                required:
                                  - templateName
                                properties:
                                  templateName:
                                    type: string
                                    minLength: 1
                                    maxLength: 253
                                    description: Name of a HookTemplate in the same namespace.
                                  args:
                                    maxItems: 64
                                    type: array
                                    items:
                                      type: object
                                      required:
                                        - name
                                        - value
                                      properties:
                                        name:
                                          type: string
                                          minLength: 1
                                          maxLength: 253
                                        value:
                                          type: string
                                          maxLength: 65536
                                  activeDeadlineSeconds:
                                    description: Past it the run ends with Error; wins over the one of the template.
                                    type: integer
                                    minimum: 1
                                    maximum: 2147483647
                                    format: int32
                                  ttlSecondsAfterFinished:
                                    description: When a finished run is deleted; wins over the one of the template.
                                    type: integer
                                    minimum: 0
                                    maximum: 2147483647
                                    format: int32
                              onFailure:
                                description: "What follows when the hook of this step fails: the rollout pauses until a person decides (pause, also where absent), or all pods go back (abort)."
                                type: string
                                enum:
                                  - pause
                                  - abort
                preDeleteUpdateStrategy:
                  type: object
                  properties:
                    hook:
                      type: object
                      required:
                        - templateName
                      properties:
                        templateName:
                          type: string
                          minLength: 1
                          maxLength: 253
                          description: Name of a HookTemplate in the same namespace.
                        args:
                          maxItems: 64
                          type: array
                          items:
                            type: object
                            required:
                              - name
                              - value
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 253
                              value:
                                type: string
                                maxLength: 65536
                        activeDeadlineSeconds:
                          description: Past it the run ends with Error; wins over the one of the template.
                          type: integer
                          minimum: 1
                          maximum: 2147483647
                          format: int32
                        ttlSecondsAfterFinished:
                          description: When a finished run is deleted; wins over the one of the template.
                          type: integer
                          minimum: 0
                          maximum: 2147483647
                          format: int32
                    retry:
                      type: boolean
                preInplaceUpdateStrategy:
                  type: object
                  properties:
                    hook:
                      type: object
                      required:
                        - templateName
                      properties:
                        templateName:
                          type: string
                          minLength: 1
                          maxLength: 253
                          description: Name of a HookTemplate in the same namespace.
                        args:
                          maxItems: 64
                          type: array
                          items:
                            type: object
                            required:
                              - name
                              - value
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 253
                              value:
                                type: string
                                maxLength: 65536
                        activeDeadlineSeconds:
                          description: Past it the run ends with Error; wins over the one of the template.
                          type: integer
                          minimum: 1
                          maximum: 2147483647
                          format: int32
                        ttlSecondsAfterFinished:
                          description: When a finished run is deleted; wins over the one of the template.
                          type: integer
                          minimum: 0
                          maximum: 2147483647
                          format: int32
                    retry:
                      type: boolean
                postInplaceUpdateStrategy:
                  type: object
                  properties:
                    hook:
                      type: object
                      required:
                        - templateName
                      properties:
                        templateName:
                          type: string
                          minLength: 1
                          maxLength: 253
                          description: Name of a HookTemplate in the same namespace.
                        args:
                          maxItems: 64
                          type: array
                          items:
                            type: object
                            required:
                              - name
                              - value
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 253
                              value:
                                type: string
                                maxLength: 65536
                        activeDeadlineSeconds:
                          description: Past it the run ends with Error; wins over the one of the template.
                          type: integer
                          minimum: 1
                          maximum: 2147483647
                          format: int32
                        ttlSecondsAfterFinished:
                          description: When a finished run is deleted; wins over the one of the template.
                          type: integer
                          minimum: 0
                          maximum: 2147483647
                          format: int32
                    retry:
                      type: boolean
                revisionHistoryLimit:
                  description: How many revisions no pod uses are kept; absent means 10.
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                progressDeadlineSeconds:
                  description: Seconds without progress after which Progressing turns False; pauses and gates do not count.
                  type: integer
                  minimum: 1
                  maximum: 2147483647
                  format: int32
                disableReadinessGate:
                  description: "True: pods get no readiness gate of ours."
                  type: boolean
                reserveOrders:
                  description: Ordinals that are never used; higher ones are used instead.
                  maxItems: 10000
                  type: array
                  items:
                    type: integer
                    minimum: 0
                    maximum: 2147483647
                    format: int32
            status:
              default:
                observedGeneration: -1
              type: object
              properties:
                observedGeneration:
                  type: integer
                  minimum: -1
                  format: int64
                replicas:
                  description: Active pods.
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                readyReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                availableReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                updatedReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                updatedReadyReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                waitingReplicas:
                  description: Pods that wait for a gate.
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                updatingReplicas:
                  description: Pods in the middle of an in-place update.
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                unavailableReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                moving:
                  description: True while pods are being moved.
                  type: boolean
                updateStrategy:
                  description: What spec.updateStrategy comes to, absent fields and percentages resolved.
                  type: object
                  required:
                    - type
                    - partition
                    - maxUnavailable
                    - maxSurge
                  properties:
                    type:
                      type: string
                      maxLength: 64
                    partition:
                      type: integer
                      description: How many pods are kept at the old revision now, by the spec or by the current step.
                      minimum: 0
                      maximum: 2147483647
                      format: int32
                    maxUnavailable:
                      type: integer
                      minimum: 0
                      maximum: 2147483647
                      format: int32
                    maxSurge:
                      type: integer
                      minimum: 0
                      maximum: 2147483647
                      format: int32
                createdInFull:
                  description: True once all pods of the first creation were there; createBatch counts no more.
                  type: boolean
                currentRevision:
                  type: string
                  maxLength: 253
                updateRevision:
                  type: string
                  maxLength: 253
                collisionCount:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                labelSelector:
                  type: string
                  maxLength: 1048576
                conditions:
                  maxItems: 64
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    type: object
                    required:
                      - type
                      - status
                    properties:
                      type:
                        type: string
                        minLength: 1
                        maxLength: 316
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      reason:
                        type: string
                        maxLength: 1024
                      message:
                        type: string
                        maxLength: 32768
                      lastTransitionTime:
                        type: string
                        maxLength: 64
                        format: date-time
                      observedGeneration:
                        type: integer
                        minimum: 0
                        format: int64
                pauseConditions:
                  maxItems: 16
                  type: array
                  items:
                    type: object
                    required:
                      - reason
                    properties:
                      reason:
                        type: string
                        enum:
                          - PausedByUser
                          - PausedByCanaryPauseStep
                          - PausedByStepBasedHook
                          - PausedByPrewarm
                          - PausedByLostRun
                      startTime:
                        type: string
                        maxLength: 64
                        format: date-time
                currentStepIndex:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
                currentStepHash:
                  type: string
                  maxLength: 253
                canary:
                  type: object
                  properties:
                    revision:
                      description: "The stable revision: the last that went through all steps."
                      type: string
                      maxLength: 253
                    pauseStartTime:
                      type: string
                      maxLength: 64
                      format: date-time
                    currentStepHookRun:
                      type: string
                      maxLength: 253
                consumedResume:
                  description: Values of the resume annotation that were acted upon, the oldest first.
                  maxItems: 20
                  type: array
                  items:
                    type: string
                    maxLength: 512
                preDeleteHookCondition:
                  maxItems: 10000
                  type: array
                  items:
                    type: object
                    required:
                      - podName
                    properties:
                      podName:
                        type: string
                        maxLength: 253
                      startTime:
                        type: string
                        maxLength: 64
                        format: date-time
                      phase:
                        type: string
                        enum:
                          - Pending
                          - Running
                          - Successful
                          - Failed
                          - Error
                          - Inconclusive
                          - Terminated
                          - Skipped
                preInplaceHookCondition:
                  maxItems: 10000
                  type: array
                  items:
                    type: object
                    required:
                      - podName
                    properties:
                      podName:
                        type: string
                        maxLength: 253
                      startTime:
                        type: string
                        maxLength: 64
                        format: date-time
                      phase:
                        type: string
                        enum:
                          - Pending
                          - Running
                          - Successful
                          - Failed
                          - Error
                          - Inconclusive
                          - Terminated
                          - Skipped
                postInplaceHookCondition:
                  maxItems: 10000
                  type: array
                  items:
                    type: object
                    required:
                      - podName
                    properties:
                      podName:
                        type: string
                        maxLength: 253
                      startTime:
                        type: string
                        maxLength: 64
                        format: date-time
                      phase:
                        type: string
                        enum:
                          - Pending
                          - Running
                          - Successful
                          - Failed
                          - Error
                          - Inconclusive
                          - Terminated
                          - Skipped
                currentReplicas:
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: hooktemplates.tkex.tencent.com
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: tkex.tencent.com
  names:
    kind: HookTemplate
    listKind: HookTemplateList
    plural: hooktemplates
    singular: hooktemplate
  scope: Namespaced
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      schema:
        openAPIV3Schema:
          description: Checks that must succeed before a rollout or a pod moves on.
          type: object
          required:
            - spec
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required:
                - metrics
              properties:
                args:
                  maxItems: 64
                  type: array
                  items:
                    type: object
                    required:
                      - name
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 253
                      value:
                        type: string
                        maxLength: 65536
                metrics:
                  minItems: 1
                  maxItems: 64
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  items:
                    type: object
                    required:
                      - name
                      - provider
                    x-kubernetes-validations:
                      - rule: "!has(self.count) || self.count <= 1 || has(self.interval)"
                        message: A metric with a count above 1 needs an interval.
                        reason: FieldValueRequired
                        fieldPath: .interval
                      - rule: "!has(self.count) || self.count == 0 || !has(self.failureLimit) || self.failureLimit <= self.count"
                        message: failureLimit cannot exceed count, because it could never be reached.
                        reason: FieldValueInvalid
                        fieldPath: .failureLimit
                      - rule: "!has(self.count) || self.count == 0 || !has(self.successfulLimit) || self.successfulLimit <= self.count"
                        message: successfulLimit cannot exceed count, because it could never be reached.
                        reason: FieldValueInvalid
                        fieldPath: .successfulLimit
                      - rule: "!has(self.count) || self.count == 0 || !has(self.inconclusiveLimit) || self.inconclusiveLimit <= self.count"
                        message: inconclusiveLimit cannot exceed count, because it could never be reached.
                        reason: FieldValueInvalid
                        fieldPath: .inconclusiveLimit
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 253
                      interval:
                        description: Between measurements, such as 30s; needed where count is above 1.
                        type: string
                        maxLength: 64
                        x-kubernetes-validations:
                          - rule: self.matches(r'^\+?(0|(([0-9]+\.?[0-9]*|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$')
                            message: A duration is a number with a unit, such as 30s, 500ms or 1h30m.
                            reason: FieldValueInvalid
                      initialDelay:
                        type: string
                        maxLength: 64
                        x-kubernetes-validations:
                          - rule: self.matches(r'^\+?(0|(([0-9]+\.?[0-9]*|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$')
                            message: A duration is a number with a unit, such as 30s, 500ms or 1h30m.
                            reason: FieldValueInvalid
                      count:
                        description: Measurements; 0 or absent means 1, or without end where an interval is given.
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      successfulLimit:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      consecutiveSuccessfulLimit:
                        type: integer
                        minimum: 1
                        maximum: 2147483647
                        format: int32
                      failureLimit:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      inconclusiveLimit:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      consecutiveErrorLimit:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      successCondition:
                        type: string
                        maxLength: 4096
                      failureCondition:
                        type: string
                        maxLength: 4096
                      provider:
                        type: object
                        x-kubernetes-validations:
                          - rule: "[has(self.web), has(self.prometheus), has(self.kubernetes), has(self.job), has(self.exec)].exists_one(given, given)"
                            message: A provider needs exactly one of web, prometheus, kubernetes, job and exec.
                            reason: FieldValueInvalid
                        properties:
                          web:
                            type: object
                            required:
                              - url
                            x-kubernetes-validations:
                              - rule: "!has(self.body) || (has(self.method) && !(self.method in ['GET', 'HEAD']))"
                                message: A GET or HEAD has no body.
                                reason: FieldValueInvalid
                                fieldPath: .body
                              - rule: "!has(self.jsonPath) || self.jsonPath == '' || !has(self.method) || self.method != 'HEAD'"
                                message: The answer to a HEAD has no body to look at.
                                reason: FieldValueInvalid
                                fieldPath: .jsonPath
                            properties:
                              url:
                                type: string
                                minLength: 1
                                maxLength: 65536
                                description: May hold {{ args.NAME }}.
                              method:
                                description: GET when absent.
                                type: string
                                enum:
                                  - GET
                                  - HEAD
                                  - POST
                                  - PUT
                                  - PATCH
                                  - DELETE
                              headers:
                                maxItems: 64
                                type: array
                                items:
                                  type: object
                                  required:
                                    - key
                                  x-kubernetes-validations:
                                    - rule: has(self.value) != has(self.valueFrom)
                                      message: A header needs either a value or valueFrom.
                                      reason: FieldValueInvalid
                                  properties:
                                    key:
                                      type: string
                                      minLength: 1
                                      maxLength: 256
                                    value:
                                      type: string
                                      maxLength: 65536
                                      description: May hold {{ args.NAME }}.
                                    valueFrom:
                                      type: object
                                      required:
                                        - secretKeyRef
                                      properties:
                                        secretKeyRef:
                                          type: object
                                          required:
                                            - name
                                            - key
                                          properties:
                                            name:
                                              type: string
                                              minLength: 1
                                              maxLength: 253
                                            key:
                                              type: string
                                              minLength: 1
                                              maxLength: 253
                              body:
                                type: string
                                maxLength: 65536
                                description: May hold {{ args.NAME }}.
                              expectedStatuses:
                                description: Good statuses, any 2xx when absent. Without a jsonPath the status then is the result.
                                minItems: 1
                                maxItems: 32
                                type: array
                                items:
                                  type: integer
                                  x-kubernetes-validations:
                                    - rule: self < 300 || self > 399
                                      message: A redirect is followed, it cannot be expected.
                                      reason: FieldValueInvalid
                                  minimum: 100
                                  maximum: 599
                                  format: int32
                              timeoutSeconds:
                                description: Absent or 0 means 10.
                                type: integer
                                minimum: 0
                                maximum: 2147483647
                                format: int32
                              jsonPath:
                                description: kubectl's syntax, such as {$.age}.
                                type: string
                                maxLength: 4096
                              tls:
                                type: object
                                properties:
                                  ca:
                                    description: Certificates in PEM that are trusted, instead of those of the system.
                                    type: string
                                    maxLength: 65536
                                  caSecret:
                                    description: The same from a Secret.
                                    type: object
                                    required:
                                      - name
                                      - key
                                    properties:
                                      name:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                      key:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                  insecureSkipVerify:
                                    description: "True: any certificate will do. For tests only."
                                    type: boolean
                          prometheus:
                            type: object
                            x-kubernetes-validations:
                              - rule: "!(has(self.bearerTokenSecret) && has(self.basicAuth))"
                                message: Either bearerTokenSecret or basicAuth, not both.
                                reason: FieldValueInvalid
                            properties:
                              address:
                                type: string
                                maxLength: 65536
                                description: May hold {{ args.NAME }}.
                              query:
                                type: string
                                maxLength: 65536
                                description: May hold {{ args.NAME }}.
                              timeoutSeconds:
                                description: Absent or 0 means 30.
                                type: integer
                                minimum: 0
                                maximum: 2147483647
                                format: int32
                              bearerTokenSecret:
                                type: object
                                required:
                                  - name
                                  - key
                                properties:
                                  name:
                                    type: string
                                    minLength: 1
                                    maxLength: 253
                                  key:
                                    type: string
                                    minLength: 1
                                    maxLength: 253
                              basicAuth:
                                type: object
                                required:
                                  - username
                                  - password
                                properties:
                                  username:
                                    type: object
                                    required:
                                      - name
                                      - key
                                    properties:
                                      name:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                      key:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                  password:
                                    type: object
                                    required:
                                      - name
                                      - key
                                    properties:
                                      name:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                      key:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                              tls:
                                type: object
                                properties:
                                  ca:
                                    description: Certificates in PEM that are trusted, instead of those of the system.
                                    type: string
                                    maxLength: 65536
                                  caSecret:
                                    description: The same from a Secret.
                                    type: object
                                    required:
                                      - name
                                      - key
                                    properties:
                                      name:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                      key:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                  insecureSkipVerify:
                                    description: "True: any certificate will do. For tests only."
                                    type: boolean
                              emptyResult:
                                description: "What an answer without any series means; Inconclusive when absent. Evaluate: the conditions see []."
                                type: string
                                enum:
                                  - Inconclusive
                                  - Successful
                                  - Failed
                                  - Error
                                  - Evaluate
                          kubernetes:
                            type: object
                            required:
                              - function
                              - fields
                            properties:
                              function:
                                type: string
                                enum:
                                  - get
                                  - patch
                              fields:
                                maxItems: 64
                                type: array
                                items:
                                  type: object
                                  required:
                                    - path
                                    - value
                                  properties:
                                    path:
                                      type: string
                                      maxLength: 4096
                                    value:
                                      type: string
                                      maxLength: 65536
                          job:
                            type: object
                            required:
                              - spec
                            properties:
                              metadata:
                                type: object
                                properties:
                                  labels:
                                    type: object
                                    maxProperties: 64
                                    x-kubernetes-validations:
                                      - rule: self.all(key, key.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && key.indexOf('/') <= 253)
                                        message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                                        reason: FieldValueInvalid
                                    additionalProperties:
                                      type: string
                                      maxLength: 63
                                      x-kubernetes-validations:
                                        - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                                          message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                                          reason: FieldValueInvalid
                                  annotations:
                                    type: object
                                    maxProperties: 64
                                    additionalProperties:
                                      type: string
                                      maxLength: 65536
                              spec:
                                type: object
                                required:
                                  - template
                                description: A JobSpec. {{ args.NAME }} may stand in command, args and values of env; restartPolicy is Never when absent.
                                properties:
                                  template:
                                    type: object
                                    required:
                                      - spec
                                    properties:
                                      metadata:
                                        type: object
                                        properties:
                                          labels:
                                            type: object
                                            maxProperties: 64
                                            x-kubernetes-validations:
                                              - rule: self.all(key, key.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && key.indexOf('/') <= 253)
                                                message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                                                reason: FieldValueInvalid
                                            additionalProperties:
                                              type: string
                                              maxLength: 63
                                              x-kubernetes-validations:
                                                - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                                                  message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                                                  reason: FieldValueInvalid
                                          annotations:
                                            type: object
                                            maxProperties: 4096
                                            additionalProperties:
                                              type: string
                                              maxLength: 262144
                                        x-kubernetes-preserve-unknown-fields: true
                                      spec:
                                        type: object
                                        required:
                                          - containers
                                        properties:
                                          containers:
                                            minItems: 1
                                            maxItems: 128
                                            type: array
                                            x-kubernetes-list-type: map
                                            x-kubernetes-list-map-keys:
                                              - name
                                            items:
                                              type: object
                                              required:
                                                - name
                                                - image
                                              properties:
                                                name:
                                                  type: string
                                                  minLength: 1
                                                  maxLength: 63
                                                image:
                                                  type: string
                                                  minLength: 1
                                                  maxLength: 4096
                                              x-kubernetes-preserve-unknown-fields: true
                                        x-kubernetes-preserve-unknown-fields: true
                                    x-kubernetes-preserve-unknown-fields: true
                                x-kubernetes-preserve-unknown-fields: true
                          exec:
                            type: object
                            properties:
                              container:
                                type: string
                                maxLength: 63
                              command:
                                maxItems: 256
                                type: array
                                items:
                                  type: string
                                  maxLength: 65536
                policy:
                  description: Absent means Parallel.
                  type: string
                  enum:
                    - Parallel
                    - Ordered
                activeDeadlineSeconds:
                  description: Past it a run ends with Error.
                  type: integer
                  minimum: 1
                  maximum: 2147483647
                  format: int32
                ttlSecondsAfterFinished:
                  description: When a finished run is deleted; absent means never.
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: hookruns.tkex.tencent.com
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: tkex.tencent.com
  names:
    kind: HookRun
    listKind: HookRunList
    plural: hookruns
    singular: hookrun
  scope: Namespaced
  versions:
    - name: v1alpha1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: PHASE
          type: string
          jsonPath: .status.phase
          description: Where the run stands.
        - name: METRIC
          type: string
          jsonPath: .status.metric
          description: What broke, or is waited for.
        - name: VALUE
          type: string
          jsonPath: .status.value
          description: What was last measured of it.
        - name: NEXT
          type: string
          jsonPath: .status.nextMeasurementAt
          description: When something is measured next.
        - name: AGE
          type: date
          jsonPath: .metadata.creationTimestamp
      subresources:
        status: {}
      schema:
        openAPIV3Schema:
          description: One run of the checks of a HookTemplate, with its measurements and verdict.
          type: object
          required:
            - spec
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required:
                - metrics
              properties:
                args:
                  maxItems: 128
                  type: array
                  items:
                    type: object
                    required:
                      - name
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 253
                      value:
                        type: string
                        maxLength: 65536
                metrics:
                  minItems: 1
                  maxItems: 64
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  items:
                    type: object
                    required:
                      - name
                      - provider
                    x-kubernetes-validations:
                      - rule: "!has(self.count) || self.count <= 1 || has(self.interval)"
                        message: A metric with a count above 1 needs an interval.
                        reason: FieldValueRequired
                        fieldPath: .interval
                      - rule: "!has(self.count) || self.count == 0 || !has(self.failureLimit) || self.failureLimit <= self.count"
                        message: failureLimit cannot exceed count, because it could never be reached.
                        reason: FieldValueInvalid
                        fieldPath: .failureLimit
                      - rule: "!has(self.count) || self.count == 0 || !has(self.successfulLimit) || self.successfulLimit <= self.count"
                        message: successfulLimit cannot exceed count, because it could never be reached.
                        reason: FieldValueInvalid
                        fieldPath: .successfulLimit
                      - rule: "!has(self.count) || self.count == 0 || !has(self.inconclusiveLimit) || self.inconclusiveLimit <= self.count"
                        message: inconclusiveLimit cannot exceed count, because it could never be reached.
                        reason: FieldValueInvalid
                        fieldPath: .inconclusiveLimit
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 253
                      interval:
                        description: Between measurements, such as 30s; needed where count is above 1.
                        type: string
                        maxLength: 64
                        x-kubernetes-validations:
                          - rule: self.matches(r'^\+?(0|(([0-9]+\.?[0-9]*|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$')
                            message: A duration is a number with a unit, such as 30s, 500ms or 1h30m.
                            reason: FieldValueInvalid
                      initialDelay:
                        type: string
                        maxLength: 64
                        x-kubernetes-validations:
                          - rule: self.matches(r'^\+?(0|(([0-9]+\.?[0-9]*|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$')
                            message: A duration is a number with a unit, such as 30s, 500ms or 1h30m.
                            reason: FieldValueInvalid
                      count:
                        description: Measurements; 0 or absent means 1, or without end where an interval is given.
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      successfulLimit:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      consecutiveSuccessfulLimit:
                        type: integer
                        minimum: 1
                        maximum: 2147483647
                        format: int32
                      failureLimit:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      inconclusiveLimit:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      consecutiveErrorLimit:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      successCondition:
                        type: string
                        maxLength: 4096
                      failureCondition:
                        type: string
                        maxLength: 4096
                      provider:
                        type: object
                        x-kubernetes-validations:
                          - rule: "[has(self.web), has(self.prometheus), has(self.kubernetes), has(self.job), has(self.exec)].exists_one(given, given)"
                            message: A provider needs exactly one of web, prometheus, kubernetes, job and exec.
                            reason: FieldValueInvalid
                        properties:
                          web:
                            type: object
                            required:
                              - url
                            x-kubernetes-validations:
                              - rule: "!has(self.body) || (has(self.method) && !(self.method in ['GET', 'HEAD']))"
                                message: A GET or HEAD has no body.
                                reason: FieldValueInvalid
                                fieldPath: .body
                              - rule: "!has(self.jsonPath) || self.jsonPath == '' || !has(self.method) || self.method != 'HEAD'"
                                message: The answer to a HEAD has no body to look at.
                                reason: FieldValueInvalid
                                fieldPath: .jsonPath
                            properties:
                              url:
                                type: string
                                minLength: 1
                                maxLength: 65536
                                description: May hold {{ args.NAME }}.
                              method:
                                description: GET when absent.
                                type: string
                                enum:
                                  - GET
                                  - HEAD
                                  - POST
                                  - PUT
                                  - PATCH
                                  - DELETE
                              headers:
                                maxItems: 64
                                type: array
                                items:
                                  type: object
                                  required:
                                    - key
                                  x-kubernetes-validations:
                                    - rule: has(self.value) != has(self.valueFrom)
                                      message: A header needs either a value or valueFrom.
                                      reason: FieldValueInvalid
                                  properties:
                                    key:
                                      type: string
                                      minLength: 1
                                      maxLength: 256
                                    value:
                                      type: string
                                      maxLength: 65536
                                      description: May hold {{ args.NAME }}.
                                    valueFrom:
                                      type: object
                                      required:
                                        - secretKeyRef
                                      properties:
                                        secretKeyRef:
                                          type: object
                                          required:
                                            - name
                                            - key
                                          properties:
                                            name:
                                              type: string
                                              minLength: 1
                                              maxLength: 253
                                            key:
                                              type: string
                                              minLength: 1
                                              maxLength: 253
                              body:
                                type: string
                                maxLength: 65536
                                description: May hold {{ args.NAME }}.
                              expectedStatuses:
                                description: Good statuses, any 2xx when absent. Without a jsonPath the status then is the result.
                                minItems: 1
                                maxItems: 32
                                type: array
                                items:
                                  type: integer
                                  x-kubernetes-validations:
                                    - rule: self < 300 || self > 399
                                      message: A redirect is followed, it cannot be expected.
                                      reason: FieldValueInvalid
                                  minimum: 100
                                  maximum: 599
                                  format: int32
                              timeoutSeconds:
                                description: Absent or 0 means 10.
                                type: integer
                                minimum: 0
                                maximum: 2147483647
                                format: int32
                              jsonPath:
                                description: kubectl's syntax, such as {$.age}.
                                type: string
                                maxLength: 4096
                              tls:
                                type: object
                                properties:
                                  ca:
                                    description: Certificates in PEM that are trusted, instead of those of the system.
                                    type: string
                                    maxLength: 65536
                                  caSecret:
                                    description: The same from a Secret.
                                    type: object
                                    required:
                                      - name
                                      - key
                                    properties:
                                      name:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                      key:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                  insecureSkipVerify:
                                    description: "True: any certificate will do. For tests only."
                                    type: boolean
                          prometheus:
                            type: object
                            x-kubernetes-validations:
                              - rule: "!(has(self.bearerTokenSecret) && has(self.basicAuth))"
                                message: Either bearerTokenSecret or basicAuth, not both.
                                reason: FieldValueInvalid
                            properties:
                              address:
                                type: string
                                maxLength: 65536
                                description: May hold {{ args.NAME }}.
                              query:
                                type: string
                                maxLength: 65536
                                description: May hold {{ args.NAME }}.
                              timeoutSeconds:
                                description: Absent or 0 means 30.
                                type: integer
                                minimum: 0
                                maximum: 2147483647
                                format: int32
                              bearerTokenSecret:
                                type: object
                                required:
                                  - name
                                  - key
                                properties:
                                  name:
                                    type: string
                                    minLength: 1
                                    maxLength: 253
                                  key:
                                    type: string
                                    minLength: 1
                                    maxLength: 253
                              basicAuth:
                                type: object
                                required:
                                  - username
                                  - password
                                properties:
                                  username:
                                    type: object
                                    required:
                                      - name
                                      - key
                                    properties:
                                      name:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                      key:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                  password:
                                    type: object
                                    required:
                                      - name
                                      - key
                                    properties:
                                      name:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                      key:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                              tls:
                                type: object
                                properties:
                                  ca:
                                    description: Certificates in PEM that are trusted, instead of those of the system.
                                    type: string
                                    maxLength: 65536
                                  caSecret:
                                    description: The same from a Secret.
                                    type: object
                                    required:
                                      - name
                                      - key
                                    properties:
                                      name:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                      key:
                                        type: string
                                        minLength: 1
                                        maxLength: 253
                                  insecureSkipVerify:
                                    description: "True: any certificate will do. For tests only."
                                    type: boolean
                              emptyResult:
                                description: "What an answer without any series means; Inconclusive when absent. Evaluate: the conditions see []."
                                type: string
                                enum:
                                  - Inconclusive
                                  - Successful
                                  - Failed
                                  - Error
                                  - Evaluate
                          kubernetes:
                            type: object
                            required:
                              - function
                              - fields
                            properties:
                              function:
                                type: string
                                enum:
                                  - get
                                  - patch
                              fields:
                                maxItems: 64
                                type: array
                                items:
                                  type: object
                                  required:
                                    - path
                                    - value
                                  properties:
                                    path:
                                      type: string
                                      maxLength: 4096
                                    value:
                                      type: string
                                      maxLength: 65536
                          job:
                            type: object
                            required:
                              - spec
                            properties:
                              metadata:
                                type: object
                                properties:
                                  labels:
                                    type: object
                                    maxProperties: 64
                                    x-kubernetes-validations:
                                      - rule: self.all(key, key.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && key.indexOf('/') <= 253)
                                        message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                                        reason: FieldValueInvalid
                                    additionalProperties:
                                      type: string
                                      maxLength: 63
                                      x-kubernetes-validations:
                                        - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                                          message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                                          reason: FieldValueInvalid
                                  annotations:
                                    type: object
                                    maxProperties: 64
                                    additionalProperties:
                                      type: string
                                      maxLength: 65536
                              spec:
                                type: object
                                required:
                                  - template
                                description: A JobSpec. {{ args.NAME }} may stand in command, args and values of env; restartPolicy is Never when absent.
                                properties:
                                  template:
                                    type: object
                                    required:
                                      - spec
                                    properties:
                                      metadata:
                                        type: object
                                        properties:
                                          labels:
                                            type: object
                                            maxProperties: 64
                                            x-kubernetes-validations:
                                              - rule: self.all(key, key.matches(r'^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && key.indexOf('/') <= 253)
                                                message: The key of a label is a name of at most 63 letters, digits, -, _ and ., such as tier, or such a name after a DNS name and a slash.
                                                reason: FieldValueInvalid
                                            additionalProperties:
                                              type: string
                                              maxLength: 63
                                              x-kubernetes-validations:
                                                - rule: self.matches(r'^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$')
                                                  message: The value of a label has only letters, digits, -, _ and ., and begins and ends with a letter or a digit where it is not empty.
                                                  reason: FieldValueInvalid
                                          annotations:
                                            type: object
                                            maxProperties: 4096
                                            additionalProperties:
                                              type: string
                                              maxLength: 262144
                                        x-kubernetes-preserve-unknown-fields: true
                                      spec:
                                        type: object
                                        required:
                                          - containers
                                        properties:
                                          containers:
                                            minItems: 1
                                            maxItems: 128
                                            type: array
                                            x-kubernetes-list-type: map
                                            x-kubernetes-list-map-keys:
                                              - name
                                            items:
                                              type: object
                                              required:
                                                - name
                                                - image
                                              properties:
                                                name:
                                                  type: string
                                                  minLength: 1
                                                  maxLength: 63
                                                image:
                                                  type: string
                                                  minLength: 1
                                                  maxLength: 4096
                                              x-kubernetes-preserve-unknown-fields: true
                                        x-kubernetes-preserve-unknown-fields: true
                                    x-kubernetes-preserve-unknown-fields: true
                                x-kubernetes-preserve-unknown-fields: true
                          exec:
                            type: object
                            properties:
                              container:
                                type: string
                                maxLength: 63
                              command:
                                maxItems: 256
                                type: array
                                items:
                                  type: string
                                  maxLength: 65536
                policy:
                  description: Parallel or Ordered; absent means Parallel.
                  type: string
                  maxLength: 64
                terminate:
                  description: True ends the run; metrics that never started are skipped.
                  type: boolean
                activeDeadlineSeconds:
                  description: Past it a run ends with Error.
                  type: integer
                  minimum: 1
                  maximum: 2147483647
                  format: int32
                ttlSecondsAfterFinished:
                  description: When a finished run is deleted; absent means never.
                  type: integer
                  minimum: 0
                  maximum: 2147483647
                  format: int32
            status:
              type: object
              properties:
                phase:
                  type: string
                  enum:
                    - Pending
                    - Running
                    - Successful
                    - Failed
                    - Error
                    - Inconclusive
                    - Terminated
                    - Skipped
                message:
                  type: string
                  maxLength: 32768
                startedAt:
                  type: string
                  maxLength: 64
                  format: date-time
                finishedAt:
                  type: string
                  maxLength: 64
                  format: date-time
                metric:
                  description: "The metric that tells most: what broke, or is waited for."
                  type: string
                  maxLength: 253
                value:
                  description: What was last measured of it, cut short.
                  type: string
                  maxLength: 1024
                nextMeasurementAt:
                  description: When something is measured next; absent once it ended.
                  type: string
                  maxLength: 64
                  format: date-time
                metricResults:
                  maxItems: 64
                  type: array
                  items:
                    type: object
                    required:
                      - name
                      - phase
                    properties:
                      name:
                        type: string
                        maxLength: 253
                      phase:
                        type: string
                        enum:
                          - Pending
                          - Running
                          - Successful
                          - Failed
                          - Error
                          - Inconclusive
                          - Terminated
                          - Skipped
                      measurements:
                        description: The last ones, the oldest first.
                        maxItems: 64
                        type: array
                        items:
                          type: object
                          required:
                            - phase
                          properties:
                            phase:
                              type: string
                              enum:
                                - Pending
                                - Running
                                - Successful
                                - Failed
                                - Error
                                - Inconclusive
                                - Terminated
                                - Skipped
                            message:
                              type: string
                              maxLength: 32768
                            startedAt:
                              type: string
                              maxLength: 64
                              format: date-time
                            finishedAt:
                              type: string
                              maxLength: 64
                              format: date-time
                            resumeAt:
                              type: string
                              maxLength: 64
                              format: date-time
                            value:
                              type: string
                              maxLength: 65536
                      message:
                        type: string
                        maxLength: 32768
                      count:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      successful:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      failed:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      inconclusive:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      error:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      consecutiveError:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
                      consecutiveSuccessful:
                        type: integer
                        minimum: 0
                        maximum: 2147483647
                        format: int32
