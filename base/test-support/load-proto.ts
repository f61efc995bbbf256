/** Loads a `.proto` file with protobufjs's reflection, as a reference for the generated codecs. */
import { join } from 'node:path';
import { Root } from 'protobufjs';
import { packageRoot } from '../node/package-info';

/** `path` and its imports are relative to the project root. */
export function loadProto(path: string): Root {
  const root = new Root();
  root.resolvePath = (_, target) =>
    target.startsWith('google/')
      ? require.resolve(`protobufjs/${target}`)
      : join(packageRoot(), target);
  return root.loadSync(path);
}
