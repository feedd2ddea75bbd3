/** Determines which spec image a container runs. `status.image` is only the runtime's name for that image. */
import { sameImage } from '../../core/pods/images.ts';

/** Exact on kwok nodes, whose container IDs end in `#<spec image>`. Elsewhere it compares the reported names. */
export function isStartedFrom(
  status: { image: string; imageID: string; containerID?: string } | undefined,
  image: string | undefined,
): boolean {
  if (status === undefined || image === undefined) return false;
  const specImage = status.containerID?.split('#')[1];
  if (specImage !== undefined) return specImage === image;
  return sameImage(status.image, image) || sameImage(status.imageID, image);
}
