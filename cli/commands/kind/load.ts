/** `kind load`. All Nodes of a cluster share their images. */
import { existsSync, mkdtempDisposableSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../../base/failure';
import { loadArchive } from '../../../testing/images/archive/image-dir';
import { saveImage } from '../../../testing/kind/container-tool';
import { matchesImage } from '../../../workloads/patterns';
import { commaList } from '../../flags/parsers';
import type { Call } from './call';

/** `docker-image` and `image-archive`. */
export async function load(call: Call): Promise<void> {
  const { cluster, command, flags, operands, say } = call;
  const nodes = await cluster.nodeNames();
  if (nodes.length === 0) throw new CommandError(`no nodes found for cluster "${cluster.name}"`);
  const chosen = flags.nodes === undefined ? nodes : commaList(flags.nodes);
  const unknown = chosen.find((name) => !nodes.includes(name));
  if (unknown !== undefined) throw new CommandError(`unknown node: "${unknown}"`);
  if (chosen.length < nodes.length)
    say('keelson: warning: --nodes has no effect: all Nodes get the image');
  for (const operand of new Set(operands)) {
    await (command === 'load docker-image' ? loadFromTool(call, operand) : loadFile(call, operand));
  }
}

/** Loads an image that docker, or a tool like it, has. */
export async function loadFromTool(call: Call, image: string): Promise<void> {
  const mapped = Object.keys(call.cluster.record.server.images ?? {});
  // A pattern with a wildcard yields to a loaded image.
  if (mapped.some((pattern) => !/[*#]/.test(pattern) && matchesImage(pattern, image))) {
    call.say(`Image: "${image}" is mapped to a command, so it is not loaded`);
    return;
  }
  // If this process is killed, the archive goes with the cluster.
  using folder = mkdtempDisposableSync(join(call.cluster.paths.root, 'saving-'));
  const file = join(folder.path, 'image.tar');
  saveImage(image, file, process.env);
  // A name in an archive cannot have a digest.
  await loadFile(call, image.includes('@') ? `${image}=${file}` : file);
}

async function loadFile({ cluster, say }: Call, source: string): Promise<void> {
  if (!existsSync(cluster.imageDir)) {
    throw new CommandError(
      'loading needs the level "isolated". Map the image with `keelson kind --image NAME=COMMAND`',
    );
  }
  for (const { name, id } of await loadArchive(source, cluster))
    say(`Image: "${name}" with ID "${id}" loaded`);
}
