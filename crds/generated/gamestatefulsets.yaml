# Written by `npm run generate` from crds/. Changes belong there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: gamestatefulsets.tkex.tencent.com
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
