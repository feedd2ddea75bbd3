/** What a pod needs to read its task from a Secret, and to report through its own annotations. */

export const AGENT_MOUNTS = {
  podInfo: { name: 'pod-info', mountPath: '/vm/pod-info', readOnly: true },
  secret: { name: 'secret', mountPath: '/vm/secret', readOnly: true },
  token: { name: 'token', mountPath: '/var/run/secrets/kubernetes.io/serviceaccount', readOnly: true },
} as const;

export const fromField = (name: string, fieldPath: string): object => ({
  name,
  valueFrom: { fieldRef: { fieldPath } },
});

export const OWN_POD_VARIABLES = [
  fromField('POD_NAME', 'metadata.name'),
  fromField('POD_NAMESPACE', 'metadata.namespace'),
  fromField('POD_UID', 'metadata.uid'),
];

export const annotationFile = (path: string, key: string): object => ({
  path,
  fieldRef: { fieldPath: `metadata.annotations['${key}']` },
});

export const secretVolume = (secretName: string): object => ({
  name: AGENT_MOUNTS.secret.name,
  secret: { secretName },
});

export const TOKEN_VOLUME = {
  name: AGENT_MOUNTS.token.name,
  projected: {
    sources: [{ serviceAccountToken: { path: 'token' } }, { configMap: { name: 'kube-root-ca.crt' } }],
  },
};
