/** Publishes the two VM images and the test guest to a devstack's registry. */

import type { ImageDefinition } from '../images/build.ts';
import { type CachedImage, type CachedImageOptions, publishCachedImages } from '../images/cached.ts';
import { vmAgentImage } from '../images/vm-agent.ts';
import { vmRuntimeImage } from '../images/vm-runtime.ts';
import type { Devstack } from '../stack.ts';
import { agentGuestImage } from './agent-guest.ts';
import { busyGuestImage } from './busy-guest.ts';
import { guestImage, noVirtioGuestImage } from './guest.ts';

export const VM_IMAGES = {
  agent: 'devstack/vm-agent:1',
  runtime: 'devstack/vm-runtime:1',
  guest: 'devstack/guest:1',
} as const;

export const CACHED_VM_IMAGES: readonly CachedImage[] = [
  {
    name: VM_IMAGES.agent,
    definition: vmAgentImage,
    sources: [
      '{apps/agent-common,apps/restic,apps/vm-agent,core,crds}/**',
      'tools/devstack/binaries.ts',
      'package-lock.json',
    ],
  },
  {
    name: VM_IMAGES.runtime,
    definition: vmRuntimeImage,
    sources: ['apps/vm-agent/scripts/*', 'core/compute-node/pod/layout.ts', 'package.json'],
  },
  { name: VM_IMAGES.guest, definition: guestImage, sources: ['tools/devstack/vm/guest{.ts,-disk.ts,/**}'] },
];

export const publishVmImages = ({ env }: Devstack, options?: CachedImageOptions): Promise<void> =>
  publishCachedImages(env.DEVSTACK_REGISTRY, CACHED_VM_IMAGES, options);

/** These are published apart, because few runs need them. */
export const BUSY_GUEST_IMAGE = 'devstack/busy-guest:1';
export const AGENT_GUEST_IMAGE = 'devstack/agent-guest:1';
export const NO_VIRTIO_GUEST_IMAGE = 'devstack/guest-no-virtio:1';

const guestPublisher =
  (name: string, definition: ImageDefinition, file: string) =>
  ({ env }: Devstack, options?: CachedImageOptions): Promise<void> => {
    const sources = [`tools/devstack/vm/{${file},guest.ts,guest-disk.ts,guest-programs.ts,guest/**}`];
    return publishCachedImages(env.DEVSTACK_REGISTRY, [{ name, definition, sources }], options);
  };

export const publishBusyGuest = guestPublisher(BUSY_GUEST_IMAGE, busyGuestImage, 'busy-guest.ts');
export const publishAgentGuest = guestPublisher(AGENT_GUEST_IMAGE, agentGuestImage, 'agent-guest.ts');
export const publishNoVirtioGuest = guestPublisher(NO_VIRTIO_GUEST_IMAGE, noVirtioGuestImage, 'guest.ts');
