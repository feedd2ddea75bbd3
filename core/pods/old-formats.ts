/** Reads what earlier releases have left in pods and workloads that still run. */
import type { HostPortRange } from '../../crds/host-ports.ts';
import type { Container, Pod, PodSpec } from '../../crds/kubernetes.ts';
import { fieldsOf, itemsOf } from '../util/plain-json.ts';
import { isSidecar } from './containers.ts';
import type { RecordedContainer } from './in-place/completion.ts';

/**
 * 0.1.0 recorded no `specImage`, and left out `imageID` to say that a patch replaced an unfinished one. For a revert it
 * wrote an empty record.
 */
export const withReplacedPatch = (record: RecordedContainer): RecordedContainer =>
  record.imageID === undefined && record.specImage === undefined ? { ...record, replacesPatch: true } : record;

/** A sidecar of 0.7.0 for the Agones SDK does not write `CONNECTED_ANNOTATION`. Its startup probe is no command. */
export const neverReportsConnection = (sidecar: Container | undefined): boolean =>
  fieldsOf(sidecar?.startupProbe).exec === undefined;

const declares = (containers: Container[], name: string): boolean =>
  containers.some(({ ports }) => itemsOf(ports).some((port) => fieldsOf(port).name === name));

/**
 * 0.4.0 accepted a sidecar's port in `spec.hostPorts`, although the kubelet does not map it. A workload that players
 * reach at another of those ports must keep getting pods.
 */
export const isUnusedSidecarPort = (spec: PodSpec, ranges: HostPortRange[], name: string): boolean =>
  declares(spec.initContainers?.filter(isSidecar) ?? [], name) &&
  ranges.some((range) => declares(spec.containers, range.name));

const LONG_AGO = '1970-01-01T00:00:00Z';
const WAS_EMPTY_ANNOTATION = 'holdfast.dev/was-empty';
export const OLD_ANSWER_ANNOTATIONS = [WAS_EMPTY_ANNOTATION, 'holdfast.dev/answers-until'];

/** Up to 0.9.0, a label named no process, and is taken for the running one's. Any game that has answered may have had players. */
export const readLabelOnlyAnswer = ({ metadata }: Pod, label: string): { wasEmpty: boolean; countedAt?: string } => ({
  wasEmpty: label === 'silent' && metadata.annotations?.[WAS_EMPTY_ANNOTATION] === 'true',
  countedAt: label === 'starting' ? undefined : LONG_AGO,
});
