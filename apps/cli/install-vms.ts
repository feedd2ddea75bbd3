/** The options of `holdfast install` for virtual machines. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { UserFacingError } from '../../core/errors.ts';
import { DNS_NAME_PATTERN, LABEL_KEY_PATTERN, LABEL_VALUE_PATTERN } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { vmBaselinePolicyObjects } from '../../deploy/manifests/baseline-policy.ts';
import {
  KUBELET_DIRECTORY_PATTERN,
  type NodeAgentSettings,
  nodeAgentDaemonSet,
  nodeAgentDependencies,
} from '../../deploy/manifests/node-agent.ts';
import { vmAccessObjects, vmControllerObjects } from '../../deploy/manifests/vm-rbac.ts';

export interface VmInstallFlags {
  vms?: boolean;
  vmMember?: boolean;
  vmAgentImage?: string;
  vmRuntimeImage?: string;
  vmAccelerator?: NodeAgentSettings['accelerator'];
  vmNodeSelector?: Record<string, string>;
  vmPullSecrets?: string[];
  vmKubeletDirectory?: string;
}

export function addVmInstallOptions(command: Command): Command {
  const member = new Option(
    '--vm-member',
    'install only the node agents and the ServiceAccount holdfast-member, so that the controller of another cluster can run VMs here',
  );
  const accelerator = new Option(
    '--vm-accelerator <name>',
    'defaults to kvm; tcg is slow emulation that needs no /dev/kvm',
  );
  return command
    .option(
      '--vms',
      'also install the node agents and the RBAC for ComputeNodes; also pass --vms to `holdfast controller`',
    )
    .addOption(member.conflicts(['deleteProtection', 'hookKinds']))
    .option('--vm-agent-image <reference>', 'the vm-agent image; required for VMs', parseImage)
    .option('--vm-runtime-image <reference>', 'the vm-runtime image; required for VMs', parseImage)
    .addOption(accelerator.choices(['kvm', 'tcg']))
    .option(
      '--vm-node-selector <labels>',
      'comma-separated key=value labels of the nodes that run VMs; defaults to all linux/amd64 nodes',
      parseLabels,
    )
    .option(
      '--vm-pull-secrets <names>',
      'comma-separated pull Secrets for the two images; they must exist in holdfast-vm-system and in every namespace with VMs',
      parseNames,
    )
    .option(
      '--vm-kubelet-directory <path>',
      "the folder on the nodes that holds the kubelet's device-plugins; defaults to /var/lib/kubelet",
      parseDirectory,
    );
}

/** @throws UserFacingError with exit code 2 if the flags are incomplete. */
export function vmObjects(flags: VmInstallFlags): KubernetesObject[] {
  const { vmAgentImage: agentImage, vmRuntimeImage: runtimeImage } = flags;
  const optional = {
    accelerator: flags.vmAccelerator,
    nodeSelector: flags.vmNodeSelector,
    imagePullSecrets: flags.vmPullSecrets,
    kubeletDirectory: flags.vmKubeletDirectory,
  };
  if (!flags.vms && !flags.vmMember) {
    if ([agentImage, runtimeImage, ...Object.values(optional)].every((value) => value === undefined)) return [];
    throw new UserFacingError('the --vm-* options need --vms or --vm-member', { exitCode: 2 });
  }
  if (agentImage === undefined || runtimeImage === undefined) {
    const hint = 'build them with `npm run image -- --push REGISTRY vm-agent vm-runtime`';
    throw new UserFacingError(`VMs need --vm-agent-image and --vm-runtime-image: ${hint}`, { exitCode: 2 });
  }
  return [
    ...vmBaselinePolicyObjects(),
    ...(flags.vmMember ? vmAccessObjects() : vmControllerObjects()),
    ...nodeAgentDependencies(),
    nodeAgentDaemonSet({ agentImage, runtimeImage, ...optional }),
  ];
}

function parseImage(text: string): string {
  if (/^[\w[][!-~]*$/.test(text)) return text;
  throw new InvalidArgumentError('Expected an image such as registry.example.com/vm-agent:0.10.0.');
}

function parseDirectory(text: string): string {
  if (KUBELET_DIRECTORY_PATTERN.test(text)) return text;
  throw new InvalidArgumentError('Expected an absolute path such as /var/snap/microk8s/common/var/lib/kubelet.');
}

function parseLabels(text: string): Record<string, string> {
  const entries = text.split(',').map((label) => {
    const [, key = '', value = ''] = /^(.*)=(.*)$/.exec(label) ?? [];
    if (key.match(LABEL_KEY_PATTERN) && value.match(LABEL_VALUE_PATTERN)) return [key, value];
    throw new InvalidArgumentError('Expected labels such as pool=vms,disk=ssd.');
  });
  return Object.fromEntries(entries);
}

function parseNames(text: string): string[] {
  const names = text.split(',');
  if (names.every((name) => name.match(DNS_NAME_PATTERN))) return [...new Set(names)];
  throw new InvalidArgumentError('Expected names of Secrets such as registry-login.');
}
