/** The image and user data that a VM's spec names, and those that its root disk has. */
import type { ComputeNode, ComputeNodeSpec } from '../../../crds/compute/compute-node.ts';
import type { VmImage } from '../../../crds/compute/image.ts';
import type { Build } from '../../../crds/compute/rebuild.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { shortHash } from '../../util/hash.ts';

/** A hash, because a node's report has the owners of all its disks. A mirror of a file is the same image. */
export function identifyImage({ containerDisk, url, sha256, empty, backup }: VmImage = {}): string | undefined {
  // The backup comes last, because `kubectl apply` keeps it beside the image of the manifest.
  const source = containerDisk ?? (url && sha256) ?? (empty ? 'empty' : backup && `backup ${backup}`);
  return source && shortHash(source);
}

export const allowsRebuild = ({ spec }: ComputeNode): boolean => spec.root.onImageChange === 'Rebuild';

export function buildOf({ image, userDataSecretRef }: Pick<ComputeNodeSpec, 'image' | 'userDataSecretRef'>): Build {
  const { backup: _backup, ...source } = image ?? {};
  return { image: identifyImage(source) === undefined ? undefined : source, userDataSecretRef };
}

export const imageIdOf = ({ imageId, image }: Build): string | undefined => imageId ?? identifyImage(image);

/** Leaves out how the image is fetched. */
export const idOf = (build: Build): string =>
  shortHash(canonicalJson({ image: imageIdOf(build), userData: build.userDataSecretRef }));

export const currentBuild = ({ spec, status }: ComputeNode): Build => status?.root?.current ?? buildOf(spec);

export const isImporting = ({ status }: ComputeNode): boolean => status?.root?.current.isImporting === true;

/** True until a guest can boot from the disk that a rebuild or a return has given the VM. */
export function isFilling(vm: ComputeNode): boolean {
  const { isOfRebuild, filesToCarry } = vm.status?.recovery?.earlier ?? {};
  return isImporting(vm) || (isOfRebuild === true && filesToCarry !== undefined);
}

export const canImport = ({ image }: Build): boolean => (image?.containerDisk ?? image?.url) !== undefined;

/** For events and histories, so it leaves out the parts of a URL that can be secret. */
export const describeImage = ({ image }: Build): string =>
  image?.containerDisk ?? image?.url?.replace(/(?<=\/\/)[^/]*@/, '').replace(/[?#].*/, '') ?? 'an unknown image';

/** What the spec asks for. One without an image to import asks for no change, and nor does one for a disk of unknown origin. */
export function namedBuild(vm: ComputeNode): Build {
  const [named, current] = [buildOf(vm.spec), currentBuild(vm)];
  return allowsRebuild(vm) && canImport(named) && imageIdOf(current) !== undefined ? named : current;
}

/** The spec as the root disk has it. Everything but a rebuild reads these two fields from here. */
export function builtSpec(vm: ComputeNode): ComputeNodeSpec {
  const { spec } = vm;
  const current = currentBuild(vm);
  const isSameImage = imageIdOf(current) === imageIdOf(buildOf(spec));
  return { ...spec, image: isSameImage ? spec.image : current.image, userDataSecretRef: current.userDataSecretRef };
}

/** For `recovery.previousSource`, if a restore may give the VM the user data of another build. */
export const findSourceId = (vm: ComputeNode): string | undefined =>
  vm.status?.root?.previous || vm.status?.recovery?.earlier?.isOfRebuild ? idOf(currentBuild(vm)) : undefined;

/** For a stored hash, which must stay as it is while a VM has its first image. */
export const changedIdOf = ({ status }: ComputeNode, build: Build): string | undefined =>
  idOf(build) === (status?.root?.firstId ?? idOf(build)) ? undefined : idOf(build);
