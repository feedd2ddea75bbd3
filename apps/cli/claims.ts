/** `holdfast claim` and `holdfast unclaim`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { findOpenClaim } from '../../core/claims/matches.ts';
import { entryOf } from '../../core/claims/values.ts';
import { isLabelValue } from '../../core/util/label-syntax.ts';
import { MAX_CLAIM_DATA_BYTES, SHARED_CLAIM } from '../../crds/api.ts';
import { claimPod, NO_FREE_POD_EXIT_CODE, unclaimPods } from '../client/claims/claim.ts';
import { formatHolders, listAddress, toClaim } from '../client/claims/describe.ts';
import { type DataFlags, readClaimData } from './claims-data.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { addClusterOptions, addNamespaceOption, toTargetArgs } from './options.ts';
import { addOutputOption, type CliOutput, formatOutput, type OutputFlags, readFormat } from './output.ts';
import { parseGameDeploymentName } from './targets.ts';

interface ClaimFlags extends NamespaceFlags, OutputFlags, DataFlags {
  id: string;
  selector?: string[];
}

const CLAIM_HELP = `
Examples:
  holdfast claim gd/match --id match-4711
  holdfast claim gd/match --id match-4711 -o json | jq .ports.players
  holdfast claim gd/match --id match-4711 --data '{"map":"harbor"}'
  holdfast claim gd/match --id match-4711 -l version=2 -l version=1

A pod on a node that is cordoned or about to be removed is taken last. Otherwise the first selector that matches a
pod decides, then the pod with the most claims (fleet.claimsPerPod), and then the node with the most claimed pods.
An empty selector matches every pod.

Repeating the command returns the same pod while its claim lasts. Two commands with one ID at the same time can each
get a pod; the allocator prevents that.
Exit code ${NO_FREE_POD_EXIT_CODE} means that no pod is free, or none that matches a selector.`;

const UNCLAIM_HELP = `
Examples:
  holdfast unclaim gd/match --id match-4711

The command also succeeds if the claim has already ended.`;

export function addClaimCommands(program: Command): void {
  const add = (verb: string, run: typeof claim): Command => {
    const command = program
      .command(verb)
      .argument('<gd/name>', 'a GameDeployment with spec.fleet, as gamedeployment/<name> or gd/<name>')
      .argument('[name]', 'name of the GameDeployment, if the first argument is only a kind')
      .requiredOption('--id <id>', 'ID of the claim, such as that of the match; must be a label value', parseId);
    return addClusterOptions(addNamespaceOption(addOutputOption(command))).action(
      async (kind: string, name: string | undefined, flags: ClaimFlags) => {
        const format = readFormat(flags);
        process.stdout.write(formatOutput(await run(parseGameDeploymentName(toTargetArgs(kind, name)), flags), format));
      },
    );
  };
  add('claim', claim)
    .description('Claims a free pod of a GameDeployment for a match, and prints its address.')
    .option('--data <text>', `text that the server can read, of at most ${MAX_CLAIM_DATA_BYTES} bytes`)
    .addOption(new Option('--data-file <file>', 'read that text from a file, or with - from stdin').conflicts('data'))
    .option(
      '-l, --selector <labels>',
      'take only a pod that matches this label selector; repeat it in order of preference',
      (selector: string, earlier: string[] = []) => [...earlier, selector],
    )
    .addHelpText('after', CLAIM_HELP);
  add('unclaim', unclaim)
    .description('Ends a claim and removes its data, so that its pod can be offered again, updated or deleted.')
    .addHelpText('after', UNCLAIM_HELP);
}

function parseId(text: string): string {
  if (text === SHARED_CLAIM) throw new InvalidArgumentError('Holdfast reserves this ID.');
  if (text !== '' && isLabelValue(text)) return text;
  throw new InvalidArgumentError(
    'Expected 1 to 63 letters, digits, "-", "_" or ".", with a letter or digit at each end.',
  );
}

async function claim(name: string, { id, ...flags }: ClaimFlags): Promise<CliOutput> {
  const options = { data: await readClaimData(flags), selectors: flags.selector };
  const { pod, isNew } = await withCluster(flags, (client, namespace) =>
    claimPod(client, { namespace, name }, id, options),
  );
  const held = findOpenClaim(pod, id)!;
  const data = { ...toClaim(pod, held), namespace: pod.metadata.namespace, isNew, data: held.data };
  const header = `pod/${data.pod} ${isNew ? 'claimed' : 'already claimed'} as ${id}`;
  return { text: [header, ...listAddress(data)].join('\n  '), data };
}

async function unclaim(name: string, { id, ...flags }: ClaimFlags): Promise<CliOutput> {
  const unclaimed = await withCluster(flags, (client, namespace) => unclaimPods(client, { namespace, name }, id));
  const describe = (pod: string): string => {
    const holders = entryOf(unclaimed.heldBy ?? {}, pod);
    return holders ? `pod/${pod} stays claimed by ${formatHolders(holders)}` : `pod/${pod} unclaimed`;
  };
  const text = unclaimed.pods.map(describe).join('\n');
  return { text: text || `gamedeployment/${name} has no claim ${id}`, data: { id, ...unclaimed } };
}
