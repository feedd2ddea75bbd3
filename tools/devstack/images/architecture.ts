/** The processor architectures of images, by their names in OCI, Kubernetes and Debian. */

export const ARCHITECTURES = ['amd64', 'arm64'] as const;
export type Architecture = (typeof ARCHITECTURES)[number];

export const HOST_ARCHITECTURE: Architecture = process.arch === 'arm64' ? 'arm64' : 'amd64';

export const NPM_CPU: Readonly<Record<Architecture, string>> = { amd64: 'x64', arm64: 'arm64' };
export const GNU_CPU: Readonly<Record<Architecture, string>> = { amd64: 'x86_64', arm64: 'aarch64' };

export const platformOf = (architecture: Architecture): string => `linux/${architecture}`;
