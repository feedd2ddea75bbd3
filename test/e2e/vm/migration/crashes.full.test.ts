/** A process or a pod ends at each point of a live move. Select cases with -t. */
import { VM_PREREQUISITES } from '../../../../devstack/vm/operator.ts';
import { describeWith } from '../../../support/prerequisites.ts';
import { useVmFixture } from '../fixture.ts';
import * as crashes from './crashes.ts';
import { testFault } from './matrix.ts';

describeWith(VM_PREREQUISITES, 'a live move', () => {
  const fixture = useVmFixture({ realNodes: 2 });
  for (const fault of Object.values(crashes)) testFault(fixture, fault);
});
