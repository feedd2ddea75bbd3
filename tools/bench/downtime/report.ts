/** Formats the results of the `downtime` part. */
import { formatTable } from '../../../apps/cli/table.ts';
import { describeRounds, formatSpread, sum } from '../statistics.ts';
import type { DowntimeResult, Update } from './measure.ts';
import { isDeployment, METHODS, type Method, SERVERS } from './methods.ts';
import { REQUEST_INTERVAL_MS } from './observe.ts';

/** The mean, because with a surge only some of the servers are missing for a time. */
const downtimeOf = ({ downSeconds }: Update): number => sum(downSeconds) / downSeconds.length;

export function formatDowntimeReport({ rounds, startSeconds, updates }: DowntimeResult): string {
  const methods = METHODS.filter((method) => updates.some((update) => update.method === method));
  const pairs = methods
    .filter((method) => !isDeployment(method))
    .flatMap((method) => methods.filter(isDeployment).map((baseline) => ({ method, baseline })));
  const cases = [...Map.groupBy(updates, ({ pullSeconds }) => `${pullSeconds} s`)];
  const times = cases.flatMap(([pull, all]) => methods.map((method) => [pull, method, ...formatTimes(all, method)]));
  const ratios = cases.flatMap(([pull, all]) =>
    pairs.map(({ method, baseline }) => [pull, method, baseline, ...formatRatios(all, method, baseline)]),
  );
  return [
    `${SERVERS} servers, each on its own node, that take ${startSeconds} s to start. ${describeRounds(rounds)}
no-surge is a Deployment with maxSurge: 0, and surge is one with its defaults. A player on each server sends a request every ${REQUEST_INTERVAL_MS} ms.
DOWNTIME is the mean time for which a server is missing. DROPPED counts the connections lost in all rounds.`,
    formatTable(['PULL', 'METHOD', 'DOWNTIME S', 'ROLLOUT S', 'DROPPED'], times),
    "Ratios within a round. SPEED is the Deployment's time divided by the method's.",
    formatTable(['PULL', 'METHOD', 'AGAINST', 'DOWNTIME', 'SPEED'], ratios),
  ].join('\n\n');
}

/** In the order of the rounds. */
const select = (updates: readonly Update[], wanted: Method): Update[] =>
  updates.filter(({ method }) => method === wanted);

function formatTimes(updates: readonly Update[], method: Method): string[] {
  const rounds = select(updates, method);
  const rollouts = rounds.map(({ rolloutSeconds }) => rolloutSeconds);
  const dropped = sum(rounds.map(({ droppedConnections }) => droppedConnections));
  return [
    formatSpread(rounds.map(downtimeOf), 2),
    formatSpread(rollouts, 1),
    `${dropped} of ${SERVERS * rounds.length}`,
  ];
}

function formatRatios(updates: readonly Update[], method: Method, baseline: Method): string[] {
  const [own, native] = [select(updates, method), select(updates, baseline)];
  const downtimes = own.map((update, index) => downtimeOf(update) / downtimeOf(native[index]!));
  const speeds = own.map(({ rolloutSeconds }, index) => native[index]!.rolloutSeconds / rolloutSeconds);
  return [formatSpread(downtimes, 2), formatSpread(speeds, 2)];
}
