/** The rows of the `real-nodes` part. */

export interface Change {
  label: string;
  edit: 'image' | 'settings';
  servers: number;
  /** The GameDeployment has `spec.config`. Without it, new settings need new pods. */
  hasConfig: boolean;
  hasService: boolean;
}

export const CHANGES = {
  image: { label: 'image, `spec.config`', edit: 'image', servers: 30, hasConfig: true, hasService: false },
  settings: { label: 'settings', edit: 'settings', servers: 30, hasConfig: true, hasService: false },
  'image-service': { label: 'image, Service', edit: 'image', servers: 30, hasConfig: false, hasService: true },
  'settings-service': { label: 'settings, Service', edit: 'settings', servers: 30, hasConfig: true, hasService: true },
  'spare-cpu': { label: 'image, with spare CPU', edit: 'image', servers: 10, hasConfig: false, hasService: false },
} as const satisfies Record<string, Change>;

export type ChangeName = keyof typeof CHANGES;
export const CHANGE_NAMES = Object.keys(CHANGES) as ChangeName[];
