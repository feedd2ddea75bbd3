# Written by `npm run generate` from deploy/delete-protection.ts. Changes belong there.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-delete-protection-workloads
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups:
          - tkex.tencent.com
        apiVersions:
          - v1alpha1
        resources:
          - gamedeployments
          - gamestatefulsets
        operations:
          - DELETE
  variables:
    - name: subject
      expression: request.kind.kind + " " + oldObject.metadata.name
    - name: labels
      expression: "has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
    - name: allow
      expression: variables.labels[?"io.tencent.bcs.dev/deletion-allow"].orValue("")
  validations:
    - expression: variables.allow in ["Always", "Cascading"] || has(namespaceObject.metadata.deletionTimestamp)
      messageExpression: 'variables.subject + " is protected against deletion: set its label io.tencent.bcs.dev/deletion-allow to Always, or to Cascading and scale it to 0."'
      reason: Forbidden
    - expression: variables.allow != "Cascading" || oldObject.spec.replicas == 0 || has(namespaceObject.metadata.deletionTimestamp)
      messageExpression: variables.subject + " is deleted only when it is scaled to 0, because its label io.tencent.bcs.dev/deletion-allow is Cascading; spec.replicas is " + string(oldObject.spec.replicas) + "."
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-delete-protection-workloads
spec:
  policyName: holdfast-delete-protection-workloads
  validationActions:
    - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-delete-protection-hook-templates
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups:
          - tkex.tencent.com
        apiVersions:
          - v1alpha1
        resources:
          - hooktemplates
        operations:
          - DELETE
  variables:
    - name: subject
      expression: request.kind.kind + " " + oldObject.metadata.name
    - name: labels
      expression: "has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
    - name: allow
      expression: variables.labels[?"io.tencent.bcs.dev/deletion-allow"].orValue("")
  validations:
    - expression: variables.allow == "Always" || has(namespaceObject.metadata.deletionTimestamp)
      messageExpression: 'variables.subject + " is protected against deletion: set its label io.tencent.bcs.dev/deletion-allow to Always."'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-delete-protection-hook-templates
spec:
  policyName: holdfast-delete-protection-hook-templates
  validationActions:
    - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-delete-protection-crds
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups:
          - apiextensions.k8s.io
        apiVersions:
          - v1
        resources:
          - customresourcedefinitions
        operations:
          - DELETE
  matchConditions:
    - name: workloads
      expression: oldObject.spec.group == "tkex.tencent.com" && oldObject.spec.names.kind in ["GameDeployment", "GameStatefulSet"]
  variables:
    - name: subject
      expression: request.kind.kind + " " + oldObject.metadata.name
    - name: labels
      expression: "has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
    - name: allow
      expression: variables.labels[?"io.tencent.bcs.dev/deletion-allow"].orValue("")
  validations:
    - expression: variables.allow == "Always"
      messageExpression: 'variables.subject + " is protected against deletion: set its label io.tencent.bcs.dev/deletion-allow to Always. All objects of its kind are deleted with it."'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-delete-protection-crds
spec:
  policyName: holdfast-delete-protection-crds
  validationActions:
    - Deny
