/** Checks the controller through its Lease, which also works for a controller that runs outside the cluster. */

import { leaseSecondsOf, renewDeadlineMsOf } from '../../../core/installation/lease-times.ts';
import { describeTooOld, leaderVersionOf } from '../../../core/installation/versions.ts';
import { formatAge } from '../../../core/util/age.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import {
  CLOCK_AHEAD_ANNOTATION,
  LEASE_NAME,
  TEMPORAL_PROBLEM_ANNOTATION,
  type TemporalCause,
  WITHOUT_TEMPORAL_ANNOTATION,
} from '../../../crds/api.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { type Lease, leases } from '../../../kubernetes/resource-types.ts';
import { pollUntilTrue } from '../poll.ts';
import type { DoctorContext } from './context.ts';
import { type CrdPair, crdVersionOf } from './crds.ts';
import { type Finding, ok, orOk, problem, skipped, warning } from './findings.ts';
import { type ControllerWorkload, describeReinstall, isRollingOut } from './installation.ts';
import { argsOf } from './resources.ts';

const UNKNOWN_VERSION = 'an unknown version';

/** Returns the Lease of the leader, or undefined if no controller is leading. */
export async function findLeader(context: DoctorContext): Promise<Lease | undefined> {
  const lease = await findLease(context);
  if (lease === undefined) return undefined;
  const hasHolder = Boolean(lease.spec?.holderIdentity);
  if (hasHolder && isRecent(lease, context.nowMs)) return lease;
  // In an upgrade, the Lease is free between the last old replica and the first new one.
  if (!hasHolder && !isRecent(lease, context.nowMs) && !isRollingOut(context.installation.controller)) return undefined;
  // The clocks may differ, so only the lack of a renewal proves that the holder is gone.
  let latest = lease;
  const isRenewed = async (): Promise<boolean> => {
    latest = await context.client.get(leases, lease.metadata);
    return Boolean(latest.spec?.holderIdentity) && latest.spec?.renewTime !== lease.spec?.renewTime;
  };
  return (await pollUntilTrue(isRenewed, renewalWaitMsOf(lease))) ? latest : undefined;
}

/** A leader that has not renewed its Lease for this long has stepped down. */
const renewalWaitMsOf = ({ spec }: Lease): number => renewDeadlineMsOf(leaseSecondsOf(spec));

const isRecent = (lease: Lease, nowMs: number): boolean =>
  Math.abs(nowMs - Date.parse(lease.spec?.renewTime ?? '')) < renewalWaitMsOf(lease);

/** Searches all namespaces if it may, because `--leader-election-namespace` can name any. */
async function findLease({ client, nowMs, installation: { namespace } }: DoctorContext): Promise<Lease | undefined> {
  try {
    const { items } = await client.list(leases, { fieldSelector: `metadata.name=${LEASE_NAME}` });
    // Any team can create a Lease of this name.
    const own = items.find((each) => each.metadata.namespace === namespace && isRecent(each, nowMs));
    return (
      own ?? items.sort((left, right) => (left.spec?.renewTime ?? '').localeCompare(right.spec?.renewTime ?? '')).at(-1)
    );
  } catch (error) {
    const lease = isApiError(error, 'forbidden') && (await findObject(client, leases, { namespace, name: LEASE_NAME }));
    if (lease) return lease;
    throw error;
  }
}

const CAUSES: Record<TemporalCause, string> = {
  Database: 'Temporal is running, but its database is unavailable, full or read-only',
  OtherCluster: 'Its Temporal namespace belongs to another cluster',
};

function describeCause({ metadata }: Lease): string | undefined {
  // Up to 0.9.0, the holder's name follows the cause.
  const published = metadata.annotations?.[TEMPORAL_PROBLEM_ANNOTATION]?.split(' ')[0];
  return Object.entries(CAUSES).find(([cause]) => published === cause)?.[1];
}

export function checkController({ installation }: DoctorContext, leader: Lease | undefined): Finding[] {
  const logs = `\`kubectl logs --namespace ${installation.namespace} --selector app.kubernetes.io/component=controller\``;
  const isChart = installation.release !== undefined;
  if (leader === undefined) {
    const fix = isChart ? `Check its pods, and read ${logs}.` : 'Start `holdfast controller`, or read why it stopped.';
    return [problem('No controller is running', fix)];
  }
  const holder = leader.spec?.holderIdentity;
  if (leader.metadata.annotations?.[WITHOUT_TEMPORAL_ANNOTATION] !== 'true') return [ok(`The leader is ${holder}`)];
  const cause = describeCause(leader);
  const message = `The leader ${holder} cannot use Temporal, so rollouts and hooks wait`;
  const fix = `Restore Temporal, its database or the route to it. Details are in ${isChart ? logs : "the controller's log"}.`;
  return [problem(cause === undefined ? message : `${message}. ${cause}`, fix)];
}

export function checkClock(leader: Lease | undefined): Finding[] {
  const aheadMs = Number(leader?.metadata.annotations?.[CLOCK_AHEAD_ANNOTATION]) * 1_000;
  if (leader === undefined || !aheadMs) return [];
  const difference = `${formatAge(0, Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
  return [
    warning(
      `The clock on the node of the leader ${leader.spec?.holderIdentity} is ${difference} the API server's`,
      'Check the time synchronization of that node and of the control plane.',
    ),
  ];
}

export function checkVersions(context: DoctorContext, leader: Lease | undefined, crds: CrdPair[]): Finding[] {
  if (leader === undefined) return [skipped('No controller is running')];
  const running = leaderVersionOf(leader) ?? UNKNOWN_VERSION;
  const installed = crds.flatMap(({ installed }) => (installed ? [crdVersionOf(installed) ?? UNKNOWN_VERSION] : []));
  const others = [...new Set(installed)].filter((version) => version !== running);
  const { controller } = context.installation;
  if (controller && isRollingOut(controller) && (others.length > 0 || running !== context.version))
    return [describeUpgrade(controller, running)];
  const tooOld = describeTooOld('replicas', leaderVersionOf(leader));
  if (tooOld !== undefined) return [problem(tooOld, describeReinstall(context.installation))];
  const findings: Finding[] = [];
  if (others.length > 0) {
    const fix = `Use one version for both. ${describeReinstall(context.installation)}`;
    findings.push(problem(`The controller is ${running}, but CRDs are from ${others.join(' and ')}`, fix));
  }
  if (running !== context.version) {
    const fix = "Use the CLI of the controller's version, or upgrade the controller.";
    findings.push(warning(`The controller is ${running}, but this CLI is ${context.version}`, fix));
  }
  return orOk(findings, `The controller${crds.length > 0 ? ', the CRDs' : ''} and this CLI are ${running}`);
}

/** The chart upgrades the CRDs at once, and the old replicas work until the new ones are ready. */
function describeUpgrade(controller: ControllerWorkload, running: string): Finding {
  const target = argsOf(controller);
  if (findCondition(controller.status?.conditions, 'Progressing')?.status !== 'False')
    return warning(
      `The controller is being replaced, and ${running} still leads`,
      `Wait for \`kubectl rollout status ${target}\`, and run this command again.`,
    );
  const pods = `kubectl describe pods --namespace ${controller.metadata.namespace} --selector app.kubernetes.io/component=controller`;
  return problem(`The new replicas of ${target} do not start, so ${running} still leads`, `See why: \`${pods}\`.`);
}
