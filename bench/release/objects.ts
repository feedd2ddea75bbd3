/** The Release of the `release` part, and the edits of its members. */
import { MEMBER_VERSION_ANNOTATION, RELEASE_LABEL } from '../../core/well-known-keys.ts';
import { HOLDFAST_API_VERSION, RELEASE } from '../../crds/api.ts';
import type { Release } from '../../crds/release/release.ts';
import type { JsonPatchOperation } from '../../kubernetes/patches.ts';
import { runConcurrently } from '../concurrency.ts';
import { type Testbed, workloadType } from '../contenders.ts';
import { benchImage, imagePatch, NAMESPACE } from '../workloads.ts';

export const RELEASE_REF = { namespace: NAMESPACE, name: 'bench' };

export interface BenchStage {
  name: string;
  members: string[];
  maxConcurrent: number;
}

export type BenchStages = readonly [serial: BenchStage, parallel: BenchStage];

const MAX_SERIAL_MEMBERS = 50;
const PARALLEL_SLOTS = 10;
/** Leaves both stages more members than slots. */
export const MIN_MEMBERS = 20;
const HOUR_MS = 3_600_000;

export function splitIntoStages(members: readonly string[]): BenchStages {
  const serial = Math.min(MAX_SERIAL_MEMBERS, Math.floor(members.length / 3));
  return [
    { name: 'serial', members: members.slice(0, serial), maxConcurrent: 1 },
    { name: 'parallel', members: members.slice(serial), maxConcurrent: PARALLEL_SLOTS },
  ];
}

/** The first stage ends with a pause. The second has a window of six hours, which opens at `windowAtMs`. */
export function buildRelease([serial, parallel]: BenchStages, version: number, windowAtMs: number): Release {
  const select = ({ name, maxConcurrent }: BenchStage): Release['spec']['stages'][number] => ({
    name,
    maxConcurrent,
    selector: { matchLabels: { stage: name } },
  });
  const windows = [{ start: new Date(windowAtMs).toISOString().slice(11, 16), minutes: 360 }];
  const stages = [
    { ...select(serial), pause: {} },
    { ...select(parallel), windows },
  ];
  const spec = { version: String(version), stages };
  return { apiVersion: HOLDFAST_API_VERSION, kind: RELEASE.kind, metadata: RELEASE_REF, spec };
}

/** A start time at which the window stays closed for the whole run. */
export const closedWindowAtMs = (): number => Date.now() + 12 * HOUR_MS;

export async function patchMembers(
  testbed: Testbed,
  members: readonly string[],
  operations: readonly JsonPatchOperation[],
): Promise<void> {
  await runConcurrently(members.length, async (index) => {
    const ref = { namespace: NAMESPACE, name: members[index] ?? '' };
    await testbed.operator.cluster.patch(workloadType(testbed), ref, { kind: 'json', operations });
  });
}

const setVersion = (version: number): JsonPatchOperation => ({
  op: 'add',
  path: '/metadata/annotations',
  value: { [MEMBER_VERSION_ANNOTATION]: String(version) },
});

export const joinPatch = ({ name }: BenchStage, version: number): JsonPatchOperation[] => [
  { op: 'add', path: '/metadata/labels', value: { [RELEASE_LABEL]: RELEASE_REF.name, stage: name } },
  setVersion(version),
];

export const versionPatch = (version: number): JsonPatchOperation[] => [
  ...imagePatch(benchImage(version)),
  setVersion(version),
];

export const scalePatch = (replicas: number): JsonPatchOperation[] => [
  { op: 'replace', path: '/spec/replicas', value: replicas },
];
