/** What an apply means for the worlds of a game workload. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { listPlaces, nameWorlds, protectsWorlds, warnAboutReturn } from '../pods/world-record.ts';
import { findAbortSetting } from '../rollout/safeguards.ts';
import type { RolloutPreview } from './types.ts';

export function warnAboutWorlds(
  live: GameWorkload | undefined,
  applied: GameWorkload,
  recorded: ControllerRevision[],
  rollout: RolloutPreview | undefined,
): string[] {
  if (live === undefined || rollout === undefined || rollout.toRevision === live.status?.updateRevision) return [];
  // A template that has been recorded before is an older version, even if it was never stable.
  if (rollout.skipReason === 'rollback' || recorded.some(({ metadata }) => metadata.name === rollout.toRevision))
    return [warnAboutReturn(live, rollout.toRevision) ?? []].flat();
  const aborts = findAbortSetting(applied.spec.updateStrategy?.canary ?? {});
  const names = aborts && protectsWorlds(applied) && nameWorlds(applied, listPlaces(applied));
  return names ? [`An automatic abort only pauses once the new version has run on a world: ${names}.`] : [];
}
