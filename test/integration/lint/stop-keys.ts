/**
 * An oxlint plugin that lets only one module name each key in which a pod records its stop. `readServer` builds on those
 * modules, so a file that read or wrote a key by itself could disagree with it.
 */
import { relative, sep } from 'node:path';

interface Module {
  /** Files, and folders with a trailing slash. The first is the one that others should call. */
  paths: string[];
  /** By the name of the constant. */
  keys: Record<string, string>;
}

export const MODULES: readonly Module[] = [
  {
    paths: ['core/pods/marks.ts'],
    keys: {
      MOVE_ANNOTATION: 'holdfast.dev/move',
      UPDATED_ANNOTATION: 'holdfast.dev/updated',
      POD_DELETING_ANNOTATION: 'io.tencent.bcs.dev/game-pod-deleting',
    },
  },
  {
    paths: ['core/pods/in-place/'],
    keys: {
      IN_PLACE_STATE_ANNOTATION: 'inplace-update-state',
      IN_PLACE_GRACE_ANNOTATION: 'inplace-update-grace',
      HOT_PATCH_STATE_ANNOTATION: 'hotpatch-update-state',
      HOT_PATCH_ANNOTATION: 'io.kubernetes.hotpatch.container',
      RESIZE_ANNOTATION: 'holdfast.dev/resize',
      REJECTION_ANNOTATION: 'holdfast.dev/restart-rejected',
      RELABELED_ANNOTATION: 'holdfast.dev/relabeled-at',
      FENCE_ANNOTATION: 'holdfast.dev/fence',
    },
  },
  { paths: ['core/pods/hot-patch/'], keys: { LOAD_ANNOTATION: 'holdfast.dev/hot-patch-load' } },
  { paths: ['core/pods/pinned-images.ts'], keys: { PINS_ANNOTATION: 'holdfast.dev/pinned-images' } },
  { paths: ['core/pods/readiness-gate.ts'], keys: { GATE_OMITTED_ANNOTATION: 'holdfast.dev/without-readiness-gate' } },
  { paths: ['core/pods/hooked-game.ts'], keys: { HOOKED_ANNOTATION: 'holdfast.dev/pre-delete-hook' } },
  {
    paths: ['core/pods/player-state.ts', 'core/pods/old-formats.ts'],
    keys: {
      PLAYERS_LABEL: 'holdfast.dev/players',
      PLAYERS_SINCE_ANNOTATION: 'holdfast.dev/players-since',
      ANSWER_ANNOTATION: 'holdfast.dev/answer',
      WAS_EMPTY_ANNOTATION: 'holdfast.dev/was-empty',
      OLD_ANSWER_ANNOTATIONS: 'holdfast.dev/answers-until',
    },
  },
  {
    paths: ['core/players/drain.ts'],
    keys: { EVICTION_REFUSED_ANNOTATION: 'holdfast.dev/eviction-refused-at', DRAINS_ANNOTATION: 'holdfast.dev/drains' },
  },
  { paths: ['core/admission/countdown.ts'], keys: { COUNTDOWN_ANNOTATION: 'holdfast.dev/countdown' } },
  { paths: ['core/guards/'], keys: { WAKE_ANNOTATION: 'holdfast.dev/wake' } },
  { paths: ['core/claims/claim.ts'], keys: { RETIRED_BY_ANNOTATION: 'holdfast.dev/retired-by' } },
  // A HookRun copies the time under the same key.
  {
    paths: ['core/claims/', 'core/game-stop/outdated-run.ts'],
    keys: { CLAIMED_AT_ANNOTATION: 'holdfast.dev/claimed-at' },
  },
  { paths: ['core/pods/stop-request.ts'], keys: { STOP_REQUEST_ANNOTATION: 'holdfast.dev/stop-request' } },
  // Users write the last two, so commands and messages name them.
  {
    paths: ['core/admission/', 'core/pods/stop-commands.ts', 'apps/client/workload/', 'apps/cli/targets.ts'],
    keys: { ALLOW_REMOVAL_ANNOTATION: 'holdfast.dev/allow-removal' },
  },
  {
    paths: ['core/admission/', 'core/claims/end.ts', 'core/guards/pods.ts', 'apps/client/workload/'],
    keys: { RESTART_REQUESTED_ANNOTATION: 'holdfast.dev/restart-requested' },
  },
];

/** These define, document or test the keys. */
const EXEMPT = ['core/well-known-keys.ts', 'crds/', 'deploy/', 'docs/', 'test/', 'tools/'];

interface Name {
  name?: string;
}

interface Context {
  cwd: string;
  filename: string;
  report(finding: { node: object; message: string }): void;
}

function create(context: Context) {
  const file = relative(context.cwd, context.filename).replaceAll(sep, '/');
  if (EXEMPT.some((path) => file.startsWith(path))) return {};
  const foreign = MODULES.filter(({ paths }) => !paths.some((path) => file.startsWith(path))).flatMap(
    ({ paths, keys }) =>
      Object.entries(keys).map(([constant, key]) => ({
        constant,
        pattern: new RegExp(`(?<![\\w.-])${RegExp.escape(key)}(?!-?\\w)`),
        message: `${key} belongs to ${paths[0]}. Call a function of that module, or add one.`,
      })),
  );
  const report = (node: object, found: { message: string } | undefined): void =>
    found && context.report({ node, message: found.message });
  const checkName = (node: Name): void =>
    report(
      node,
      foreign.find(({ constant }) => constant === node.name),
    );
  const checkText = (node: object, text: unknown): void =>
    report(
      node,
      foreign.find(({ pattern }) => typeof text === 'string' && pattern.test(text)),
    );
  return {
    ImportSpecifier: ({ imported }: { imported: Name }) => checkName(imported),
    ExportSpecifier: ({ local }: { local: Name }) => checkName(local),
    MemberExpression: ({ property, computed }: { property: Name; computed: boolean }) =>
      !computed && checkName(property),
    Literal: (node: { value: unknown }) => checkText(node, node.value),
    TemplateElement: (node: { value: { raw: string } }) => checkText(node, node.value.raw),
  };
}

export default { meta: { name: 'stop' }, rules: { 'own-keys': { create } } };
