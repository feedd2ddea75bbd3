/** Resources that a cluster may lack, such as those of the Gateway API. */
import { setTimeout as delay } from 'node:timers/promises';
import { isApiError } from '../kubernetes/errors.ts';
import type { ResourceType } from '../kubernetes/resource-types.ts';
import type { FeaturePorts } from './feature.ts';

const INSTALL_CHECK_INTERVAL_MS = 15_000;

/** Without a served namespace, nothing can be asked. Other errors are left to the reflector, which retries them. */
export async function isMissing(
  { client, served }: Pick<FeaturePorts, 'client' | 'served'>,
  type: ResourceType,
  signal: AbortSignal,
): Promise<boolean> {
  const [namespace] = served && type.namespaced ? served.list() : [];
  if (served && type.namespaced && namespace === undefined) return true;
  return await client.latestVersion(type, { namespace, signal }).then(
    () => false,
    (error: unknown) => isApiError(error, 'notFound', 'forbidden'),
  );
}

/** Returns once the controller can list the resource. @throws only if the signal is aborted. */
export async function waitUntilInstalled(ports: FeaturePorts, type: ResourceType, signal: AbortSignal): Promise<void> {
  if (!(await isMissing(ports, type, signal))) return;
  ports.log.info(
    {},
    `${type.kind}s are ignored until their CRD is installed, and \`holdfast install\` or the chart has added the permissions`,
  );
  do await delay(INSTALL_CHECK_INTERVAL_MS, undefined, { signal });
  while (await isMissing(ports, type, signal));
}
