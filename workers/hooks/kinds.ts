/** Parses the items of `--hook-kinds`, such as `deployments.v1.apps=Deployment` and `configmaps.v1=ConfigMap`. */
import type { ResourceType } from '../../kubernetes/resource-types.ts';

export const HOOK_KIND = /^([a-z][a-z0-9-]*)\.(v\d[a-z0-9]*)(?:\.([a-z0-9][a-z0-9.-]*))?=([A-Z][A-Za-z0-9]*)$/;

/** Returns undefined for invalid input. Secrets are rejected too, because users can see the values that hooks read. */
export function parseHookKind(text: string): ResourceType | undefined {
  const [, plural, version, group = '', kind] = HOOK_KIND.exec(text) ?? [];
  if (plural === undefined || version === undefined || kind === undefined) return undefined;
  if (group === '' && plural === 'secrets') return undefined;
  return { group, version, plural, kind, namespaced: true };
}
