/**
 * Keeps Argo CD from deleting a GameStatefulSet's claims and a VM's pod. They have no owner, and have labels that the user
 * chose. If Argo CD tracks by one of those labels, it takes them for leftovers of the application.
 */

export const ARGO_CD_PREFIX = 'argocd.argoproj.io/';

const OPTIONS = {
  [`${ARGO_CD_PREFIX}sync-options`]: ['Prune=false', 'Delete=false'],
  // Otherwise the application would stay OutOfSync.
  [`${ARGO_CD_PREFIX}compare-options`]: ['IgnoreExtraneous'],
};

const nameOf = (option: string): string => option.split('=', 1)[0]?.trim() ?? '';

/** The annotations to write. A user's own options stay, also a `Prune` or `Delete` with another value. */
export function pruneProtectionFor(annotations: Record<string, string> = {}): Record<string, string> {
  // Such an object is itself in Git.
  if (`${ARGO_CD_PREFIX}tracking-id` in annotations) return {};
  const changes = Object.entries(OPTIONS).flatMap(([key, wanted]) => {
    const present = annotations[key] ? annotations[key].split(',') : [];
    const missing = wanted.filter((option) => !present.map(nameOf).includes(nameOf(option)));
    return missing.length === 0 ? [] : [[key, [...present, ...missing].join(',')]];
  });
  return Object.fromEntries(changes);
}
