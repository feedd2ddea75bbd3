/**
 * Decides which ConfigMaps belong to a workload's revision: those that `spec.config` lists, and the implicit ones. With canary
 * steps or a Release, these are all others of the template that have not opted out.
 */
import { GAME_DEPLOYMENT, GAME_STATEFUL_SET, MAX_IMPLICIT_CONFIG_MAPS } from '../../crds/api.ts';
import type { ConfigSource, ConfigStatus, ContentStatus } from '../../crds/config.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { PodSpec } from '../../crds/kubernetes.ts';
import { hasReleaseLabel } from '../release-label.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { shortHash } from '../util/hash.ts';
import { LIVE_CONFIG_MAPS_ANNOTATION } from '../well-known-keys.ts';
import { listConfigMapNames } from './references.ts';

/** A workload, or a client's view of one. */
export interface Configured {
  kind?: string;
  metadata?: GameWorkload['metadata'];
  spec: Pick<GameWorkload['spec'], 'template' | 'config' | 'updateStrategy'> & Pick<GameDeployment['spec'], 'fleet'>;
  status?: Pick<NonNullable<GameWorkload['status']>, 'config'>;
}

/** The others only hold the rollback of an implicit ConfigMap. */
export const isListed = ({ rollback }: ConfigSource): boolean => rollback?.podSpec === undefined;

export const hashPodSpec = (spec: PodSpec): string => shortHash(canonicalJson(spec));

export const listStatusContents = (config: ConfigStatus | undefined): ContentStatus[] => [
  ...(config?.contents ?? []),
  ...(config?.implicit ?? []),
];

/** A template is stored unvalidated, and its names become parts of URLs. */
const NAME = /^(?=.{1,253}$)[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/;

function findImplicit(workload: Configured): ConfigSource[] {
  const { kind, metadata, spec, status } = workload;
  if (!metadata || (kind !== GAME_DEPLOYMENT.kind && kind !== GAME_STATEFUL_SET.kind)) return [];
  const live = (metadata.annotations?.[LIVE_CONFIG_MAPS_ANNOTATION] ?? '').split(/[\s,]+/);
  if (live.includes('*')) return [];
  const { type, canary } = spec?.updateStrategy ?? {};
  // Under OnDelete, nothing would bring an edit to the mounted files.
  const versionsAll = type !== 'OnDelete' && (Boolean(canary?.steps?.length) || hasReleaseLabel({ metadata }));
  // Pods keep their copies when the steps are removed, so only a rollout can still bring them an edit.
  const kept = status?.config?.implicit?.map(({ configMap }) => configMap) ?? [];
  if (!versionsAll && kept.length === 0) return [];
  return listConfigMapNames(spec.template?.spec)
    .filter((name) => NAME.test(name) && name !== 'kube-root-ca.crt' && !live.includes(name))
    .filter((name) => versionsAll || kept.includes(name))
    .map((name) => spec.config?.find(({ configMap }) => configMap === name) ?? { configMap: name })
    .filter((source) => !(isListed(source) && spec.config?.includes(source)))
    .slice(0, MAX_IMPLICIT_CONFIG_MAPS);
}

const cache = new WeakMap<Configured, ConfigSource[]>();

/** The candidates. `resolveConfig` leaves out those that their content rules out. */
export const listImplicitSources = (workload: Configured): ConfigSource[] => {
  const sources = cache.get(workload) ?? findImplicit(workload);
  cache.set(workload, sources);
  return sources;
};

export const listSources = (workload: Configured): ConfigSource[] => [
  ...(workload.spec?.config?.filter(isListed) ?? []),
  ...listImplicitSources(workload),
];
