/** The match condition that limits the eviction webhook to namespaces with servers. Without it, the webhook covers all. */
import { DOCTOR_PROBE } from '../admission/doctor-probe.ts';

/** The chart never renders it, so Helm and Argo CD leave it alone. */
export const LIST_CONDITION = 'namespace-has-servers';
/** The API server accepts an expression of 100,000 characters, and each name takes up to 66. */
export const MAX_LISTED_NAMESPACES = 1_500;
/** A probe shows a closed path before the namespace has a server. */
const PREFIX = `request.name == '${DOCTOR_PROBE.podName}' || request.namespace in `;

/** Undefined if there are too many. */
export const formatList = (namespaces: ReadonlySet<string>): string | undefined =>
  namespaces.size > MAX_LISTED_NAMESPACES ? undefined : PREFIX + JSON.stringify([...namespaces].sort());

export const findList = (webhook: { matchConditions?: { name: string; expression: string }[] }): string | undefined =>
  webhook.matchConditions?.find(({ name }) => name === LIST_CONDITION)?.expression;

export const parseList = (expression: string): string[] => expression.match(/(?<=")[a-z0-9-]+(?=")/g) ?? [];
