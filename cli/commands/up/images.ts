/** `--image`, for `keelson up --memory` and `keelson run`. */
import { CommandError } from '../../../base/failure';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import type { MemoryClusterOptions } from '../../../testing/memory/memory-cluster';
import type { ExternalAuthOptions, ImageOptions } from '../../../setup/settings/options';
import { runsImages } from '../../../setup/settings/settings';
import type { Images } from '../../../testing/images/images';

type ImageFlags = ImageOptions &
  ExternalAuthOptions &
  Pick<MemoryClusterOptions, 'dataDir' | 'kubeconfig' | 'tokenFile'>;

/** Undefined without `--image`, and then none of its code is loaded. */
export async function imagesOf(flags: ImageFlags): Promise<Images | undefined> {
  if (!runsImages(flags)) {
    if (flags.imageLevel === undefined) return undefined;
    throw new CommandError('--image-level requires --image.');
  }
  const { loadImages } =
    require('../../../testing/images/images') as typeof import('../../../testing/images/images');
  const { kubeconfig = dataPaths(flags.dataDir).kubeconfig, tokenFile = [] } = flags;
  const webhooks = [
    flags.authenticationTokenWebhookConfigFile,
    flags.authorizationWebhookConfigFile,
  ];
  return loadImages(flags, {
    hidden: [kubeconfig, tokenFile, ...webhooks].flatMap((file) => file ?? []),
  });
}

/** The line of a banner that names the level. */
export function imagesLine({ level, reason }: Images): string {
  const why = reason === undefined ? '' : `, because ${reason}`;
  const effect =
    level === 'isolated'
      ? 'Each Pod has its own mounts and ports.'
      : "Pods use this machine's paths and ports, and one replica runs.";
  return `Images run as local processes at the level "${level}"${why}. ${effect}`;
}
