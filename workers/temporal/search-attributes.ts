/**
 * An unregistered search attribute blocks every workflow that sets it, so the attributes are checked before a worker
 * starts. Temporal Cloud denies access to the Operator Service. There, the attributes are checked with list queries,
 * and an administrator registers them.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isGrpcServiceError } from '@temporalio/client';
import { UserFacingError } from '../../core/errors.ts';
import { SEARCH_ATTRIBUTES } from '../../workflows/search-attributes.ts';
import type { TemporalConnections } from './connection.ts';

type Target = Pick<TemporalConnections, 'connection' | 'namespace'>;
type Attribute = (typeof SEARCH_ATTRIBUTES)[number];

/** `number` is the `temporal.api.enums.v1.IndexedValueType`; `literal` is a value of the type in a list query. */
const TYPES: Record<Attribute['type'], { number: number; literal: string }> = {
  Keyword: { number: 2, literal: "'none'" },
  Int: { number: 3, literal: '0' },
  Bool: { number: 5, literal: 'true' },
};
const GRPC = { invalidArgument: 3, permissionDenied: 7, unimplemented: 12, unauthenticated: 16 };
const VISIBILITY_TIMEOUT_MS = 30_000;
const JITTER_MS = 5_000;
const POLL_MS = 200;

const hasCode = (error: unknown, ...codes: number[]): boolean =>
  isGrpcServiceError(error) && codes.includes(error.code);

const isDenied = (error: unknown): boolean =>
  hasCode(error, GRPC.permissionDenied, GRPC.unimplemented, GRPC.unauthenticated);

/** @throws UserFacingError if an attribute is missing or has the wrong type. The message includes the fix. */
export async function checkSearchAttributes(target: Target): Promise<void> {
  const missing = await findMissing(target);
  if (missing.length === 0) return;
  const create = `temporal operator search-attribute create --namespace ${target.namespace}`;
  const commands = missing.map(({ name, type }) => `  ${create} --name ${name} --type ${type}`).join('\n');
  throw new UserFacingError(`Temporal lacks search attributes of Holdfast: run \`holdfast install\`, or:\n${commands}`);
}

/** Registers the missing attributes, waits until they are visible and returns their names. */
export async function registerSearchAttributes(target: Target): Promise<string[]> {
  const missing = await findMissing(target);
  if (missing.length === 0) return [];
  const { connection, namespace } = target;
  const searchAttributes = Object.fromEntries(missing.map(({ name, type }) => [name, TYPES[type].number]));
  try {
    await connection.operatorService.addSearchAttributes({ namespace, searchAttributes });
  } catch (error) {
    throw isDenied(error) ? needsAdministrator(namespace, missing) : error;
  }
  const deadline = performance.now() + VISIBILITY_TIMEOUT_MS;
  while ((await findMissing(target)).length > 0) {
    if (performance.now() > deadline)
      throw new UserFacingError(
        'The search attributes were registered but are not visible in Temporal yet: run the command again',
      );
    await delay(POLL_MS);
  }
  return missing.map(({ name }) => name);
}

/** For replicas that start together: Temporal's SQL stores can map a name to two columns if it is registered twice at once. */
export async function registerSearchAttributesWithJitter(target: Target): Promise<void> {
  if ((await findMissing(target)).length === 0) return;
  await delay(Math.random() * JITTER_MS);
  await registerSearchAttributes(target);
}

/**
 * Returns the unregistered attributes. @throws UserFacingError if there are any and the Operator Service denies access.
 */
async function findMissing(target: Target): Promise<Attribute[]> {
  try {
    return await findUnlisted(target);
  } catch (error) {
    if (!isDenied(error)) throw error;
  }
  const isUsable = await Promise.all(SEARCH_ATTRIBUTES.map((attribute) => isQueryable(target, attribute)));
  const missing = SEARCH_ATTRIBUTES.filter((_, index) => !isUsable[index]);
  if (missing.length > 0) throw needsAdministrator(target.namespace, missing);
  return [];
}

async function findUnlisted({ connection, namespace }: Target): Promise<Attribute[]> {
  const { customAttributes } = await connection.operatorService.listSearchAttributes({ namespace });
  const wrong = SEARCH_ATTRIBUTES.find(({ name, type }) => {
    const found = customAttributes?.[name];
    return found !== undefined && found !== TYPES[type].number;
  });
  if (wrong) {
    const remove = `temporal operator search-attribute remove --namespace ${namespace} --name ${wrong.name}`;
    throw new UserFacingError(
      `Temporal's search attribute ${wrong.name} is not of type ${wrong.type}: use another namespace or, if nothing else needs the attribute, run \`${remove}\``,
    );
  }
  return SEARCH_ATTRIBUTES.filter(({ name }) => customAttributes?.[name] === undefined);
}

async function isQueryable({ connection, namespace }: Target, { name, type }: Attribute): Promise<boolean> {
  const query = `${name} = ${TYPES[type].literal}`;
  try {
    await connection.workflowService.listWorkflowExecutions({ namespace, query, pageSize: 1 });
    return true;
  } catch (error) {
    if (hasCode(error, GRPC.invalidArgument)) return false;
    throw error;
  }
}

function needsAdministrator(namespace: string, missing: readonly Attribute[]): UserFacingError {
  const names = missing.map(({ name, type }) => `${name} (${type})`).join(', ');
  return new UserFacingError(
    `Temporal namespace ${namespace} lacks the search attributes ${names}, and this connection may not register them. Add them as an administrator; on Temporal Cloud, in the namespace's settings or with tcld.`,
  );
}
