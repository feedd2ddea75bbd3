/** Finds the sync options and sync waves of an Argo CD Application that work against its rollouts. */
import type { Application } from '../../../core/argocd/application.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { deployments, releases, routeTypes } from '../../../kubernetes/resource-types.ts';
import { canaryOf, releaseOf } from '../plan/canaries.ts';
import { keyOf, refOf } from '../plan/drafts.ts';
import { MEMBER_TYPES } from '../plan/kinds.ts';
import { applications, keyOfResource, syncOptionsOf } from './applications.ts';
import { selectWithRollouts } from './argo-cd.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, limitWarnings, listSome, orOk, skipped, warning } from './findings.ts';
import { argsOf, ignoreForbidden, listAll } from './resources.ts';

const WAVE_ANNOTATION = 'argocd.argoproj.io/sync-wave';

/** A workload or VM of an Application. `wave` is that of Git, which a stuck sync has not applied yet. */
interface Placed {
  object: KubernetesObject;
  wave: number;
}

/** Has no finding without an Application that has rollouts. The check `argo-cd` reports that none can be read. */
export async function checkArgoCdSync({ client }: DoctorContext): Promise<Finding[]> {
  const all = await listAll(client, applications).catch(ignoreForbidden);
  if (!all?.length) return [];
  const plain = await listAll(client, deployments);
  const withRollouts = selectWithRollouts(all, plain);
  if (withRollouts.length === 0) return [];
  const others = await Promise.all(
    MEMBER_TYPES.filter((type) => type !== deployments).map((type) => listAll(client, type)),
  );
  const objects = new Map([...plain, ...others.flat()].map((object) => [keyOf(object), object]));
  const place = (application: Application): Placed[] =>
    (application.status?.resources ?? []).flatMap((resource) => {
      const object = objects.get(keyOfResource(resource));
      return object === undefined || resource.requiresPruning ? [] : { object, wave: resource.syncWave ?? 0 };
    });
  const judged = withRollouts.map((application) => ({ application, placed: place(application) }));
  const warnings = judged.flatMap(({ application, placed }) =>
    [judgeOptions, judgeReleaseWaves].flatMap((judge) => judge(application, placed)),
  );
  // A central Argo CD has the Applications of other clusters.
  const unseen = judged.filter(({ placed }) => placed.length === 0).map(({ application }) => argsOf(application));
  const notes = unseen.length === 0 ? [] : [skipped(`Found no workload of ${listSome(unseen)} in this cluster`)];
  return orOk(
    [...limitWarnings(warnings), ...notes],
    'No sync option or sync wave of an Application works against its rollouts',
  );
}

function judgeOptions(application: Application, placed: Placed[]): Finding[] {
  const judge = (option: string, consequence: string): Finding[] => {
    if (!syncOptionsOf(application).includes(option)) return [];
    const message = `${argsOf(application)} has ${option}, so ${consequence}`;
    return [warning(message, `Remove ${option} from its spec.syncPolicy.syncOptions.`)];
  };
  const hasRoute = application.status?.resources?.some(({ kind }) => kind in routeTypes);
  const hasWeights = hasRoute && placed.some(({ object }) => canaryOf(object)?.traffic);
  return [
    ...judge('ApplyOutOfSyncOnly=true', 'the retry after an abort runs later waves and PostSync hooks, and prunes'),
    ...(hasWeights ? judge('RespectIgnoreDifferences=true', 'a sync can drop your edits of a route with weights') : []),
  ];
}

/** A member is Progressing until its stage has passed, and the Release until its members have its version. */
function judgeReleaseWaves(application: Application, placed: Placed[]): Finding[] {
  const own = application.status?.resources?.filter(
    ({ group, kind }) => group === releases.group && kind === releases.kind,
  );
  return (own ?? []).flatMap(({ namespace, name, syncWave = 0 }) => {
    const apart = placed
      .filter(({ object }) => object.metadata.namespace === namespace && releaseOf(object) === name)
      // A VM is Healthy while it waits for its restart, so it does not hold back a later wave.
      .filter(({ object, wave }) => (object.kind === 'ComputeNode' ? wave > syncWave : wave !== syncWave));
    if (apart.length === 0) return [];
    return warning(
      `In ${argsOf(application)}, release/${name} is in another sync wave than ${namesOf(apart)}, so each will wait for the other`,
      `In Git, give these members the annotation ${WAVE_ANNOTATION}: "${syncWave}".`,
    );
  });
}

const namesOf = (placed: Placed[]): string => listSome(placed.map(({ object }) => refOf(object)));
