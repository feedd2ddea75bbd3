/** Decides which content each entry of `spec.config` stands for. The leader and `holdfast plan` share this. */
import type { ConfigSource, ConfigStatus, ContentStatus } from '../../crds/config.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { countCopyBytes, MAX_COPY_BYTES, snapshotName } from './copies.ts';
import { listConfigMapNames, listRequiredKeys } from './references.ts';
import { hashConfigSpec } from './template.ts';

/** What is known about one ConfigMap. Undefined if it does not exist. */
export type Reading = { hash: string; bytes: number; keys?: string[] } | { error: string } | undefined;

export interface ConfigFacts {
  /** Has the names of `listNamesToRead`. */
  readings: ReadonlyMap<string, Reading>;
  /** The contents of the workload's revisions. They are exempt from the limit, so that a scale-out blocks no revert. */
  recordedHashes: ReadonlySet<string | undefined>;
}

export const listNamesToRead = ({ spec }: GameWorkload): string[] =>
  (spec.config ?? []).flatMap(({ configMap, rollback }) => [
    configMap,
    ...(rollback ? [snapshotName(rollback.to)] : []),
  ]);

type Resolved = ContentStatus & { problem?: string };

/** The end is stored, or the rollback would apply again if the ConfigMap returned to the content that it replaced. */
function findEndedRollback({ status }: GameWorkload, source: ConfigSource, live: Reading): number | undefined {
  const { configMap, rollback } = source;
  const stored = status?.config?.contents.find((content) => content.configMap === configMap)?.endedRollback;
  const isEdited = live !== undefined && 'hash' in live && live.hash !== rollback?.from;
  return isEdited || stored === rollback?.generation ? rollback?.generation : undefined;
}

function findSpecProblem({ spec }: GameWorkload, { configMap }: ConfigSource, index: number): string | undefined {
  if (spec.config?.findIndex((other) => other.configMap === configMap) !== index)
    return `"${configMap}" is listed twice`;
  const used = listConfigMapNames(spec.template.spec);
  if (used.includes(configMap)) return undefined;
  return `spec.template does not use ConfigMap "${configMap}"; it uses ${used.slice(0, 5).join(', ').slice(0, 500) || 'none'}`;
}

function resolveSource(workload: GameWorkload, source: ConfigSource, index: number, facts: ConfigFacts): Resolved {
  const { configMap, reload, rollback } = source;
  const live = facts.readings.get(configMap);
  const endedRollback = findEndedRollback(workload, source, live);
  const base = { configMap, ...(reload && { reload }), ...(endedRollback !== undefined && { endedRollback }) };
  const fail = (field: string, text: string): Resolved => ({
    ...base,
    problem: `spec.config[${index}].${field}: ${text}`,
  });
  const problem = findSpecProblem(workload, source, index);
  if (problem !== undefined) return fail('configMap', problem);
  const isRolledBack = rollback !== undefined && endedRollback === undefined;
  const content = isRolledBack ? facts.readings.get(snapshotName(rollback.to)) : live;
  if (content !== undefined && 'error' in content) return fail('configMap', content.error.slice(0, 1000));
  if (isRolledBack && content?.hash !== rollback.to)
    return fail('rollback', `the earlier content of ConfigMap "${configMap}" is no longer stored`);
  if (content === undefined) return fail('configMap', `ConfigMap "${configMap}" does not exist`);
  const { hash, bytes, keys } = content;
  // The kubelet would keep the old files of a running pod, so the canary would pass.
  const missing = keys && listRequiredKeys(workload.spec.template.spec, configMap).find((key) => !keys.includes(key));
  if (missing)
    return fail(
      'configMap',
      `ConfigMap "${configMap}" lacks the key "${missing.slice(0, 253)}", which spec.template needs`,
    );
  return { ...base, hash, bytes, ...(isRolledBack && { isRolledBack }) };
}

function enforceLimit(workload: GameWorkload, all: Resolved[], { recordedHashes }: ConfigFacts): Resolved[] {
  const total = countCopyBytes(workload, all);
  if (total <= MAX_COPY_BYTES) return all;
  return all.map((content, index) => {
    const { hash, bytes = 0, ...rest } = content;
    if (hash === undefined || recordedHashes.has(hash)) return content;
    const size = `ConfigMap "${rest.configMap}" has ${Math.ceil(bytes / 1024)} KiB`;
    const limit = `the copies for all pods would exceed ${MAX_COPY_BYTES / 2 ** 20} MiB`;
    const fix = 'Make the ConfigMaps smaller, or use RollingUpdate, whose pods share one copy';
    return { ...rest, problem: `spec.config[${index}].configMap: ${size}, and ${limit}. ${fix}` };
  });
}

export function resolveConfig(workload: GameWorkload, facts: ConfigFacts): ConfigStatus {
  const resolved = (workload.spec.config ?? []).map((source, index) => resolveSource(workload, source, index, facts));
  const all = enforceLimit(workload, resolved, facts);
  const problem = all.find((content) => content.problem !== undefined)?.problem;
  const contents = all.map(({ problem: _problem, ...content }) => content);
  return { specHash: hashConfigSpec(workload), contents, ...(problem && { problem }) };
}
