/**
 * A chained CNI plugin that stands in for Multus. It reads the pod's annotation, and calls the plugin of each network
 * that is named there. The networks are in its own configuration instead of in NetworkAttachmentDefinitions.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

interface Config {
  cniVersion: string;
  prevResult: object;
  /** By `namespace/name`. */
  networks: Record<string, { type: string }>;
  runtimeConfig?: { 'io.kubernetes.cri.pod-annotations'?: Record<string, string> };
}

function add({ cniVersion, prevResult, networks, runtimeConfig }: Config): object {
  const annotation = runtimeConfig?.['io.kubernetes.cri.pod-annotations']?.['k8s.v1.cni.cncf.io/networks'];
  const requests: { namespace: string; name: string; interface: string }[] = JSON.parse(annotation ?? '[]');
  for (const request of requests) {
    const network = networks[`${request.namespace}/${request.name}`];
    if (network === undefined) {
      process.exitCode = 1;
      return { cniVersion, code: 999, msg: `there is no network ${request.namespace}/${request.name}` };
    }
    execFileSync(join(process.env.CNI_PATH!, network.type), {
      input: JSON.stringify({ cniVersion, name: request.name, ...network }),
      env: { ...process.env, CNI_IFNAME: request.interface },
    });
  }
  return prevResult;
}

const config: Config = JSON.parse(readFileSync(0, 'utf8'));
// The interfaces are removed together with the pod's network namespace.
if (process.env.CNI_COMMAND === 'ADD') console.log(JSON.stringify(add(config)));
