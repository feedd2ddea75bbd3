/**
 * Each server owns a copy of the Secret keys that its query and hooks use. So it can still be asked and saved once an
 * uninstall has deleted the Secret, or a rotation has replaced the password with which it started.
 */
import type { SecretKey } from '../../crds/credentials.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import { getLifecycleHook } from '../hooks/lifecycle.ts';
import { fieldsOf } from '../util/plain-json.ts';

export const SECRET_COPY_PREFIX = 'holdfast-server-';

export const secretCopyName = (podUid: string | undefined): string => `${SECRET_COPY_PREFIX}${podUid}`;

/** No Secret's name has an underscore. */
export const latestKeyOf = ({ name, key }: SecretKey): string => `latest_${name}_${key}`;
export const firstKeyOf = ({ name, key }: SecretKey): string => `first_${name}_${key}`;

/** Where a user keeps a rotated value, for the games that were started with it. */
export const toPrevious = (ref: SecretKey): SecretKey => ({ ...ref, key: `${ref.key}.previous` });

/** Every field that names a Secret has this shape. A Job's pod needs the Secret itself. */
function findSecretKeys(value: unknown): SecretKey[] {
  const { name, key, job: _, ...rest } = fieldsOf(value);
  if (typeof name === 'string' && typeof key === 'string') return [{ name, key }];
  return (Array.isArray(value) ? value : Object.values(rest)).flatMap(findSecretKeys);
}

export function listSecretKeys(
  workload: WorkloadOrGuard,
  findTemplate: (name: string) => HookTemplate | undefined,
): SecretKey[] {
  const { countdown, ...query } = workload.spec.players ?? {};
  const hooks = [getLifecycleHook(workload, 'predelete'), getLifecycleHook(workload, 'preinplace'), countdown?.hook];
  const metrics = hooks.flatMap((hook) => (hook && findTemplate(hook.templateName)?.spec?.metrics) ?? []);
  return findSecretKeys([query, metrics.map(({ provider }) => provider)]);
}

type Data = Record<string, string>;

/** `secrets` lacks those that are gone. `hasRestarted`: the game has read its Secrets again since `stored` was written. */
export function planSecretCopy(
  refs: readonly SecretKey[],
  secrets: ReadonlyMap<string, Data | undefined>,
  stored: Data,
  hasRestarted: boolean,
): Data {
  const copy = { ...stored };
  for (const ref of refs) {
    const data = secrets.get(ref.name) ?? {};
    if (!Object.hasOwn(data, ref.key)) continue;
    const previous = toPrevious(ref);
    copy[latestKeyOf(ref)] = data[ref.key]!;
    if (hasRestarted || !(firstKeyOf(ref) in copy)) copy[firstKeyOf(ref)] = data[ref.key]!;
    if (previous.key in data) copy[latestKeyOf(previous)] = data[previous.key]!;
    else delete copy[latestKeyOf(previous)];
  }
  return copy;
}
