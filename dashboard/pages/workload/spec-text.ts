import { listTemplateImages } from '../../../client/revisions/summary.ts';
import type { WorkloadView } from '../../../client/workload/view.ts';
import type { PodTemplateSpec } from '../../../crds/kubernetes.ts';

/** `lobby-7d9f (game:2)`. A hash alone tells nobody what is about to be shipped. */
export const describeRevision = (name: string, template: PodTemplateSpec): string =>
  `${name} (${listTemplateImages(template).join(', ')})`;

/** Just after an edit, the status still names the revision of the previous template. */
export const describeSpec = ({ metadata, spec, status = {} }: WorkloadView): string =>
  describeRevision(
    status.updateRevision && status.observedGeneration === metadata.generation
      ? `revision ${status.updateRevision}`
      : 'a template that the controller has not seen yet',
    spec.template,
  );
