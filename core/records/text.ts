/** Says what a record holds, for Temporal's UI and `holdfast audit`. */
import type { AuditRecordSpec, StopRecord } from '../../crds/audit-record.ts';
import { describeEditors } from '../audit/editors.ts';
import { describeSender } from '../audit/sender.ts';
import { quote, toSummary } from '../audit/text.ts';
import { describePlayers } from '../game-stop/last-check.ts';

const CAUSES: Record<StopRecord['cause'], string> = {
  Update: 'an update',
  ScaleIn: 'a scale-in',
  Replacement: 'its replacement after a failure',
  Restart: 'a restart',
  Restore: 'a backup or a restore of its world',
  GameServerDeletion: 'the deletion of its GameServer',
  Eviction: 'an eviction',
  Deletion: 'the deletion of its pod',
  WorkloadDeletion: 'the deletion of its workload',
  Taint: 'a NoExecute taint of its node',
  Disruption: 'a disruption',
};

const HOOKS: Record<NonNullable<StopRecord['hook']>, string> = {
  passed: 'Its hook passed.',
  failed: 'Its hook did not pass.',
  skipped: 'Its hook was skipped.',
  bypassed: 'Its hook was bypassed, because the game did not answer.',
  unawaited: 'Nothing waited for its hook.',
};

const describeEnd = ({ end = 'unknown', exitCode }: StopRecord): string =>
  ({
    clean: 'The game exited cleanly.',
    failed: `The game failed with exit code ${exitCode}.`,
    killed: 'The game was killed at the end of its grace period.',
    unknown: "The game's exit was not seen.",
  })[end];

function describeWho({ user, isVerified, fieldManager }: StopRecord): string {
  if (user !== undefined) return ` by ${describeSender(user, isVerified ? 'yes' : 'no')}`;
  return fieldManager === undefined ? '' : ` by ${describeEditors([fieldManager])}`;
}

export function describeRecord({ pod, request = '', stop }: AuditRecordSpec): { summary: string; details?: string } {
  if (stop === undefined) return { summary: toSummary(request) };
  const { isInPlace, isForced, isClaimed, players, cause, reason, revision, hook, time } = stop;
  const act = `${isInPlace ? 'restarted in place' : 'stopped'}${isForced ? ' by force' : ''}`;
  const state = `${isClaimed ? ' in a match' : ''} with ${describePlayers(players)}`;
  const why = `${CAUSES[cause]}${describeWho(stop)}${reason === undefined ? '' : `: ${quote(reason)}`}`;
  const ran = revision === undefined ? 'It ran' : `It ran revision ${quote(revision)}`;
  return {
    summary: toSummary(`${pod} was ${act}${state}, for ${why}`),
    details: [`${ran} until ${time.slice(0, 19)}Z.`, hook && HOOKS[hook], describeEnd(stop)].filter(Boolean).join(' '),
  };
}
