/** HookRun names only need to be unique and readable. Labels identify the purpose of a run. */

import type { HookRun } from '../../crds/hook-run.ts';
import { shortHash } from '../util/hash.ts';

/** Object names are DNS subdomains. */
const MAX_NAME_LENGTH = 253;

export type LifecycleHookType = 'predelete' | 'preinplace' | 'postinplace';

/** Names both the template and the metric of the wait for players. */
export const WAIT_NAME = 'holdfast-players';

/** The wait is its run's only metric. */
export const isWaitRun = ({ spec }: HookRun): boolean => spec.metrics[0]?.name === WAIT_NAME;

interface CanaryRunName {
  updateRevision: string;
  stepIndex: number;
  templateName: string;
  /** Starts at 1 and increases with each retry. */
  attempt: number;
}

interface LifecycleRunName {
  gate: LifecycleHookType;
  podRevision: string;
  /** Instance id of a GameDeployment's pod, ordinal of a GameStatefulSet's. */
  instanceId: string;
  templateName: string;
  /** Taken from the pod's move annotation. */
  attempt: number | string;
}

/** `canary-<updateRevision>-<index>-<template>`. Retries append `-<attempt>`. */
export function canaryRunName({ updateRevision, stepIndex, templateName, attempt }: CanaryRunName): string {
  const parts = ['canary', updateRevision, stepIndex, templateName];
  return fitName(attempt > 1 ? [...parts, attempt] : parts);
}

const BACKGROUND_PREFIX = 'background';

/** `background-<updateRevision>-<template>`. Retries append `-<attempt>`. */
export function backgroundRunName({ updateRevision, templateName, attempt }: Omit<CanaryRunName, 'stepIndex'>): string {
  const parts = [BACKGROUND_PREFIX, updateRevision, templateName];
  return fitName(attempt > 1 ? [...parts, attempt] : parts);
}

export const isBackgroundRunName = (name: string): boolean => name.startsWith(`${BACKGROUND_PREFIX}-`);

/** `<hook type>-<podRevision>-<id>-<template>-<attempt>`. The pod of a Deployment has no revision. */
export function lifecycleRunName({ gate, podRevision, instanceId, templateName, attempt }: LifecycleRunName): string {
  return fitName([gate, ...(podRevision ? [podRevision] : []), instanceId, templateName, attempt]);
}

/** A ReplicaSet's name can be longer than a label value. Its end has the hash. */
export const revisionLabelValue = (revision: string): string => revision.slice(-63).replace(/^[.-]+/, '');

/** Truncates an overlong name and appends a hash of the full name to keep it unique. */
function fitName(parts: readonly (string | number)[]): string {
  const name = parts.join('-').toLowerCase();
  if (name.length <= MAX_NAME_LENGTH) return name;
  const suffix = `-${shortHash(name)}${shortHash(`#${name}`)}`;
  return name.slice(0, MAX_NAME_LENGTH - suffix.length).replace(/[^a-z0-9]+$/, '') + suffix;
}
