/** Runs the checks of an installation. None of them changes anything. */
import { isApiError } from '../../../kubernetes/errors.ts';
import type { WithTemporal } from '../connections.ts';
import { checkAllocator } from './allocator.ts';
import { checkArgoCd } from './argo-cd.ts';
import { checkArgoCdSync } from './argo-cd-sync.ts';
import { checkBackups } from './backups.ts';
import { checkConfigCache } from './config-cache.ts';
import type { DoctorContext } from './context.ts';
import { checkClock, checkController, checkVersions, findLeader } from './controller.ts';
import { type CrdPair, checkCrds, readCrds } from './crds.ts';
import { checkDrains } from './drains.ts';
import { type CheckResult, type Finding, runChecks, skipped } from './findings.ts';
import { checkFlux } from './flux.ts';
import { checkGuards } from './guards.ts';
import { checkHelmReleases } from './helm-releases.ts';
import { checkHostPorts } from './host-ports.ts';
import { checkNamespaces, listGone } from './namespaces.ts';
import { checkNodeAgents } from './node-agents.ts';
import { checkNodeShutdown } from './node-shutdown.ts';
import { checkNodes } from './nodes.ts';
import { checkPaths } from './paths.ts';
import { checkPermissions } from './permissions.ts';
import { checkPolicies } from './policies.ts';
import { checkPruning } from './pruning.ts';
import { ignoreForbidden } from './resources.ts';
import { checkTemporal } from './temporal.ts';
import { checkTemporalAuth } from './temporal-auth.ts';
import { checkTemporalCertificates } from './temporal-certificates.ts';
import { checkTemporalPods, findTemporalServer } from './temporal-pods.ts';
import { checkTemporalVolume } from './temporal-volume.ts';
import { checkSecondBudgets, checkVmDrains } from './vm-drains.ts';
import { checkCertificate, checkWebhook, readConfiguration } from './webhook.ts';
import { checkOwnNamespace, checkWebhookCall } from './webhook-call.ts';
import { checkWorlds } from './worlds.ts';

export async function diagnose(context: DoctorContext, withTemporal: WithTemporal): Promise<CheckResult[]> {
  const { isMember, isFullyKnown, features } = context.installation;
  const vms = (isMember || features.vms) && {
    vms: () => checkNodeAgents(context),
    'node-shutdown': () => checkNodeShutdown(context),
  };
  if (isMember) {
    const message = "This is a member cluster for VMs: run the other checks in the controller's cluster";
    return await runChecks({
      controller: async () => [skipped(message)],
      policies: () => checkPolicies(context),
      ...vms,
      'vm-drains': () => checkSecondBudgets(context),
    });
  }
  const [crds, leader, configuration] = [readCrds(context), findLeader(context), readConfiguration(context)];
  const temporalServer = findTemporalServer(context);
  const gone = listGone(context);
  const webhooks = configuration.then((found) => found?.webhooks ?? []);
  // The controller's version can still be compared with the CLI's.
  const readableCrds = (): Promise<CrdPair[]> => crds.catch((error) => (isApiError(error, 'forbidden') ? [] : crds));
  const ifKnown = async (check: (context: DoctorContext) => Promise<Finding[]>): Promise<Finding[]> =>
    isFullyKnown
      ? await check(context)
      : [skipped('You may not read the roles and policies that show the features in use')];
  const endpoints = webhooks.then((found) => checkWebhook(context, found));
  const callWebhook = async (): Promise<Finding[]> => {
    // Without an endpoint, the call would only repeat that problem.
    if ((await endpoints.catch(ignoreForbidden))?.some(({ status }) => status === 'problem')) return [];
    const readable = await configuration.then((found) => ({ found })).catch(ignoreForbidden);
    if (readable === undefined) return await checkOwnNamespace(context);
    return await checkWebhookCall(context, readable.found);
  };
  return await runChecks({
    crds: async () => checkCrds(context, await crds),
    permissions: () => ifKnown(async () => checkPermissions(context, await gone)),
    namespaces: async () => checkNamespaces(context, await gone),
    policies: () => ifKnown(checkPolicies),
    webhook: () => endpoints,
    'webhook-call': callWebhook,
    certificate: async () => checkCertificate(context, await configuration),
    controller: async () => checkController(context, await leader),
    clock: async () => checkClock(await leader),
    versions: async () => checkVersions(context, await leader, await readableCrds()),
    temporal: () => withTemporal((temporal) => checkTemporal(context, temporal)),
    'temporal-pods': async () => checkTemporalPods(context, await temporalServer),
    'temporal-tls': async () => checkTemporalCertificates(context, await temporalServer),
    'temporal-volume': async () => checkTemporalVolume(context, await temporalServer, await leader),
    allocator: () => checkAllocator(context),
    nodes: () => checkNodes(context),
    flux: () => checkFlux(context),
    ...vms,
    'temporal-auth': () => checkTemporalAuth(context),
    drains: () => checkDrains(context, configuration),
    worlds: () => checkWorlds(context),
    guards: () => checkGuards(context),
    'helm-releases': () => checkHelmReleases(context),
    'host-ports': () => checkHostPorts(context),
    paths: () => checkPaths(context),
    'config-cache': () => checkConfigCache(context),
    'vm-drains': () => checkVmDrains(context, leader),
    backups: () => checkBackups(context),
    'argo-cd': () => checkArgoCd(context),
    'argo-cd-sync': () => checkArgoCdSync(context),
    pruning: () => checkPruning(context),
  });
}
