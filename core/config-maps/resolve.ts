/** Decides which content each ConfigMap of a revision stands for. The leader and `holdfast plan` share this. */

import type { ConfigSource, ConfigStatus, ContentStatus } from '../../crds/config.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { withoutUndefined } from '../util/plain-json.ts';
import { LIVE_CONFIG_MAPS_ANNOTATION } from '../well-known-keys.ts';
import { countCopyBytes, MAX_COPY_BYTES, needsOwnCopy, snapshotName } from './copies.ts';
import { isOptional, listConfigMapNames, listRequiredKeys } from './references.ts';
import { hashPodSpec, isListed, listImplicitSources, listSources, listStatusContents } from './sources.ts';
import { type Content, hashConfigSpec, isImplicit, toImplicitContent } from './template.ts';

/** What is known about one ConfigMap. Undefined if it does not exist. */
export type Reading =
  { hash: string; bytes: number; keys?: string[]; isRotated?: true } | { error: string } | undefined;

export interface ConfigFacts {
  /** Has the names of `listNamesToRead`. */
  readings: ReadonlyMap<string, Reading>;
  /** The contents of the workload's revisions. They are exempt from the limit, so that a scale-out blocks no revert. */
  recordedHashes: ReadonlySet<string | undefined>;
}

export const listNamesToRead = (workload: GameWorkload): string[] =>
  listSources(workload).flatMap(({ configMap, rollback }) => [
    configMap,
    ...(rollback ? [snapshotName(rollback.to)] : []),
  ]);

/** To a pod, an optional ConfigMap that is missing is the same as an empty one. */
export const EMPTY: Reading = { hash: '643d5437104296e2', bytes: 0, keys: [] };

type Resolved = ContentStatus & Content & { problem?: string };

/** The end is stored, or the rollback would apply again if the ConfigMap returned to the content that it replaced. */
function findEndedRollback({ spec, status }: GameWorkload, source: ConfigSource, live: Reading): number | undefined {
  const { configMap, rollback } = source;
  const stored = listStatusContents(status?.config).find((content) => content.configMap === configMap)?.endedRollback;
  const isEdited = live !== undefined && 'hash' in live && live.hash !== rollback?.from;
  // A manifest without `config` leaves this entry alone when it is applied again.
  const isReplaced = !isListed(source) && rollback?.podSpec !== hashPodSpec(spec.template.spec);
  return isEdited || isReplaced || stored === rollback?.generation ? rollback?.generation : undefined;
}

/** `index` is that in `spec.config`, and undefined for an implicit ConfigMap. */
const toProblem = (index: number | undefined, field: string, text: string): string =>
  index === undefined
    ? `spec.template: ${text}. To keep a ConfigMap out of the revision, name it in the annotation ${LIVE_CONFIG_MAPS_ANNOTATION}`
    : `spec.config[${index}].${field}: ${text}`;

function resolveSource(workload: GameWorkload, source: ConfigSource, facts: ConfigFacts, index?: number): Resolved {
  const { configMap, reload, rollback } = source;
  const { template, config = [] } = workload.spec;
  const live = facts.readings.get(configMap);
  const endedRollback = findEndedRollback(workload, source, live);
  const base = {
    ...(index === undefined ? toImplicitContent(template, source) : { configMap, ...(reload && { reload }) }),
    ...(endedRollback !== undefined && { endedRollback }),
  };
  const fail = (field: string, text: string): Resolved => ({ ...base, problem: toProblem(index, field, text) });
  if (config.slice(0, index ?? 0).some((other) => other.configMap === configMap))
    return fail('configMap', `"${configMap}" is listed twice`);
  const used = listConfigMapNames(template.spec);
  if (!used.includes(configMap))
    return fail(
      'configMap',
      `spec.template does not use ConfigMap "${configMap}"; it uses ${used.slice(0, 5).join(', ').slice(0, 500) || 'none'}`,
    );
  const isRolledBack = rollback !== undefined && endedRollback === undefined;
  const current = live ?? (index === undefined && isOptional(template.spec, configMap) ? EMPTY : undefined);
  const content = isRolledBack ? facts.readings.get(snapshotName(rollback.to)) : current;
  if (content !== undefined && 'error' in content) return fail('configMap', content.error.slice(0, 1000));
  if (isRolledBack && content?.hash !== rollback.to)
    return fail('rollback', `the earlier content of ConfigMap "${configMap}" is no longer stored`);
  if (content === undefined) return fail('configMap', `ConfigMap "${configMap}" does not exist`);
  const { hash, bytes, keys } = content;
  // The kubelet would keep the old files of a running pod, so the canary would pass.
  const missing = keys && listRequiredKeys(template.spec, configMap).find((key) => !keys.includes(key));
  if (missing)
    return fail(
      'configMap',
      `ConfigMap "${configMap}" lacks the key "${missing.slice(0, 253)}", which spec.template needs`,
    );
  return { ...base, hash, bytes, ...(isRolledBack && { isRolledBack }) };
}

/** One that has not been a part of the revision yet stays out unless it is usable. Its pods then read it as it is. */
function addImplicit(workload: GameWorkload, listed: Resolved[], facts: ConfigFacts): Resolved[] {
  const all = [...listed];
  for (const source of listImplicitSources(workload)) {
    const live = facts.readings.get(source.configMap);
    if (live !== undefined && 'hash' in live && live.isRotated) continue;
    const content = resolveSource(workload, source, facts);
    const isKnown =
      listStatusContents(workload.status?.config).some(({ configMap }) => configMap === source.configMap) ||
      (content.hash !== undefined && facts.recordedHashes.has(content.hash));
    const isUsable = content.problem === undefined && countCopyBytes(workload, [...all, content]) <= MAX_COPY_BYTES;
    if (isKnown || isUsable) all.push(content);
  }
  return all;
}

function enforceLimit(workload: GameWorkload, all: Resolved[], { recordedHashes }: ConfigFacts): Resolved[] {
  const total = countCopyBytes(workload, all);
  if (total <= MAX_COPY_BYTES) return all;
  return all.map((content, index) => {
    const { hash, bytes = 0, ...rest } = content;
    if (hash === undefined || recordedHashes.has(hash) || !needsOwnCopy(workload, content)) return content;
    const size = `ConfigMap "${rest.configMap}" has ${Math.ceil(bytes / 1024)} KiB`;
    const limit = `the copies for all pods would exceed ${MAX_COPY_BYTES / 2 ** 20} MiB`;
    const fix = `Make the ConfigMaps smaller, or ${isImplicit(content) ? 'list it in spec.config and ' : ''}use RollingUpdate, whose pods share one copy`;
    return {
      ...rest,
      problem: toProblem(isImplicit(content) ? undefined : index, 'configMap', `${size}, and ${limit}. ${fix}`),
    };
  });
}

const toStatus = ({ problem: _problem, slot: _slot, ...content }: Resolved): ContentStatus => withoutUndefined(content);

export function resolveConfig(workload: GameWorkload, facts: ConfigFacts): ConfigStatus {
  const listed = (workload.spec.config ?? []).flatMap((source, index) =>
    isListed(source) ? resolveSource(workload, source, facts, index) : [],
  );
  const all = enforceLimit(workload, addImplicit(workload, listed, facts), facts);
  const problem = all.find((content) => content.problem !== undefined)?.problem;
  const [contents, implicit] = [all.slice(0, listed.length).map(toStatus), all.slice(listed.length).map(toStatus)];
  return {
    specHash: hashConfigSpec(workload),
    contents,
    ...(implicit.length > 0 && { implicit }),
    ...(problem && { problem }),
  };
}
