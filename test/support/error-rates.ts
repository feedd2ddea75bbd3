/** Error rates by revision, which a stack's Prometheus scrapes, and a HookTemplate that judges the canary's. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Devstack } from '../../tools/devstack/stack.ts';

export type ErrorRates = Awaited<ReturnType<typeof serveErrorRates>>;

/** Replaces the stack's scrape targets. */
export async function serveErrorRates({ targetsPath }: Devstack) {
  const rates = new Map<string, number>();
  const server = createServer((_request, response) => {
    const lines = [...rates].map(([labels, rate]) => `error_rate{${labels}} ${rate}\n`);
    response.setHeader('content-type', 'text/plain; version=0.0.4').end(lines.join(''));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  writeFileSync(targetsPath, JSON.stringify([{ targets: [`127.0.0.1:${(server.address() as AddressInfo).port}`] }]));
  return {
    /** `workload` is `<namespace>/<name>`, and `revision` the value of the pods' label. */
    set: (workload: string, revision: string, rate: number) =>
      void rates.set(`workload="${workload}",revision="${revision}"`, rate),
    [Symbol.dispose]() {
      server.close().closeAllConnections();
    },
  };
}

const SELECTOR = 'workload="{{ args.WorkloadNamespace }}/{{ args.WorkloadName }}",revision="{{ args.CanaryRevision }}"';
/** A revision without a rate counts as healthy only while Prometheus reaches the server. */
const QUERY = `max(error_rate{${SELECTOR}}) or 0 * max(up{job="targets"} == 1)`;

export const errorRateTemplate = ({ env }: Devstack) => ({
  apiVersion: 'tkex.tencent.com/v1alpha1',
  kind: 'HookTemplate',
  metadata: { name: 'error-rate' },
  spec: {
    args: [{ name: 'MinWindow', value: '1s' }],
    metrics: [
      {
        name: 'errors',
        interval: '1s',
        failureLimit: 1,
        inconclusiveLimit: 60,
        successCondition: 'result[0] < 0.05',
        provider: { prometheus: { address: env.PROMETHEUS_URL, query: QUERY } },
      },
    ],
  },
});
