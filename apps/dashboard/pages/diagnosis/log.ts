/** The last lines of a container's log, read with the viewer's credentials. */

import { stripVTControlCharacters } from 'node:util';
import { formatErrorLine } from '../../../../core/errors.ts';
import { printable } from '../../../../core/util/printable.ts';
import { truncateText } from '../../../../core/util/truncate.ts';
import type { ContainerStatus, Pod } from '../../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../../kubernetes/client.ts';
import { isApiError } from '../../../../kubernetes/errors.ts';
import { nodes } from '../../../../kubernetes/resource-types.ts';
import type { LogTail, Section } from '../../protocol/pages.ts';
import type { Sources } from '../sources.ts';

const TAIL_LINES = 40;
const MAX_LINE_LENGTH = 500;
/** The kubelet drops what follows this limit, which is the end of the log. So it is far above what is shown. */
const LIMIT_BYTES = 256 * 1024;
const TIMEOUT_MS = 10_000;
/** Marks a node whose kubelet kwok simulates. */
const KWOK_ANNOTATION = 'kwok.x-k8s.io/node';

export function askForLog(sources: Sources, pod: Pod, container: ContainerStatus, previous: boolean): Section<LogTail> {
  // A crashed run keeps its key while it turns from the current one into the previous one.
  const run = (previous ? container.lastState?.terminated : container.state?.terminated)?.finishedAt;
  const key = JSON.stringify(['log', pod.metadata.uid, container.name, run ?? container.restartCount]);
  return sources.ask(key, (client) => readTail(client, pod, container.name, previous)) ?? { state: 'loading' };
}

async function readTail(
  client: KubernetesClient,
  { metadata, spec }: Pod,
  container: string,
  previous: boolean,
): Promise<Section<LogTail>> {
  try {
    const limits = { tailLines: TAIL_LINES, limitBytes: LIMIT_BYTES, timeoutMs: TIMEOUT_MS };
    return { state: 'ready', data: toLogTail(await client.readLog(metadata, { container, previous, ...limits })) };
  } catch (error) {
    const node = await client
      .get(nodes, { name: spec.nodeName ?? '' }, { timeoutMs: TIMEOUT_MS })
      .catch(() => undefined);
    if (node?.metadata.annotations?.[KWOK_ANNOTATION] === 'fake')
      return { state: 'refused', message: 'simulated pods have no log' };
    const message = isApiError(error, 'forbidden')
      ? `you may not read this log. That needs \`get\` on \`pods/log\` in namespace ${metadata.namespace}`
      : `the log could not be read: ${printable(formatErrorLine(error))}`;
    return { state: 'refused', message };
  }
}

export function toLogTail(log: string): LogTail {
  const lines = log.trimEnd().split('\n').slice(-TAIL_LINES);
  // Colors are removed, and indentation is kept. The first cut bounds the work on a huge line.
  const clean = (line: string): string =>
    stripVTControlCharacters(line.slice(0, 4 * MAX_LINE_LENGTH)).replace(/(?!\t)[\p{Cc}\p{Bidi_Control}]/gu, '');
  return {
    text: lines.map((line) => truncateText(clean(line), MAX_LINE_LENGTH)).join('\n'),
    isCut: Buffer.byteLength(log) >= LIMIT_BYTES,
  };
}
