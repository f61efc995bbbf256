/** `keelson envtest`: writes the stand-ins and prints their folder. */
import {
  argumentsOf,
  offeredBy,
  type GivenOptions,
  type OfferedBy,
} from '../../../base/arguments/settings';
import { checkApiFeatures, checkVersion } from '../../../runtime/apiserver/check-options';
import { writeAssets } from '../../../testing/envtest/assets';
import { API_SETTINGS } from '../../../setup/settings/settings';
import { printValue } from '../../output/print';

/** The flags of `keelson envtest`. All but `dir` are written into the executables. */
export interface EnvtestFlags extends GivenOptions<OfferedBy<typeof API_SETTINGS, 'envtest'>> {
  readonly dir?: string;
  readonly controllers?: readonly string[];
  readonly persistent?: boolean;
}

/** Prints nothing but the folder, for use in `$(…)`. */
export function runEnvtest(flags: EnvtestFlags): void {
  checkVersion(flags);
  checkApiFeatures(flags);
  const args = [
    ...(flags.controllers ?? []).map((name) => `--controllers=${name}`),
    ...argumentsOf(offeredBy(API_SETTINGS, 'envtest'), flags),
    ...(flags.persistent === true ? ['--persistent'] : []),
  ];
  printValue(writeAssets({ directory: flags.dir, args, env: process.env }));
}
