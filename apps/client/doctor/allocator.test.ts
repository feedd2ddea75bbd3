import { expect, test } from 'vitest';
import { makeCertificate } from '../../../test/support/certificates.ts';
import { aNamespace, anObject, doctorContext, linesOf } from '../../../test/support/fixtures/doctor.ts';
import { checkAllocator } from './allocator.ts';

const DAY_MS = 86_400_000;
const SERVER = 'holdfast-allocator-server';
const subjects = [{ kind: 'ServiceAccount', name: 'holdfast-allocator', namespace: 'operators' }];

function anAllocator({ replicas = 2, readyReplicas = 2, args = [] as string[], secrets = [SERVER, SERVER] } = {}) {
  const volumes = secrets.map((secretName, index) => ({ name: ['tls', 'clients'][index], secret: { secretName } }));
  const template = { spec: { containers: [{ args: ['--namespaces=eu,us', ...args] }], volumes } };
  return anObject('Deployment', 'operators/holdfast-allocator', {
    spec: { replicas, template },
    status: { readyReplicas },
  });
}

function aSecret(name: string, daysLeft = 100, key = 'tls.crt') {
  const { cert } = makeCertificate({
    name,
    issuer: makeCertificate({ name: 'ca' }),
    notAfter: new Date(daysLeft * DAY_MS),
  });
  return anObject('Secret', `operators/${name}`, { data: { [key]: btoa(cert) } });
}

const HEALTHY = {
  allocator: anAllocator(),
  us: aNamespace('us'),
  euBinding: anObject('RoleBinding', 'eu/holdfast-allocator', { subjects }),
  usBinding: anObject('RoleBinding', 'us/holdfast-allocator', { subjects }),
  leases: aNamespace('holdfast-allocator'),
  leaseBinding: anObject('RoleBinding', 'holdfast-allocator/holdfast-allocator-leases', { subjects }),
  policy: anObject('ValidatingAdmissionPolicy', 'holdfast-claims'),
  policyBinding: anObject('ValidatingAdmissionPolicyBinding', 'holdfast-claims'),
  server: aSecret(SERVER),
  client: aSecret('holdfast-allocator-client'),
};
const anApi = (group: string, name: string, status = 'True') =>
  anObject('APIService', `v1.${group}`, {
    spec: { service: { namespace: 'operators', name } },
    status: { conditions: [{ type: 'Available', status, message: 'no endpoints' }] },
  });
const withApi = (name?: string, status?: string) => ({
  allocator: anAllocator({ args: ['--kubernetes-api=true'] }),
  api: name === undefined ? undefined : anApi('allocation.agones.dev', name, status),
  servers: anApi('agones.dev', 'holdfast-allocator-api'),
});
const SERVERS = /^ok: The Kubernetes API serves GameServer$/;
const OK = /^ok: The allocator serves eu, us$/;

test.each([
  ['a healthy allocator', {}, [OK]],
  ['no allocator', { allocator: undefined }, []],
  [
    'no ready replica',
    { allocator: anAllocator({ readyReplicas: 0 }) },
    [/^problem: .*no ready replica.*describe pods/],
  ],
  ['one ready replica', { allocator: anAllocator({ readyReplicas: 1 }) }, [OK, /^warning: .*1 of 2/]],
  ['no replica', { allocator: anAllocator({ replicas: 0 }) }, [/^problem: .*allocator.replicas=2/]],
  ['a recreated namespace', { usBinding: undefined }, [/^problem: .*serve us: its RoleBinding.*helm upgrade games/]],
  ['a deleted namespace', { us: undefined, usBinding: undefined }, [/^problem: .*serve us: the namespace does not/]],
  ['no access to Leases', { leaseBinding: undefined }, [/^problem: The RoleBinding holdfast-allocator-leases in/]],
  ['no namespace for Leases', { leases: undefined, leaseBinding: undefined }, [/^problem: The namespace holdfast-/]],
  ['an available API', withApi('holdfast-allocator-api'), [OK, /^ok: The Kubernetes API serves/, SERVERS]],
  ['a withdrawn API', withApi(), [/^problem: apiservice.* is missing.*kubectl logs/, SERVERS]],
  [
    'an unavailable API',
    withApi('holdfast-allocator-api', 'False'),
    [/^problem: .*no endpoints.*kubectl delete/, SERVERS],
  ],
  [
    "Agones' API",
    withApi('agones-controller-service'),
    [/^problem: .*belongs to Agones.*kubernetesApi=false/, SERVERS],
  ],
  [
    "Agones' CRDs",
    { ...withApi('holdfast-allocator-api'), servers: anObject('APIService', 'v1.agones.dev', { spec: {} }) },
    [/^ok: .*GameServerAllocation/, /^problem: apiservice.v1.agones.dev belongs to Agones/],
  ],
  ['no policy', { policy: undefined }, [/^problem: The policy holdfast-claims/]],
  ['an unbound policy', { policyBinding: undefined }, [/^problem: The policy holdfast-claims/]],
  ['a lost certificate', { client: undefined }, [/^problem: .*-client is missing.*running controller/]],
  ['an expired certificate', { server: aSecret(SERVER, 0) }, [/^problem: .*-server expired/]],
  [
    "the owner's certificates",
    {
      allocator: anAllocator({ secrets: ['own', 'trusted'] }),
      server: aSecret('own', 0),
      client: aSecret('trusted', 3, 'lobby.pem'),
    },
    [/^problem: .*operators\/own expired.*Put a valid/, /^warning: The certificate lobby.pem .* expires/],
  ],
  [
    'no checks of clients',
    { allocator: anAllocator({ args: ['--client-auth=false'], secrets: [] }), server: undefined, client: undefined },
    [OK, /^warning: .*checks no client.*allocator.clientAuth.enabled=true/],
  ],
])('%s', async (_, changes, patterns) => {
  const context = doctorContext(Object.values({ ...HEALTHY, ...changes }).filter((object) => object !== undefined));
  expect(linesOf(await checkAllocator(context))).toEqual(patterns.map((pattern) => expect.stringMatching(pattern)));
});

test('says nothing to a user who may not read the Deployment', async () => {
  expect(await checkAllocator(doctorContext(Object.values(HEALTHY), { isRestricted: true }))).toEqual([]);
});
