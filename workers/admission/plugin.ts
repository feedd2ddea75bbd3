/** The interface between the admission server and its plugins. */
import { z } from 'zod';
import { DOCTOR_PROBE } from '../../core/admission/doctor-probe.ts';
import { truncateText } from '../../core/util/truncate.ts';

const MAX_USER_LENGTH = 150;

/** The fields of an admission.k8s.io/v1 AdmissionRequest that plugins use. */
export const admissionRequestSchema = z.object({
  uid: z.string(),
  operation: z.enum(['CREATE', 'UPDATE', 'DELETE', 'CONNECT']),
  subResource: z.string().optional(),
  namespace: z.string().optional(),
  dryRun: z.boolean().optional(),
  userInfo: z.object({ username: z.string().optional() }).optional(),
  object: z.looseObject({}).nullish(),
  oldObject: z.looseObject({}).nullish(),
  options: z.object({ gracePeriodSeconds: z.number().optional() }).nullish(),
});

export type AdmissionRequest = z.infer<typeof admissionRequestSchema>;

export type AdmissionResponse =
  | { allowed: true; warning?: string }
  /** `isError`: the request is refused because it could not be checked. */
  | { allowed: false; message: string; isError?: true };

/** If a plugin throws, or has not returned when `signal` aborts, the request is refused. */
export type AdmissionPlugin = (
  request: AdmissionRequest,
  signal: AbortSignal,
) => AdmissionResponse | Promise<AdmissionResponse>;

export const ALLOWED: AdmissionResponse = { allowed: true };

export const isEviction = ({ subResource }: AdmissionRequest): boolean => subResource === 'eviction';

/** The server does not authenticate its caller, so it cannot tell that the API server has named the user. */
export function describeRemoval(request: AdmissionRequest): string {
  const what = isEviction(request) ? 'an eviction' : 'a deletion';
  const user = request.userInfo?.username;
  return user ? `${what} by ${truncateText(user, MAX_USER_LENGTH)} (not verified)` : what;
}

/** An Eviction, or the pod of a deletion. The request itself has no name if it deletes a collection. */
const targetSchema = z.object({
  metadata: z.object({ name: z.string() }),
  deleteOptions: z
    .object({
      dryRun: z.array(z.string()).optional(),
      gracePeriodSeconds: z.number().optional(),
      preconditions: z.object({ uid: z.string().optional() }).optional(),
    })
    .optional(),
});

/** The pod that a request would remove. */
export interface Target {
  namespace: string;
  name: string;
  uid?: string;
  isDryRun: boolean;
  gracePeriodSeconds?: number;
}

/** @throws if the request names no pod. */
export function readTarget(request: AdmissionRequest): Target {
  const { metadata, deleteOptions } = targetSchema.parse(isEviction(request) ? request.object : request.oldObject);
  // `kubectl drain --dry-run=server` sets only deleteOptions. It would retry a refusal forever.
  const isDryRun = request.dryRun === true || (deleteOptions?.dryRun ?? []).length > 0;
  const { gracePeriodSeconds } = (isEviction(request) ? deleteOptions : request.options) ?? {};
  const { uid } = deleteOptions?.preconditions ?? {};
  return { namespace: request.namespace ?? '', name: metadata.name, uid, isDryRun, gracePeriodSeconds };
}

export function isDoctorProbe(request: AdmissionRequest): boolean {
  if (!isEviction(request) || !targetSchema.safeParse(request.object).success) return false;
  const { name, isDryRun } = readTarget(request);
  return isDryRun && name === DOCTOR_PROBE.podName;
}
