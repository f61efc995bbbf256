/** The build step that generates code from the `.proto` files and from Kubernetes' type table. */
import { listSources } from './sources';
import { hashFiles, readStamp, writeStamp } from './steps';

/** The output is hashed too: it is outside `dist/`, so it can be deleted while the stamp stays. */
const TRACKED_FILES =
  /\.proto$|^tools\/(build|generate-(api|protobuf))\/|^apiserver\/features\/|\/generated\//;

/** Writes the `generated/` folders of the source tree, unless they are up to date. */
export function generateIfChanged(): void {
  if (readStamp('generate') === currentHash()) return;
  // Most builds skip this step, and loading the generators would take longer than the rest.
  const protobuf =
    require('../generate-protobuf/generate') as typeof import('../generate-protobuf/generate');
  const objects = require('./object-types') as typeof import('./object-types');
  protobuf.generateProtobuf();
  objects.generateObjectTypes();
  writeStamp('generate', currentHash());
}

function currentHash(): string {
  return hashFiles([
    'package-lock.json',
    ...listSources().filter((path) => TRACKED_FILES.test(path)),
  ]);
}
