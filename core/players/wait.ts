/** The wait for players is one metric of a lifecycle hook. See docs/adr/0054-player-counts.md. */
import { API_VERSION, HOOK_TEMPLATE } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Metric } from '../../crds/metric.ts';
import { findMetricResult } from '../hooks/find-result.ts';

const NAME = 'holdfast-players';
export const PLAYERS_METRIC = NAME;

const WAIT: Metric = {
  name: NAME,
  interval: '5s',
  successfulLimit: 1,
  successCondition: 'result == 0',
  dialect: 'Holdfast',
  provider: { players: {} },
};

/** The pre-delete hook of a workload that has `spec.players`, and none of its own. Compare it by identity. */
export const PLAYERS_HOOK: HookStep = { templateName: NAME };

export const PLAYERS_TEMPLATE: HookTemplate = {
  apiVersion: API_VERSION,
  kind: HOOK_TEMPLATE.kind,
  metadata: { name: NAME },
  spec: { metrics: [WAIT] },
};

const countsPlayers = ({ provider }: Metric): boolean => provider.players !== undefined;

/** Adding a hook, such as one that saves the world, must not end the protection. A hook that counts players sets its own terms. */
export function withPlayerWait(template: HookTemplate, { spec }: GameWorkload): HookTemplate {
  const { metrics } = template.spec;
  if (spec.players === undefined || metrics.some(countsPlayers)) return template;
  return { ...template, spec: { ...template.spec, metrics: [...metrics, WAIT] } };
}

/** Whether the run's success holds only while the server is empty. One that has passed with players on it had a deadline. */
export function needsLastCheck({ spec, status }: HookRun, workload: GameWorkload): boolean {
  if (workload.spec.players === undefined || status?.phase !== 'Successful') return false;
  const last = spec.metrics.findLast(countsPlayers);
  return last === undefined || findMetricResult(status, last.name)?.measurements?.at(-1)?.value === '0';
}

/** Whether people went on playing after the hook's own metrics, so that a save among those is out of date. It then runs again. */
export const wasOutlastedByPlayers = ({ spec, status = {} }: HookRun): boolean =>
  (findMetricResult(status, NAME)?.failed ?? 0) > 0 && spec.metrics.length > 1;

/** Whether the template's runs get the wait that has no limit. */
export const waitsUntilEmpty = (template: HookTemplate, workload: GameWorkload): boolean =>
  workload.spec.players !== undefined && withPlayerWait(template, workload).spec.metrics.includes(WAIT);
