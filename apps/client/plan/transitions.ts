/** The CRDs' transition rules, for a client dry run. They exist only in CEL, which the API server evaluates. */

import { networkModeOf, rootStorageOf } from '../../../core/compute-node/defaults.ts';
import {
  allowsRebuild,
  buildOf,
  canImport,
  currentBuild,
  idOf,
  isImporting,
} from '../../../core/compute-node/rebuild/source.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import { fieldsOf, isFields } from '../../../core/util/plain-json.ts';
import { ADDRESS_FIELDS, ADDRESS_IMMUTABLE } from '../../../crds/compute/cards.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { STORAGE_IMMUTABLE } from '../../../crds/compute/default-rules.ts';
import { NUMA_IMMUTABLE } from '../../../crds/compute/machine.ts';
import { SOURCE_MESSAGES } from '../../../crds/compute/rebuild.ts';
import { describeImmutable, type RestoredSpecPath } from '../../../crds/compute/restored-spec.ts';
import { immutable } from '../../../crds/compute/rules.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { StructuralSchema } from '../../../crds/structural.ts';
import { volumeClaimTemplateNamesImmutable } from '../../../crds/volume-claim-template.ts';

const differs = (left: unknown, right: unknown): boolean => canonicalJson(left) !== canonicalJson(right);

export function findRefusedTransitions(
  live: KubernetesObject,
  next: KubernetesObject,
  schema: StructuralSchema,
): string[] {
  return [...findImmutableChanges(fieldsOf(live).spec, fieldsOf(next).spec, schema, 'spec'), ...checkKind(live, next)];
}

function findImmutableChanges(before: unknown, after: unknown, schema: StructuralSchema, path: string): string[] {
  // An empty stored value may be corrected.
  if (before === undefined || before === '' || after === undefined || !differs(before, after)) return [];
  const own = (schema['x-kubernetes-validations'] ?? []).flatMap(({ rule = '', message, fieldPath = '' }) => {
    const field = fieldPath.slice(1);
    const isBroken =
      rule === immutable(field).cel
        ? differs(fieldsOf(before)[field], fieldsOf(after)[field])
        : rule.startsWith('self == oldSelf');
    return isBroken ? [`${path}${fieldPath}: ${message}`] : [];
  });
  const { items, 'x-kubernetes-list-map-keys': keys } = schema;
  if (items && keys && Array.isArray(before) && Array.isArray(after)) {
    const findOld = (item: unknown): unknown =>
      before.find((old) => keys.every((key) => fieldsOf(old)[key] === fieldsOf(item)[key]));
    return [...own, ...after.flatMap((item, at) => findImmutableChanges(findOld(item), item, items, `${path}[${at}]`))];
  }
  if (!isFields(before) || !isFields(after)) return own;
  const inner = Object.entries(schema.properties ?? {}).flatMap(([key, child]) =>
    findImmutableChanges(before[key], after[key], child, `${path}.${key}`),
  );
  return [...own, ...inner];
}

function checkKind(live: KubernetesObject, next: KubernetesObject): string[] {
  switch (live.kind) {
    case 'ComputeNode':
      return [checkRestoredSpec, checkSource, checkVm, checkDataDisks].flatMap((check) =>
        check(live as ComputeNode, next as ComputeNode),
      );
    case 'GameStatefulSet':
      return checkVolumeClaims(live as GameStatefulSet, next as GameStatefulSet);
    case 'Deployment':
      return checkDeployment(live as Deployment, next as Deployment);
    default:
      return [];
  }
}

const canChooseStorage = (status: ComputeNode['status']): boolean =>
  status?.placement === undefined || (status.rootStorage !== undefined && status.placement.state !== 'Bound');

function checkVm(live: ComputeNode, { spec: after }: ComputeNode): string[] {
  const { spec: before, status } = live;
  const next = { ...live, spec: after };
  const isStorageAllowed =
    canChooseStorage(status) ||
    before.root.storage === after.root.storage ||
    (after.root.storage ?? rootStorageOf(next)) === rootStorageOf(live);
  const modes = [live, next].map(networkModeOf);
  const isModeAllowed =
    modes[0] === modes[1] ||
    (after.network.addressing === 'DHCP' && modes.every((mode) => mode === 'Bridge' || mode === 'Nat'));
  // A size that the disk never reached can be taken back.
  const minGiB = Math.min(before.root.sizeGiB ?? 0, status?.rootSizeGiB ?? Number.POSITIVE_INFINITY);
  const numas = [before.numa, after.numa];
  const isNumaAllowed = !differs(before.numa, after.numa) || numas.every(({ policy }) => policy !== 'SingleNode');
  const isAddressChanged = [after.network, ...(after.network.extra ?? [])].some((card, index) => {
    const old =
      index === 0 ? before.network : before.network.extra?.find((each) => each.attachment === card.attachment);
    return old && ADDRESS_FIELDS.some((field) => differs(old[field], card[field]));
  });
  return [
    ...(isAddressChanged && status?.placement ? [`spec.network: ${ADDRESS_IMMUTABLE}`] : []),
    ...(isNumaAllowed ? [] : [`spec.numa: ${NUMA_IMMUTABLE}`]),
    ...(isModeAllowed ? [] : ['spec.network.mode: It can change only between Bridge and Nat, with addressing DHCP.']),
    ...(isStorageAllowed ? [] : [`spec.root.storage: ${STORAGE_IMMUTABLE}`]),
    ...((after.root.sizeGiB ?? 0) < minGiB ? ['spec.root.sizeGiB: A disk cannot shrink.'] : []),
  ];
}

