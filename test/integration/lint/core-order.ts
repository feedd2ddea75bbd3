/**
 * An oxlint plugin that keeps the folders of `core/` from importing each other. `no-restricted-imports` would need one
 * list for each folder, and would not notice a new one.
 */
import { dirname, relative, resolve, sep } from 'node:path';

/** A folder may import only those before it. The files directly in `core/` count as `util`. */
const ORDER = [
  'util',
  'audit',
  'argocd',
  'hooks',
  'config-maps',
  'pods',
  'restic',
  'services',
  'claims',
  'players',
  'game-stop',
  'rollout',
  'outcome',
  'revisions',
  'prewarm',
  'workload',
  'deployment',
  'compute-node',
  'admission',
  'protection',
  'paths',
  'guards',
  'deletion',
  'backups',
  'commands',
  'records',
  'installation',
  'release',
  'notifier',
  'preview',
];

interface Source {
  value?: unknown;
}

interface Context {
  cwd: string;
  filename: string;
  report(finding: { node: Source; message: string }): void;
}

function folderOf(root: string, file: string): string | undefined {
  const [layer, folder, rest] = relative(root, file).split(sep);
  if (layer !== 'core') return undefined;
  return rest === undefined ? 'util' : folder;
}

function create(context: Context) {
  const { cwd, filename } = context;
  const from = folderOf(cwd, filename);
  const check = ({ source }: { source?: Source | null }): void => {
    if (typeof source?.value !== 'string' || !source.value.startsWith('.')) return;
    const to = folderOf(cwd, resolve(dirname(filename), source.value));
    if (from === undefined || to === undefined || from === to) return;
    const unlisted = [from, to].find((folder) => !ORDER.includes(folder));
    if (unlisted !== undefined)
      context.report({
        node: source,
        message: `Add core/${unlisted} to ORDER in test/integration/lint/core-order.ts.`,
      });
    else if (ORDER.indexOf(to) > ORDER.indexOf(from))
      context.report({ node: source, message: `core/${from} must not import core/${to}. Move what they share down.` });
  };
  return {
    ImportDeclaration: check,
    ImportExpression: check,
    TSImportType: check,
    ExportAllDeclaration: check,
    ExportNamedDeclaration: check,
  };
}

export default { meta: { name: 'holdfast' }, rules: { 'core-order': { create } } };
