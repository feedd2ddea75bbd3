/** Publishes the two VM images and the test guest to a devstack's registry. */
import { type CachedImage, type CachedImageOptions, publishCachedImages } from '../images/cached.ts';
import { vmAgentImage } from '../images/vm-agent.ts';
import { vmRuntimeImage } from '../images/vm-runtime.ts';
import type { Devstack } from '../stack.ts';
import { busyGuestImage } from './busy-guest.ts';
import { guestImage } from './guest.ts';

export const VM_IMAGES = {
  agent: 'devstack/vm-agent:1',
  runtime: 'devstack/vm-runtime:1',
  guest: 'devstack/guest:1',
} as const;

export const CACHED_VM_IMAGES: readonly CachedImage[] = [
  {
    name: VM_IMAGES.agent,
    definition: vmAgentImage,
    sources: ['{vm-agent,core,crds}/**', 'devstack/binaries.ts', 'package-lock.json'],
  },
  {
    name: VM_IMAGES.runtime,
    definition: vmRuntimeImage,
    sources: ['vm-agent/scripts/*', 'core/compute-node/pod/layout.ts', 'package.json'],
  },
  { name: VM_IMAGES.guest, definition: guestImage, sources: ['devstack/vm/guest{.ts,-disk.ts,/**}'] },
];

export const publishVmImages = ({ env }: Devstack, options?: CachedImageOptions): Promise<void> =>
  publishCachedImages(env.DEVSTACK_REGISTRY, CACHED_VM_IMAGES, options);

/** It is published apart, because few runs need it. */
export const BUSY_GUEST_IMAGE = 'devstack/busy-guest:1';

export function publishBusyGuest({ env }: Devstack, options?: CachedImageOptions): Promise<void> {
  const sources = ['devstack/vm/{busy-guest.ts,guest.ts,guest-disk.ts,guest/**}'];
  const image = { name: BUSY_GUEST_IMAGE, definition: busyGuestImage, sources };
  return publishCachedImages(env.DEVSTACK_REGISTRY, [image], options);
}
