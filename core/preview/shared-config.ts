/** Warns of configuration that belongs to no revision. `holdfast plan` and the controller's events share this. */
import type { Deployment } from '../../crds/deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Container, Pod, PodSpec, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { listContentChanges } from '../config-maps/keys.ts';
import { findConfigUse, listConfigMapNames } from '../config-maps/references.ts';
import { contentsOf } from '../config-maps/template.ts';
import { runningContainers } from '../pods/containers.ts';
import { hotPatchConfigOf } from '../pods/hot-patch/config.ts';
import { diffRevisions, listPatchedContainers } from '../pods/in-place/diff.ts';
import { hasReleaseLabel } from '../release-label.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { joinWithOr } from '../util/status-message.ts';
import { listNeeds, type Need } from './needs.ts';

/** A bare `hash` or `sha` is more often a commit's. */
const CHECKSUM_KEY = /checksum|^(?=.*(?:config|settings|secret)).*(?:hash|sha\d*|digest|version)\b/i;
const SECRET_KEY = /secret|credential|password/i;

export interface TemplateChange {
  workload: GameWorkload | Deployment;
  hasSteps: boolean;
  /** The templates of the stable revision and of the new one. They are one object if no rollout starts. */
  from: PodTemplateSpec;
  to: PodTemplateSpec;
}

export interface ConfigWarning {
  reason: 'ConfigNotApplied' | 'ConfigMapShared' | 'StableConfigMapMissing';
  message: string;
}

const listNeeded = (spec: PodSpec, wanted: Need['kind']): string[] =>
  listNeeds({ kind: 'Pod', spec } as Pod).flatMap(({ kind, name, key, isPullSecret }) =>
    kind === wanted && key === undefined && !isPullSecret ? name : [],
  );

const listUnversioned = (template: PodTemplateSpec): string[] =>
  listConfigMapNames(template.spec).filter((name) => !contentsOf(template).some(({ configMap }) => configMap === name));

/** The ConfigMaps that the pods of both revisions read directly. */
export const listSharedConfigMaps = ({ from, to }: TemplateChange): string[] =>
  listUnversioned(from).filter((name) => listUnversioned(to).includes(name));

function keepsStablePods({ workload, hasSteps }: TemplateChange): boolean {
  const strategy = fieldsOf(fieldsOf(workload.spec).updateStrategy);
  const partition = strategy.partition ?? fieldsOf(strategy.rollingUpdate).partition;
  return hasSteps || hasReleaseLabel(workload) || Number.parseInt(String(partition), 10) > 0;
}

/** The ConfigMaps that only the stable pods of a canary need, which a tool that prunes deletes too early. */
export function listReplacedConfigMaps(change: TemplateChange): string[] {
  if (!keepsStablePods(change)) return [];
  const [needed, kept] = [listNeeded(change.from.spec, 'ConfigMap'), listConfigMapNames(change.to.spec)];
  return listUnversioned(change.from).filter((name) => needed.includes(name) && !kept.includes(name));
}

/** The checksum annotations with a new value, apart from those that `spec.config` accounts for. */
function findChecksums({ from, to }: TemplateChange): Record<'ofSecrets' | 'others', string[]> {
  const [before, after] = [fieldsOf(from.metadata?.annotations), fieldsOf(to.metadata?.annotations)];
  const keys = Object.keys(after).filter(
    (key) => CHECKSUM_KEY.test(key) && key in before && before[key] !== after[key],
  );
  const { ofSecrets = [], others = [] } = Object.groupBy(keys, (key) =>
    SECRET_KEY.test(key) ? 'ofSecrets' : 'others',
  );
  const renamed = listUnversioned(from).filter((name) => !listConfigMapNames(to.spec).includes(name));
  return { ofSecrets, others: others.length > listContentChanges(from, to).length + renamed.length ? others : [] };
}

/** The ConfigMaps that a new checksum may stand for. The time of a write proves less: Helm writes labels at each upgrade. */
export const listChecksumCandidates = (change: TemplateChange): string[] =>
  findChecksums(change).others.length > 0 ? listSharedConfigMaps(change) : [];

