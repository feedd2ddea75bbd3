import { z } from 'zod';

export const deletionPolicySchema = z
  .enum(['Delete', 'Retain'])
  .default('Retain')
  .describe(
    'What happens to the root disk when the ComputeNode is deleted. `Retain` keeps it until its ComputeDisk is deleted, and `Delete` erases it at once. A disk that `root.disk` or `root.claimName` names is always kept.',
  );
