/** Other builds of keelson, for `--beside`. */
import { resolve } from 'node:path';
import { ALL_RELEASES, releasedCommand } from '../../cluster-test/upgrade/release';

/** The `keelson` command of a release, or of the built checkout in a folder. */
export function commandOf(name: string): string {
  const release = ALL_RELEASES.find((each) => each === name);
  return release === undefined ? resolve(name, 'dist/bin/keelson.js') : releasedCommand(release);
}
