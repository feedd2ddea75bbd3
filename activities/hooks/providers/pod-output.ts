/** Prepares the output of a container for a measurement's message. */

import { applyMasks, listForms, type Mask } from '../../../core/hooks/recorded-status.ts';
import { readVariables } from './pod-variables.ts';
import type { ProviderContext, SecretValues } from './types.ts';

const MAX_LOG_LENGTH = 360;
/** Deeper than any Secret reference in a pod spec. */
const MAX_DEPTH = 32;

/** Joins the last lines into one. `log` must be redacted already. */
export function formatOutputTail(log: string, isTruncated: boolean): string {
  const lines = log.split('\n').map((line) => line.replace(/\p{Cc}+/gu, ' ').trim());
  // A truncated last line may end in a partial secret, which redaction cannot match.
  if (isTruncated) lines.pop();
  const text = lines.filter((line) => line !== '').join(' | ');
  return text.length > MAX_LOG_LENGTH ? `…${text.slice(-MAX_LOG_LENGTH)}` : text;
}

/** Puts `$NAME` in place of the value of each of the pod's variables, because a message enters workflow histories. */
export async function maskVariables(output: string, podSpec: object, context: ProviderContext): Promise<string> {
  const variables = output === '' ? [] : await readVariables(podSpec, context);
  const masks = variables.flatMap(({ name, value }) =>
    typeof name === 'string' && typeof value === 'string'
      ? listForms(value).map((form): Mask => [form, `$${name}`])
      : [],
  );
  return applyMasks(output, masks);
}

/** Registers every Secret that the pod's containers can read for redaction. */
export async function maskPodSecrets(podSpec: object, secrets: SecretValues): Promise<void> {
  const names = new Set<string>();
  collectSecretNames(podSpec, names);
  await Promise.all([...names].map((name) => secrets.maskAll(name)));
}

/** Recursively finds Secret references in env, envFrom, volumes and projected volumes. */
function collectSecretNames(value: unknown, names: Set<string>, depth = 0): void {
  if (typeof value !== 'object' || value === null || depth > MAX_DEPTH) return;
  for (const [key, child] of Object.entries(value)) {
    const isReference = ['secretKeyRef', 'secretRef', 'secret'].includes(key);
    const { name, secretName } = (typeof child === 'object' && child !== null ? child : {}) as Record<string, unknown>;
    for (const found of [name, secretName]) if (isReference && typeof found === 'string') names.add(found);
    collectSecretNames(child, names, depth + 1);
  }
}
