/** Compares the claims of a GameStatefulSet with the sizes of their templates. See docs/reference/workloads.md#volume-claims. */
import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { PersistentVolumeClaim } from '../../crds/kubernetes.ts';
import type { VolumeClaimTemplate } from '../../crds/volume-claim-template.ts';
import { resolveReplicas } from '../kinds.ts';
import { findCondition } from '../util/conditions.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { compareQuantities } from '../util/quantity.ts';
import { firstOrdinals, ordinalPodName } from './ordinals.ts';
import { claimName } from './volume-claims.ts';

/** The most pressing first, each with the type of its event. */
export const MISMATCH_REASONS = {
  VolumeResizeFailed: 'Warning',
  VolumeResizeRefused: 'Warning',
  VolumeNotBound: 'Warning',
  FileSystemResizePending: 'Normal',
  VolumeResizing: 'Normal',
  VolumeCannotShrink: 'Warning',
} as const;

export interface SizeMismatch {
  claim: PersistentVolumeClaim;
  /** The template's size. */
  wanted: string;
  reason: keyof typeof MISMATCH_REASONS;
  /** Follows the claim's name. */
  detail: string;
  /** The claim has yet to request `wanted`. The other fields say what holds once it does. */
  mustGrow?: true;
}

export const requestedSizeOf = ({ spec }: VolumeClaimTemplate | PersistentVolumeClaim): string =>
  String(fieldsOf(fieldsOf(spec?.resources).requests).storage);

/** Leaves out the claims that a scale-in has left behind: more storage costs money, and no pod would use it. */
export function findSizeMismatches(
  { metadata, spec }: GameStatefulSet,
  getClaim: (name: string) => PersistentVolumeClaim | undefined,
): SizeMismatch[] {
  return (spec?.volumeClaimTemplates ?? []).flatMap((template) =>
    firstOrdinals(resolveReplicas(spec), new Set(spec.reserveOrders)).flatMap((ordinal) => {
      const claim = getClaim(claimName(template, ordinalPodName(metadata.name, ordinal)));
      if (claim === undefined || claim.metadata.deletionTimestamp !== undefined) return [];
      const wanted = requestedSizeOf(template);
      const finding = judgeClaim(claim, wanted);
      return finding === undefined ? [] : { claim, wanted, ...finding };
    }),
  );
}

type Finding = Omit<SizeMismatch, 'claim' | 'wanted'>;

const isLess = (left: string | undefined, right: string): boolean =>
  left !== right && compareQuantities(left, right) < 0;

function judgeClaim(claim: PersistentVolumeClaim, wanted: string): Finding | undefined {
  const requested = requestedSizeOf(claim);
  const { phase, capacity } = claim.status ?? {};
  if (isLess(requested, wanted)) {
    if (phase !== 'Bound')
      return { reason: 'VolumeNotBound', detail: `cannot grow to ${wanted} until it is bound to a volume` };
    // A volume can be larger than its claim has asked for.
    return isLess(capacity?.storage, wanted) ? { ...describeResizing(wanted), mustGrow: true } : undefined;
  }
  if (isLess(capacity?.storage, requested)) return judgeResize(claim, requested);
  if (!isLess(wanted, requested)) return undefined;
  return {
    reason: 'VolumeCannotShrink',
    detail: `keeps its ${requested} although its template has ${wanted}, because a volume cannot shrink`,
  };
}

const describeResizing = (size: string): Finding => ({
  reason: 'VolumeResizing',
  detail: `waits for its storage driver to grow it to ${size}; the claim's events show the progress`,
});

/** Later versions of Kubernetes say `Infeasible` for `Failed`. */
const FAILED_STATE = /^(Controller|Node)Resize(Failed|Infeasible)$/;

function judgeResize({ status = {} }: PersistentVolumeClaim, size: string): Finding {
  const find = (type: string) => findCondition(status.conditions, type, 'True');
  const state = status.allocatedResourceStatuses?.storage ?? '';
  const error = find('ControllerResizeError') ?? find('NodeResizeError');
  if (error !== undefined || FAILED_STATE.test(state))
    return {
      reason: 'VolumeResizeFailed',
      detail: `failed to grow to ${size}: ${error?.message ?? error?.type ?? state}`,
    };
  if (find('FileSystemResizePending') === undefined) return describeResizing(size);
  return {
    reason: 'FileSystemResizePending',
    detail: `waits for its node to grow the file system to ${size}; if that lasts, the driver needs the pod to be recreated`,
  };
}

/** `why` is the API server's answer. */
export const asRefused = ({ claim, wanted }: SizeMismatch, why: string): SizeMismatch => ({
  claim,
  wanted,
  reason: 'VolumeResizeRefused',
  detail: `cannot grow to ${wanted}, which needs a StorageClass with allowVolumeExpansion and room in any quota: ${why}`,
});

/** Describes the most pressing mismatch, and counts the others. */
export function summarizeMismatches(
  all: readonly SizeMismatch[],
): { reason: SizeMismatch['reason']; message: string } | undefined {
  const [first] = Object.keys(MISMATCH_REASONS).flatMap((reason) => all.find((each) => each.reason === reason) ?? []);
  if (first === undefined) return undefined;
  const total = all.length > 1 ? `${all.length} claims differ from their templates. ` : '';
  return { reason: first.reason, message: `${total}Claim ${first.claim.metadata.name} ${first.detail}` };
}
