/** Applies one version of the servers, and measures its rollout. */
import { setTimeout as delay } from 'node:timers/promises';
import { isReady } from '../../../core/pods/predicates.ts';
import { deployments, gameDeployments, services } from '../../../kubernetes/resource-types.ts';
import type { Operator } from '../../devstack/operator.ts';
import { countLostRequests } from '../../devstack/service-load.ts';
import { waitFor } from '../../devstack/wait.ts';
import type { Contender } from '../contenders.ts';
import { type CpuTime, cpuTimePerUnit } from '../cpu-time.ts';
import { applyObject, isWorkloadReady, NAMESPACE } from '../workloads.ts';
import { listDowntimeSeconds, type PodAnswers } from './downtime.ts';
import {
  budgetOf,
  buildManifests,
  GAME_PORT,
  GAME_QUERY,
  NAME,
  type Setup,
  serverNameOf,
  type Version,
} from './objects.ts';
import type { PodHistory } from './pod-history.ts';
import type { Server, ServerBrowser } from './server-browser.ts';
import { containerOf, firstWriteMs, listSteps, type Steps } from './steps.ts';
import { describeMoment, formatLosses, formatTimelines } from './timelines.ts';
import { readTreeCpuTime } from './tree-cpu-time.ts';

export interface RealTestbed extends Setup {
  operator: Operator;
  browser: ServerBrowser;
  history: PodHistory;
  contender: Contender;
}

export interface Roll {
  /** From the start of `kubectl apply` until every server has restarted and answers, and the status says so. */
  seconds: number;
  /** Of each server. */
  downSeconds: number[];
  /** Until the old pods are gone too. */
  cpuMs: CpuTime;
  /** By pod: its states, each after the seconds since the apply. */
  timelines: Record<string, string[]>;
  /** The first write counts from the apply. */
  inPlace?: { firstWriteSeconds: number; steps: Steps[] };
  /** Through the Service, until the old pods are gone. Each loss has its seconds since the apply, and its reason. */
  requests?: { sent: number; lost: string[] };
}

/** The kubelet takes up one change of a pod each second, so the end of one rollout would delay the start of the next. */
const REST_MS = 3_000;

export const REF = { namespace: NAMESPACE, name: NAME };

/** What `kubectl rollout status` and `kubectl wait --for=condition=Ready` wait for. */
async function isReportedComplete({ operator: { cluster }, contender, servers }: RealTestbed): Promise<boolean> {
  if (contender !== 'native') return isWorkloadReady(await cluster.get(gameDeployments, REF));
  const { status } = await cluster.get(deployments, REF);
  return [status?.replicas, status?.updatedReplicas, status?.availableReplicas].every((count) => count === servers);
}

export async function applyVersion(testbed: RealTestbed, version: Version): Promise<void> {
  const { operator, browser, history, contender, servers } = testbed;
  const oldContainers = new Set(browser.existing().map(({ pod }) => containerOf(pod)));
  const isUpdated = (server: Server): boolean =>
    !oldContainers.has(containerOf(server.pod)) && isReady(server.pod) && server.name === serverNameOf(version);
  const check = async (): Promise<boolean> => {
    if (browser.existing().filter(isUpdated).length === servers) return await isReportedComplete(testbed);
    const late = browser.existing().find((server) => !isUpdated(server));
    const name = late?.pod.metadata.name ?? '';
    const moment = history.read().get(name)?.at(-1);
    throw new Error(`${name} has ${late?.name ?? 'no answer'}: ${moment && describeMoment(moment)}`);
  };
  await applyObject(operator, buildManifests(contender, testbed, version));
  await waitFor(check, { what: `the rollout of ${JSON.stringify(version)}`, timeoutMs: 60_000 + servers * 3_000 });
}

export async function waitForPodCount(browser: ServerBrowser, count: number): Promise<void> {
  await waitFor(async () => browser.existing().length === count, { what: 'the deletion of the old pods' });
}

export async function measureRoll(testbed: RealTestbed, version: Version): Promise<Roll> {
  const { operator, hasService } = testbed;
  await delay(REST_MS);
  if (!hasService) return (await observeRoll(testbed, version)).roll;
  const ip = (await operator.cluster.get(services, REF)).spec?.clusterIP ?? '';
  const target = { protocol: 'UDP', ip, port: GAME_PORT, request: GAME_QUERY } as const;
  const { sent, lost, outcome } = await countLostRequests(operator.stack, target, () => observeRoll(testbed, version));
  return { ...outcome.roll, requests: { sent, lost: formatLosses(lost, outcome.startedAtMs) } };
}

async function observeRoll(testbed: RealTestbed, version: Version): Promise<{ startedAtMs: number; roll: Roll }> {
  const { operator, browser, history, contender, servers } = testbed;
  const cpuBefore = readTreeCpuTime(operator);
  browser.forgetHistory();
  history.forget();
  const before = new Set(browser.existing());
  const startedAtMs = Date.now();
  const secondsAt = (atMs: number): number => (atMs - startedAtMs) / 1000;
  await applyVersion(testbed, version);
  const seconds = secondsAt(Date.now());
  await waitForPodCount(browser, servers);
  const fateOf = (server: Server): PodAnswers['fate'] => {
    if (!before.has(server)) return 'created';
    return server.isGone ? 'deleted' : 'kept';
  };
  const pods = browser
    .all()
    .map((server) => ({ ...server, fate: fateOf(server), moments: history.read().get(server.pod.metadata.name)! }));
  const roll: Roll = {
    seconds,
    downSeconds: listDowntimeSeconds(pods),
    cpuMs: cpuTimePerUnit(cpuBefore, readTreeCpuTime(operator), 1),
    timelines: formatTimelines(history, startedAtMs),
  };
  if (contender === 'native') return { startedAtMs, roll };
  if (pods.some(({ fate }) => fate !== 'kept')) throw new Error('the update in place has replaced a pod');
  const firstWriteSeconds = secondsAt(Math.min(...pods.map(firstWriteMs)));
  return { startedAtMs, roll: { ...roll, inPlace: { firstWriteSeconds, steps: listSteps(pods, budgetOf(servers)) } } };
}
