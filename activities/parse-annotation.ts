import type { z } from 'zod';
import type { KubernetesObject } from '../crds/kubernetes.ts';

export function parseAnnotation<T>({ metadata }: KubernetesObject, key: string, schema: z.ZodType<T>): T | undefined {
  try {
    return schema.safeParse(JSON.parse(metadata.annotations?.[key] ?? 'null')).data;
  } catch {
    return undefined;
  }
}
