/**
 * Workflow `pod/<namespace>/<name>/<id>`, or that of a workload with an ID. It has nothing to do: its summary, its details
 * and its input are one entry of the audit (docs/adr/0074).
 */
export const auditRecord = (): Promise<void> => Promise.resolve();
