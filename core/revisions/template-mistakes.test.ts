import { expect, test } from 'vitest';
import { describeWrongClaimTypes, describeWrongPodTypes, listTemplateWarnings } from './template-mistakes.ts';

const withContainer = (fields: object) => ({
  spec: { template: { spec: { containers: [{ name: 'game', image: 'game:1', ...fields }] } } },
});
const limits = (values: object) => ({ resources: { limits: values } });

test.each([
  [limits({ memory: '1GB' }), 'resources.limits.memory: "1GB" is not a quantity; use 1G or 1Gi'],
  [limits({ memory: '512 kb' }), 'resources.limits.memory: "512 kb" is not a quantity; use 512k or 512Ki'],
  [limits({ memory: '1.5GiB' }), 'resources.limits.memory: "1.5GiB" is not a quantity; use 1.5Gi'],
  [limits({ cpu: '500 m' }), 'resources.limits.cpu: "500 m" is not a quantity; use a form such as 2 or 500m'],
  [limits({ 'a.io/gpu': true }), 'resources.limits["a.io/gpu"]: must be a quantity, not a boolean'],
  [{ env: [{ name: 'PORT', value: 7777 }] }, 'env[PORT].value: must be a string, not a number; quote the value'],
  [{ args: ['--hard', true] }, 'args[1]: must be a string, not a boolean; quote the value'],
  [{ env: { PORT: '1' } }, 'env: must be a list, not a map; begin each item with "- "'],
  [{ env: ['PORT=1'] }, 'env[0]: must be a map, not a string'],
  [{ env: [null] }, 'env[0]: is empty; remove its "-"'],
  [{ resources: [{ limits: {} }] }, 'resources: must be a map, not a list; remove the "- "'],
  [{ tty: 'true' }, 'tty: must be true or false, not a string; remove the quotes'],
  [{ ports: [{ containerPort: '1' }] }, 'ports[0].containerPort: must be an integer, not a string; remove the quotes'],
  [{ ports: [{ containerPort: 2 ** 31 }] }, 'ports[0].containerPort: does not fit into 32 bits'],
  [{ startupProbe: { periodSeconds: 0.5 } }, 'startupProbe.periodSeconds: must be an integer, not a fraction'],
  [{ stdin: 1, tty: 1 }, 'stdin: must be true or false, not a number (and 1 more)'],
])('names the wrong type in %j', (fields, message) => {
  expect(describeWrongPodTypes(withContainer(fields))).toBe(`spec.template.spec.containers[game].${message}`);
});

test.each([
  limits({ cpu: 0.5, memory: '1e9', 'hugepages-2Mi': ' 4Mi', storage: '.5G', other: null }),
  { env: null, args: [null], startupProbe: { httpGet: { port: 'web' } }, livenessProbe: { tcpSocket: { port: 1 } } },
])('finds nothing in %j', (fields) => {
  expect(listTemplateWarnings(withContainer(fields))).toEqual([]);
});

test('an unknown field gets the name that was probably meant, or may be a newer one', () => {
  const warnings = listTemplateWarnings(withContainer({ resource: { limits: 1 }, constructor: 1 }));
  expect(warnings.map(({ message }) => message)).toEqual([
    'The unknown field spec.template.spec.containers[0].resource has no effect. Did you mean resources?',
    expect.stringMatching(/\[0\]\.constructor has no effect, unless it is newer than Kubernetes 1\.\d+\.$/),
  ]);
});

test('a wrong type in a claim template is no cause of a rejected pod', () => {
  const volumeClaimTemplates = [{ spec: { accessModes: 'ReadWriteOnce' } }];
  const set = { spec: { ...withContainer({}).spec, volumeClaimTemplates } };
  expect(describeWrongPodTypes(set)).toBeUndefined();
  expect(describeWrongClaimTypes(set)).toContain('spec.volumeClaimTemplates[0].spec.accessModes: must be a list');
});
