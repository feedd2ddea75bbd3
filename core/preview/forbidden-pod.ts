/** Says what it means for a rollout that the API server forbids a pod of its template. */
import { withHostPortHint } from '../pods/pod-security.ts';
import type { Findings } from './types.ts';

/** The controller creates the real pods, with permissions of its own. */
const RBAC_DENIAL = /cannot create resource "pods"|cannot set blockOwnerDeletion/;
const QUOTA = /(?:exceeded|failed|status unknown for) quota/;

const MISSING_OBJECTS = {
  ServiceAccount: /serviceaccount "([^"]+)" not found/,
  PriorityClass: /no PriorityClass with name (\S+) was found/,
  RuntimeClass: /RuntimeClass "([^"]+)" not found/,
};

/** The user may not try out a pod, so the rejection says nothing about the template. */
export const isDeniedToUser = (message: string): boolean => RBAC_DENIAL.test(message);

export const exceedsQuota = (message: string): boolean => message.includes('exceeded quota');

/** `others` are the objects of the input that are not planned. */
export function judgeForbiddenPod(message: string, others: readonly { kind: string; name: string }[]): Findings {
  if (isDeniedToUser(message)) return { blockers: [], warnings: [] };
  if (QUOTA.test(message)) return { blockers: [], warnings: [`A quota refuses a further pod now: ${message}`] };
  // Every namespace gets this ServiceAccount shortly after its creation.
  const coming = [...others, { kind: 'ServiceAccount', name: 'default' }];
  const awaited = Object.entries(MISSING_OBJECTS)
    .map(([kind, pattern]) => ({ kind, name: pattern.exec(message)?.[1] }))
    .find(({ kind, name }) => coming.some((each) => each.kind === kind && each.name === name));
  if (awaited !== undefined)
    return { blockers: [], warnings: [`Policies cannot check the pods until ${awaited.kind} ${awaited.name} exists.`] };
  const text = `No pod can be created from the template: ${withHostPortHint(message)}`;
  return { blockers: [{ code: 'PodForbidden', message: text, quotesServer: true }], warnings: [] };
}
