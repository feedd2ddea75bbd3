/** Assembles the CustomResourceDefinition of a kind. The API server's own fields (apiVersion, kind, metadata) are added here. */

import { createRequire } from 'node:module';
import { API_VERSION_NAME, VERSION_ANNOTATION } from './api.ts';
import { auditRecordDefinition } from './audit-record.ts';
import { commandDefinition } from './command.ts';
import { computeBackupRepositoryDefinition } from './compute/compute-backup-repository.ts';
import { computeBackupScheduleDefinition } from './compute/compute-backup-schedule.ts';
import { computeClusterDefinition } from './compute/compute-cluster.ts';
import { computeDiskDefinition } from './compute/compute-disk.ts';
import { computeNodeDefinition } from './compute/compute-node.ts';
import { computeNodeBackupDefinition } from './compute/compute-node-backup.ts';
import type { KindDefinition } from './custom-resource.ts';
import { gameDeploymentDefinition } from './game-deployment.ts';
import { gameStatefulSetDefinition } from './game-stateful-set.ts';
import { hookRunDefinition } from './hook-run.ts';
import { hookTemplateDefinition } from './hook-template.ts';
import { imageLoaderDefinition } from './image-loader.ts';
import { notifierDefinition } from './notifier.ts';
import { playerGuardDefinition } from './player-guard.ts';
import { releaseDefinition } from './release/release.ts';
import { toValidation } from './rule.ts';
import { type StructuralSchema, toStructural } from './structural.ts';

const { version } = createRequire(import.meta.url)('#package.json') as { version: string };

/** Every kind that Holdfast defines. */
export const KIND_DEFINITIONS: readonly KindDefinition[] = [
  gameDeploymentDefinition,
  gameStatefulSetDefinition,
  hookTemplateDefinition,
  hookRunDefinition,
  imageLoaderDefinition,
  computeNodeDefinition,
  computeClusterDefinition,
  computeDiskDefinition,
  computeNodeBackupDefinition,
  computeBackupRepositoryDefinition,
  computeBackupScheduleDefinition,
  commandDefinition,
  releaseDefinition,
  notifierDefinition,
  playerGuardDefinition,
  auditRecordDefinition,
];

/** A CustomResourceDefinition as plain JSON. Only the fields that callers read are typed. */
export interface CustomResourceDefinition {
  apiVersion: 'apiextensions.k8s.io/v1';
  kind: 'CustomResourceDefinition';
  metadata: { name: string; annotations: Record<string, string> };
  spec: { versions: { name: string; schema: { openAPIV3Schema: StructuralSchema } }[]; [field: string]: unknown };
}

export function toCustomResourceDefinition(definition: KindDefinition): CustomResourceDefinition {
  const { group, kind, plural, singular, shortNames, scope = 'Namespaced' } = definition;
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}`, annotations: { [VERSION_ANNOTATION]: version } },
    spec: {
      group,
      names: { kind, listKind: `${kind}List`, plural, singular, ...(shortNames && { shortNames }) },
      scope,
      versions: [toVersion(definition)],
    },
  };
}

function toVersion(definition: KindDefinition) {
  return {
    name: API_VERSION_NAME,
    served: true,
    storage: true,
    ...(definition.columns.length > 0 ? { additionalPrinterColumns: definition.columns } : {}),
    subresources: { status: {}, ...(definition.hasScale ? { scale: SCALE } : {}) },
    schema: { openAPIV3Schema: toRootSchema(definition) },
  };
}

const SCALE = {
  specReplicasPath: '.spec.replicas',
  statusReplicasPath: '.status.replicas',
  labelSelectorPath: '.status.labelSelector',
};

const STATUS_DESCRIPTION = 'Most recently observed state. Written by the controller.';

function toRootSchema({ kind, spec, status, description, maxNameLength, rules }: KindDefinition): StructuralSchema {
  const name = { type: 'string', maxLength: maxNameLength };
  return {
    description,
    type: 'object',
    required: ['spec'],
    ...(rules && { 'x-kubernetes-validations': rules.map(toValidation) }),
    properties: {
      apiVersion: { type: 'string' },
      kind: { type: 'string' },
      metadata: { type: 'object', ...(maxNameLength === undefined ? {} : { properties: { name } }) },
      spec: { description: `Specification of the ${kind}.`, ...toStructural(spec) },
      ...(status === undefined ? {} : { status: { description: STATUS_DESCRIPTION, ...toStructural(status) } }),
    },
  };
}
