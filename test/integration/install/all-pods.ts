/** Values that make the chart render every pod that it has. */
import { IMAGE } from './render-chart.ts';

export const ALL_PODS = {
  labels: { team: 'games' },
  annotations: { 'example.com/owner': 'games' },
  limits: { cpu: '2', memory: '1Gi' },
};

const FEATURES = {
  crds: { install: false },
  dashboard: { enabled: true, publicUrl: 'https://holdfast.example.com' },
  allocator: { namespaces: ['default'] },
  argoCd: { namespace: 'argocd' },
  vm: { enabled: true, agentImage: IMAGE, runtimeImage: IMAGE },
};

export const WITH_EVERY_POD = [FEATURES, { ...FEATURES, temporal: { postgres: { secretName: 'db' } } }];
