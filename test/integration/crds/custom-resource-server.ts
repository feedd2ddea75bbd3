/** An API server with the generated CRDs installed by kubectl. */
import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { KIND_DEFINITIONS } from '../../../crds/definition.ts';
import type { ApiCall } from '../../../devstack/api.ts';
import { startDevstack } from '../../../devstack/stack.ts';
import type { Manifest } from './objects.ts';

export const GENERATED_CRD_DIR = resolve(import.meta.dirname, '../../../crds/generated');

export interface KubectlResult {
  code: number;
  stdout: string;
  stderr: string;
}

export interface ApiResponse {
  status: number;
  body: unknown;
}

export interface CustomResourceServer {
  kubectl(args: string[], stdin?: string): Promise<KubectlResult>;
  api: ApiCall;
  /** Sends a dry-run create. */
  tryCreate(object: Manifest): Promise<ApiResponse>;
  /** Patches the status subresource. The response contains the updated object. */
  writeStatus(object: Manifest & { status?: object }): Promise<ApiResponse>;
  stop(): Promise<void>;
}

/** @throws Error with kubectl's error output if a CRD is rejected. */
export async function startCustomResourceServer(): Promise<CustomResourceServer> {
  const stack = await startDevstack({ components: ['kube-apiserver'] });
  const kubectl = (args: string[], stdin?: string) =>
    run(stack.binaries.kubectl, ['--kubeconfig', stack.kubeconfig, ...args], stdin);
  const names = KIND_DEFINITIONS.map(({ plural, group }) => `crd/${plural}.${group}`);
  for (const args of [
    ['apply', '-f', GENERATED_CRD_DIR],
    ['wait', '--for=condition=Established', '--timeout=120s', ...names],
  ]) {
    const applied = await kubectl(args);
    if (applied.code === 0) continue;
    await stack.stop();
    throw new Error(`kubectl ${args.join(' ')}: ${applied.stderr}`);
  }
  return {
    kubectl,
    api: stack.api,
    tryCreate: (object) => stack.api('POST', `${getCollectionPath(object)}?dryRun=All&fieldValidation=Strict`, object),
    writeStatus: (object) =>
      stack.api('PATCH', `${getCollectionPath(object)}/${object.metadata.name}/status?fieldValidation=Strict`, object),
    stop: stack.stop,
  };
}

export function getCollectionPath({ apiVersion, kind }: Manifest): string {
  const { plural = kind, scope } = KIND_DEFINITIONS.find((definition) => definition.kind === kind) ?? {};
  return `/apis/${apiVersion}/${scope === 'Cluster' ? '' : 'namespaces/default/'}${plural}`;
}

function run(file: string, args: string[], stdin = ''): Promise<KubectlResult> {
  return new Promise((done) => {
    const child = execFile(file, args, { timeout: 60_000 }, (error, stdout, stderr) => {
      done({ code: error === null ? 0 : Number(error.code ?? 1), stdout, stderr });
    });
    child.stdin?.end(stdin);
  });
}
