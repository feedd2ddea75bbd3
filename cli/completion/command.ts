/** `holdfast completion`, and the hidden `holdfast __complete` that its scripts call. */
import { Argument, type Command } from 'commander';
import { workloadTypeOf } from '../../activities/workload/kinds.ts';
import {
  computeNodes,
  deployments,
  hookRuns,
  imageLoaders,
  namespaces,
  type ResourceType,
} from '../../kubernetes/resource-types.ts';
import { loadKubeConfig, type NamespaceFlags, withCluster } from '../cluster.ts';
import { readWorkload } from '../rollout-data.ts';
import { parseWorkloadTarget, type TargetKind } from '../targets.ts';
import { listContainers } from '../template-edits.ts';
import { findCandidates, type NameQuery } from './candidates.ts';
import { SCRIPTS } from './scripts.ts';

export const COMPLETE_COMMAND = '__complete';
/** The shell is blocked until the command exits. */
const TIMEOUT_MS = 5_000;

const TYPES: Record<TargetKind, ResourceType> = {
  GameDeployment: workloadTypeOf('GameDeployment'),
  GameStatefulSet: workloadTypeOf('GameStatefulSet'),
  Deployment: deployments,
  HookRun: hookRuns,
  ComputeNode: computeNodes,
  ImageLoader: imageLoaders,
};

const EXAMPLES = `
Examples:
  source <(holdfast completion bash)    in ~/.bashrc
  source <(holdfast completion zsh)     in ~/.zshrc, after compinit
  holdfast completion fish | source     in ~/.config/fish/config.fish`;

export function addCompletionCommand(program: Command): void {
  program
    .command('completion')
    .description('Prints a shell script that completes commands, flags and the names of objects.')
    .addArgument(new Argument('<shell>', 'the shell').choices(Object.keys(SCRIPTS)))
    .addHelpText('after', EXAMPLES)
    .action((shell: string) => void process.stdout.write(SCRIPTS[shell] ?? ''));
}

/** Prints one candidate per line. */
export async function printCandidates(program: Command, words: readonly string[]): Promise<void> {
  setTimeout(() => process.exit(0), TIMEOUT_MS).unref();
  const candidates = await findCandidates(program, words, lookUpNames);
  process.stdout.write(candidates.map((candidate) => `${candidate}\n`).join(''));
}

async function lookUpNames(query: NameQuery, flags: NamespaceFlags): Promise<string[]> {
  if (query.of === 'contexts') return (await loadKubeConfig(flags)).getContexts().map(({ name }) => name);
  return await withCluster(flags, async (client, namespace) => {
    if (query.of === 'containers') {
      const workload = await readWorkload(client, { ...parseWorkloadTarget(query.workload), namespace });
      return listContainers(workload).map(({ name }) => name);
    }
    const list = query.of === 'objects' ? client.list(TYPES[query.kind], { namespace }) : client.list(namespaces, {});
    return (await list).items.map(({ metadata }) => metadata.name);
  });
}