function checkDataDisks({ spec, status }: ComputeNode, { spec: { dataDisks = [] } }: ComputeNode): string[] {
  return dataDisks.flatMap(({ name, sizeGiB = 0, claimName }, index) => {
    const [before, file] = [spec.dataDisks, status?.dataDiskFiles].map((disks) =>
      disks?.find((disk) => disk.name === name),
    );
    if (before === undefined) return [];
    if ((before.sizeGiB === undefined) === (claimName === undefined))
      return `spec.dataDisks[${index}]: A data disk cannot change between claimName and sizeGiB.`;
    return sizeGiB < Math.min(before.sizeGiB ?? 0, file?.sizeGiB ?? 0) ? 'spec.dataDisks: A disk cannot shrink.' : [];
  });
}

const mayChangeSource = (live: ComputeNode, next: ComputeNode): boolean =>
  allowsRebuild(next) ? canImport(buildOf(next.spec)) : allowsRebuild(live);

function checkSource(live: ComputeNode, next: ComputeNode): string[] {
  const { placement, root } = live.status ?? {};
  if (differs(live.spec.userDataSecretRef, next.spec.userDataSecretRef) && !mayChangeSource(live, next))
    return [`spec.userDataSecretRef: ${SOURCE_MESSAGES.immutable('userDataSecretRef')}`];
  if (placement === undefined || (idOf(buildOf(next.spec)) === idOf(currentBuild(live)) && !isImporting(live)))
    return [];
  if (root === undefined) return [live, next].some(allowsRebuild) ? [`spec.image: ${SOURCE_MESSAGES.unrecorded}`] : [];
  return allowsRebuild(live) && !allowsRebuild(next) ? [`spec.root.onImageChange: ${SOURCE_MESSAGES.pending}`] : [];
}

/** The fields that are immutable unless a restore has changed them. */
function checkRestoredSpec(live: ComputeNode, next: ComputeNode): string[] {
  const [{ spec: before, status }, { spec: after }] = [live, next];
  const backup = before.image?.backup;
  const hasData = (status?.bootCount ?? 0) > 0 || status?.restore?.completedAt !== undefined;
  const isRestored = backup !== undefined && hasData;
  const isAllowed: Record<RestoredSpecPath, boolean> = {
    image:
      !differs(before.image, after.image) ||
      isRestored ||
      (backup !== undefined && after.image?.backup === backup) ||
      (after.image !== undefined && (backup ?? after.image.backup) === undefined && mayChangeSource(live, next)),
    uuid: before.uuid === after.uuid || (isRestored && after.uuid === undefined),
    'network.mac': before.network.mac === after.network.mac || (isRestored && after.network.mac === undefined),
    'root.disk': before.root.disk === after.root.disk || (isRestored && before.root.disk === undefined),
    'root.storageClassName':
      before.root.storageClassName === after.root.storageClassName || isRestored || canChooseStorage(status),
  };
  return Object.entries(isAllowed)
    .filter(([, allowed]) => !allowed)
    .map(([path]) => `spec.${path}: ${describeImmutable(path)}`);
}

function checkVolumeClaims(before: GameStatefulSet, after: GameStatefulSet): string[] {
  const namesOf = ({ spec }: GameStatefulSet): unknown[] =>
    (spec.volumeClaimTemplates ?? []).map(({ metadata }) => metadata?.name);
  const isKept = namesOf(before).every((name) => namesOf(after).includes(name));
  return isKept ? [] : [`spec.volumeClaimTemplates: ${volumeClaimTemplateNamesImmutable.message}`];
}

function checkDeployment({ spec: before }: Deployment, { spec: after }: Deployment): string[] {
  const hasUnusedBudget = after.strategy?.type === 'Recreate' && after.strategy.rollingUpdate !== undefined;
  return [
    ...(differs(before.selector, after.selector) ? ['spec.selector: The field is immutable.'] : []),
    ...(hasUnusedBudget ? ['spec.strategy.rollingUpdate: It must not be set with the type Recreate.'] : []),
  ];
}
