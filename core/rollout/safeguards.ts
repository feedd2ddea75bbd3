/** Converts the settings that stop a rollout without a user, for the rollout workflow. */
import type { Canary } from '../../crds/canary.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { ObjectMeta } from '../../crds/kubernetes.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { shortHash } from '../util/hash.ts';
import { RELEASE_LABEL } from '../well-known-keys.ts';
import type { Counts } from './messages.ts';
import type { BackgroundHook, Safeguards } from './types.ts';

/** Covers only what the HookRun is built from, so that an edit of `fromStep` or `onFailure` does not restart it. */
export const hashHook = ({ templateName, args, activeDeadlineSeconds, ttlSecondsAfterFinished }: HookStep): string =>
  shortHash(canonicalJson({ templateName, args, activeDeadlineSeconds, ttlSecondsAfterFinished }));

/** The field is absent without any of these settings, so that the stored keys of such a spec stay the same. */
export function toSafeguards(
  canary: Canary | undefined,
  { labels }: Pick<ObjectMeta, 'labels'> = {},
): { safeguards?: Safeguards } {
  const { backgroundHook, progressDeadlineAbort } = canary ?? {};
  const release = labels?.[RELEASE_LABEL];
  const safeguards: Safeguards = {
    ...(backgroundHook && { backgroundHook: toBackgroundHook(backgroundHook) }),
    ...(progressDeadlineAbort === true && { progressDeadlineAbort }),
    ...(release && { release }),
  };
  return Object.keys(safeguards).length === 0 ? {} : { safeguards };
}

export const withReleased = (safeguards: Safeguards | undefined, { released }: Counts): Safeguards | undefined =>
  released === undefined ? safeguards : { ...safeguards, hasReleasedOrdinals: true };

function toBackgroundHook(hook: NonNullable<Canary['backgroundHook']>): BackgroundHook {
  const { templateName, fromStep, onFailure } = hook;
  return {
    templateName,
    hash: hashHook(hook),
    ...(fromStep === undefined ? {} : { fromStep }),
    ...(onFailure === undefined ? {} : { onFailure }),
  };
}

type Failable = Pick<BackgroundHook, 'onFailure'>;

/** Names a setting that asks for an automatic abort. */
export function findAbortSetting(canary: {
  steps?: readonly Failable[];
  backgroundHook?: Failable;
  progressDeadlineAbort?: boolean;
}): string | undefined {
  const { steps = [], backgroundHook, progressDeadlineAbort } = canary;
  if ([...steps, backgroundHook].some((each) => each?.onFailure === 'abort')) return 'onFailure: abort';
  return progressDeadlineAbort ? 'progressDeadlineAbort' : undefined;
}
