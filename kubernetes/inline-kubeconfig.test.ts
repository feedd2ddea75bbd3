import { expect, test } from 'vitest';
import { sanitizeKubeconfig } from './inline-kubeconfig.ts';

const kubeconfig = ({ cluster = {}, user = {}, current = 'a' }) => ({
  'current-context': current,
  clusters: [{ name: 'a', cluster: { server: 'https://127.0.0.1:6443', ...cluster } }],
  users: [{ name: 'a', user: { token: 'confidential', ...user } }],
  contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
});
const sanitize = (content: object | string) =>
  sanitizeKubeconfig(Buffer.from(typeof content === 'string' ? content : JSON.stringify(content)));

test('inline credentials are kept', () => {
  const config = kubeconfig({ cluster: { 'certificate-authority-data': 'YQ==' }, user: { 'client-key-data': 'YQ==' } });
  expect(JSON.parse(sanitize({ ...config, preferences: {} }))).toEqual(config);
});

test.for<[string, object | string]>([
  ...['exec', 'auth-provider', 'tokenFile', 'token-file', 'client-certificate', 'client-key'].map(
    (key): [string, object] => [`users[0].user.${key} is not allowed`, kubeconfig({ user: { [key]: 'confidential' } })],
  ),
  [
    'clusters[0].cluster.certificate-authority is not allowed',
    kubeconfig({ cluster: { 'certificate-authority': 'ca.crt' } }),
  ],
  ['server: must be an https URL', kubeconfig({ cluster: { server: 'http://127.0.0.1' } })],
  ['token: must be one word', kubeconfig({ user: { token: 'confidential\r\nother: header' } })],
  ['user.token is not allowed', kubeconfig({ user: { 'token:confidential': null } })],
  ['current-context must name', kubeconfig({ current: 'b' })],
  ['not valid YAML', 'token: [confidential'],
  ['the document', 'confidential'],
  ['larger than', ' '.repeat(300_000)],
])('refused without quoting the content: %s', ([message, content]) => {
  expect(() => sanitize(content)).toThrow(message);
  expect(() => sanitize(content)).not.toThrow('confidential');
});
