/** Invalid pod templates, claim templates and scalar fields of both workload kinds. */
import type { InvalidCase } from './invalid.ts';
import { type MakeManifest, makeGameDeployment, makeGameStatefulSet } from './objects.ts';

const CONTAINERS = 'spec.template.spec.containers';

const templates: InvalidCase[] = [
  { name: 'no template', object: makeGameDeployment, set: { 'spec.template': undefined }, wantPath: 'spec.template' },
  { name: 'no containers', object: makeGameDeployment, set: { [CONTAINERS]: [] }, wantPath: CONTAINERS },
  {
    name: 'a container without an image',
    object: makeGameStatefulSet,
    set: { [CONTAINERS]: [{ name: 'game' }] },
    wantPath: `${CONTAINERS}[0].image`,
  },
  {
    name: 'duplicate container names',
    object: makeGameDeployment,
    set: { [`${CONTAINERS}[1]`]: { name: 'game', image: 'registry.example/other:1' } },
    wantPath: `${CONTAINERS}[1]`,
  },
];

const CLAIMS = 'spec.volumeClaimTemplates';
const claims = (...names: (string | undefined)[]) => names.map((name) => ({ metadata: { name }, spec: {} }));

const claimTemplates: InvalidCase[] = [
  {
    name: 'a claim template without a name',
    object: makeGameStatefulSet,
    set: { [CLAIMS]: claims(undefined) },
    wantPath: `${CLAIMS}[0].metadata.name`,
  },
  ...['Saves', 'saves.eu', '-saves', ''].map((name) => ({
    name: `a claim template name that is not a valid volume name: ${JSON.stringify(name)}`,
    object: makeGameStatefulSet,
    set: { [CLAIMS]: claims('logs', name) },
    wantPath: `${CLAIMS}[1].metadata.name`,
  })),
  {
    name: 'a claim template whose name is too long for a volume',
    object: makeGameStatefulSet,
    set: { [CLAIMS]: claims('x'.repeat(64)) },
    wantPath: `${CLAIMS}[0].metadata.name`,
  },
  {
    name: 'duplicate claim template names',
    object: makeGameStatefulSet,
    set: { [CLAIMS]: claims('saves', 'logs', 'saves') },
    wantPath: CLAIMS,
    wantMessage: 'same name',
  },
  {
    name: 'a claim template with an invalid label',
    object: makeGameStatefulSet,
    set: { [CLAIMS]: [{ metadata: { name: 'saves', labels: { tier: 'a b' } }, spec: {} }] },
    wantPath: `${CLAIMS}[0].metadata.labels.tier`,
    wantMessage: 'letters, digits',
  },
];

/** Sets one field. The error must point to that field. */
function invalidField(object: MakeManifest, name: string, path: string, value: unknown): InvalidCase {
  return { name, object, set: { [path]: value }, wantPath: path };
}

const IN_PLACE = 'spec.updateStrategy.inPlaceUpdateStrategy';

const fields: InvalidCase[] = [
  invalidField(makeGameDeployment, 'a negative number of replicas', 'spec.replicas', -1),
  invalidField(makeGameStatefulSet, 'replicas given as a string', 'spec.replicas', '3'),
  invalidField(makeGameDeployment, 'more replicas than the limit', 'spec.replicas', 150_001),
  invalidField(makeGameStatefulSet, 'two billion replicas', 'spec.replicas', 2_000_000_000),
  invalidField(makeGameDeployment, 'more replicas than an int32 holds', 'spec.replicas', 2 ** 31),
  invalidField(makeGameDeployment, 'an unknown strategy', 'spec.updateStrategy.type', 'BlueGreen'),
  invalidField(makeGameStatefulSet, 'the Recreate strategy of Deployments', 'spec.updateStrategy.type', 'Recreate'),
  invalidField(makeGameDeployment, 'an unknown in-place update policy', `${IN_PLACE}.policy`, 'Random'),
  invalidField(makeGameDeployment, 'an unknown fallback', `${IN_PLACE}.fallback`, 'Ignore'),
  invalidField(makeGameDeployment, 'a negative grace period', `${IN_PLACE}.gracePeriodSeconds`, -1),
  invalidField(makeGameStatefulSet, 'an unknown pod management policy', 'spec.podManagementPolicy', 'Serial'),
  invalidField(makeGameStatefulSet, 'no service name', 'spec.serviceName', undefined),
  invalidField(makeGameStatefulSet, 'an uppercase service name', 'spec.serviceName', 'World'),
  invalidField(makeGameStatefulSet, 'a service name with a dot', 'spec.serviceName', 'world.eu'),
  invalidField(makeGameStatefulSet, 'a service name that is too long', 'spec.serviceName', 'w'.repeat(64)),
  invalidField(makeGameDeployment, 'a progress deadline of 0', 'spec.progressDeadlineSeconds', 0),
  invalidField(makeGameDeployment, 'a negative minReadySeconds', 'spec.minReadySeconds', -5),
  invalidField(makeGameStatefulSet, 'a negative revisionHistoryLimit', 'spec.revisionHistoryLimit', -1),
  {
    name: 'a progress deadline that does not exceed minReadySeconds',
    object: makeGameDeployment,
    set: { 'spec.minReadySeconds': 600, 'spec.progressDeadlineSeconds': 600 },
    wantPath: 'spec.progressDeadlineSeconds',
  },
  {
    name: 'a negative reserved ordinal',
    object: makeGameStatefulSet,
    set: { 'spec.reserveOrders': [0, -1] },
    wantPath: 'spec.reserveOrders[1]',
  },
];

export const INVALID_WORKLOADS: readonly InvalidCase[] = [...templates, ...claimTemplates, ...fields];
