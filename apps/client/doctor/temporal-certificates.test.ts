import { expect, test } from 'vitest';
import { type Certificate, makeCertificate } from '../../../test/support/certificates.ts';
import { anObject, doctorContext, linesOf } from '../../../test/support/fixtures/doctor.ts';
import { checkTemporalCertificates } from './temporal-certificates.ts';
import { findTemporalServer } from './temporal-pods.ts';

const [EARLIER, LATER] = ['2026-01-01T00:00:00Z', '2026-01-02T00:00:00Z'];
const issuer = makeCertificate({ name: 'ca' });
const issued = makeCertificate({ name: 'server', host: 'holdfast-temporal', issuer });
const spec = { volumes: [{ secret: { secretName: 'holdfast-temporal-server' } }] };

const aSecret = (suffix: string, { cert, key }: Certificate, creationTimestamp = EARLIER) => {
  const data = { 'tls.crt': btoa(cert), 'tls.key': btoa(key) };
  return anObject('Secret', `operators/holdfast-temporal-${suffix}`, { data }, { creationTimestamp });
};

const HEALTHY = {
  workload: anObject('StatefulSet', 'operators/holdfast-temporal', { spec: { template: { spec } } }),
  pod: anObject('Pod', 'operators/holdfast-temporal-0', { spec }, { creationTimestamp: EARLIER }),
  ca: aSecret('ca', issuer),
  server: aSecret('server', issued),
  client: aSecret('client', issued),
};

test.each([
  ['all Secrets', {}, [/^ok/]],
  ['no trial server', { workload: undefined }, []],
  [
    'lost certificates',
    { server: undefined, client: undefined },
    [/^problem: .*-server is missing/, /-client is missing/],
  ],
  ['a lost authority', { ca: undefined }, [/^problem: .*-ca is missing/]],
  [
    'a damaged authority',
    { ca: aSecret('ca', { ...issuer, key: issued.key }) },
    [/delete secret holdfast-temporal-ca/],
  ],
  [
    'a foreign certificate',
    { client: aSecret('client', makeCertificate({ name: 'other' })) },
    [/not signed by secret/],
  ],
  ['a new authority', { ca: aSecret('ca', issuer, LATER) }, [/has changed .*delete pod holdfast-temporal-0 /]],
])('%s', async (_, changes, patterns) => {
  const context = doctorContext(Object.values({ ...HEALTHY, ...changes }).filter((object) => object !== undefined));
  const findings = await checkTemporalCertificates(context, await findTemporalServer(context));
  expect(linesOf(findings)).toEqual(patterns.map((pattern) => expect.stringMatching(pattern)));
});
