/** `keelson kind`: writes the stand-in and prints its folder. */
import { checkApiFeatures } from '../../../runtime/apiserver/check-options';
import type { ApiFeatureOptions, ImageOptions } from '../../../setup/settings/options';
import { writeStandIns } from '../../../testing/command/stand-ins';
import { goScript } from '../../../testing/kind/go-stand-in';
import type { FindingFlags } from '../../flags/finding-flags';
import { printValue } from '../../output/print';

/** The settings that are written into the `kind` executable, as JSON. */
export interface KindSettings extends ApiFeatureOptions, ImageOptions, FindingFlags {
  readonly preload?: readonly string[];
  /** The base of relative paths, if there may be any. */
  readonly cwd?: string;
}

export interface KindFlags extends KindSettings {
  readonly dir?: string;
  readonly go?: boolean;
}

/** Prints nothing but the folder, for use in `$(…)`. */
export function runKind({ dir, go, ...flags }: KindFlags): void {
  checkApiFeatures({ ...flags, workloads: true });
  const hasPaths = (flags.images ?? flags.imageArchives) !== undefined;
  const args = [JSON.stringify({ ...flags, ...(hasPaths && { cwd: process.cwd() }) })];
  const extras = go === true ? { go: goScript } : undefined;
  printValue(writeStandIns('kind', ['kind'], { directory: dir, args, env: process.env, extras }));
}
