import { formatErrorLine } from '../core/errors.ts';
import { isTerminating } from '../core/pods/predicates.ts';
import { namespaces } from '../kubernetes/resource-types.ts';
import type { Ports } from './ports.ts';

/** Its deletion ends every protection, so a failed read counts as false. */
export async function isNamespaceTerminating(
  ports: Pick<Ports, 'client' | 'log'>,
  name: string,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    return isTerminating(await ports.client.get(namespaces, { name }, { signal }));
  } catch (error) {
    ports.log.warn({ namespace: name, problem: formatErrorLine(error) }, 'failed to read a namespace');
    return false;
  }
}