/** The containers whose process outlives the change. */
function listKeptContainers({ workload, from, to }: TemplateChange): Container[] {
  const all = runningContainers(to.spec);
  if (from === to) return all;
  const type = workload.kind === 'Deployment' ? undefined : (workload as GameWorkload).spec.updateStrategy?.type;
  if (type !== 'InplaceUpdate' && type !== 'HotPatchUpdate') return [];
  const diff = diffRevisions(from, to);
  if (diff.kind === 'other' || diff.kind === 'restart') return [];
  const isHot = type === 'HotPatchUpdate' && !('restarts' in diff);
  const loaded = isHot ? hotPatchConfigOf(to)?.container : undefined;
  return all.filter(({ name }) => name === loaded || !listPatchedContainers(diff).includes(name));
}

const describeFix = ({ workload }: TemplateChange): string =>
  workload.kind === 'Deployment'
    ? 'Give each content a ConfigMap with a new name, and keep the old one until the rollout is complete.'
    : 'List the ConfigMap in spec.config, so that each revision keeps its own content.';

const nameContainers = (all: Container[]): string => `container ${joinWithOr(all.map(({ name }) => name))}`;

/** A new checksum asks for a restart. Without one, the process may well watch its files. */
function describeUnreadConfigMaps(change: TemplateChange, edited: string[]): string[] {
  if (edited.length === 0) return [];
  const wantsRestart = findChecksums(change).others.length > 0;
  const misses = (container: Container, name: string): boolean => {
    const use = findConfigUse(change.to.spec, container, name);
    return use !== undefined && (wantsRestart || use !== 'files');
  };
  const stale = listKeptContainers(change).filter((container) => edited.some((name) => misses(container, name)));
  const names = edited.filter((name) => stale.some((container) => misses(container, name)));
  if (names.length === 0) return [];
  return [
    `A change of ConfigMap ${joinWithOr(names)} does not restart ${nameContainers(stale)}, so no process there sees new variables or startup settings. ${describeFix(change)}`,
  ];
}

function describeUnreadSecrets(change: TemplateChange, edited: string[]): string[] {
  const { spec } = change.to;
  const { ofSecrets, others } = findChecksums(change);
  const unexplained = edited.length === 0 ? others : [];
  const [key] = [...ofSecrets, ...unexplained];
  if (key === undefined) return [];
  const all = runningContainers(spec);
  const readers = all.filter((each) => listNeeded({ volumes: spec.volumes, containers: [each] }, 'Secret').length > 0);
  const kept = listKeptContainers(change);
  // A Secret may also be optional, or come from an injector.
  const isNothingRestarted = ofSecrets.length > 0 && readers.length === 0 && kept.length === all.length;
  const stale = isNothingRestarted ? kept : kept.filter((each) => readers.includes(each));
  if (stale.length === 0) return [];
  const mayBeConfigMap = unexplained.length > 0 && listSharedConfigMaps(change).length > 0;
  return [
    `The annotation ${key} does not restart ${nameContainers(stale)}, so no process there sees new variables or startup settings. After a change of a Secret, run holdfast restart --in-place.${mayBeConfigMap ? ' For a ConfigMap, use spec.config.' : ''}`,
  ];
}

/** `known` are the shared ConfigMaps that the caller has found edited. No message names the workload. */
export function warnAboutEdits(change: TemplateChange, known: string[]): ConfigWarning[] {
  const mayBeSecret = listNeeded(change.to.spec, 'Secret').length > 0;
  const edited = known.length > 0 || mayBeSecret ? known : listChecksumCandidates(change);
  const unread = [...describeUnreadConfigMaps(change, edited), ...describeUnreadSecrets(change, edited)];
  const warnings = unread.map((message): ConfigWarning => ({ reason: 'ConfigNotApplied', message }));
  if (edited.length === 0 || !keepsStablePods(change)) return warnings;
  const message = `A change of ConfigMap ${joinWithOr(edited)} reaches the stable pods too, and an abort does not undo it. ${describeFix(change)}`;
  return [...warnings, { reason: 'ConfigMapShared', message }];
}

export const warnAboutMissing = (change: TemplateChange, name: string): ConfigWarning => ({
  reason: 'StableConfigMapMissing',
  message: `Without ConfigMap ${name}, no pod of the stable revision can start, as after an abort. Keep or restore it. ${describeFix(change)}`,
});
