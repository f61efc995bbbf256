/** The build step that generates code from the `.proto` files. */
import { generateProtobuf } from '../generate-protobuf/generate';
import { listSources } from './sources';
import { hashFiles, readStamp, writeStamp } from './steps';

/** The output is hashed too: it is outside `dist/`, so it can be deleted while the stamp stays. */
const TRACKED_FILES = /\.proto$|^tools\/generate-protobuf\/|\/generated\//;

/** Writes the `generated/` folders of the source tree, unless they are up to date. */
export function generateProtobufIfChanged(): void {
  if (readStamp('protobuf') === currentHash()) return;
  generateProtobuf();
  writeStamp('protobuf', currentHash());
}

function currentHash(): string {
  return hashFiles([
    'package-lock.json',
    ...listSources().filter((path) => TRACKED_FILES.test(path)),
  ]);
}
