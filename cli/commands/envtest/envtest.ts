/** `keelson envtest`: writes the stand-ins and prints their folder. */
import { checkApiFeatures } from '../../../runtime/apiserver/check-options';
import { writeAssets } from '../../../runtime/envtest/assets';
import { print } from '../../output/print';

/** The flags of `keelson envtest`. All but `dir` are written into the executables. */
export interface EnvtestFlags {
  readonly dir?: string;
  readonly controllers?: readonly string[];
  readonly serviceAddress?: readonly string[];
  readonly persistent?: boolean;
}

/** Prints nothing but the folder, for use in `$(…)`. */
export function runEnvtest(flags: EnvtestFlags): void {
  checkApiFeatures(flags);
  const args = [
    ...(flags.controllers ?? []).map((name) => `--controllers=${name}`),
    ...(flags.serviceAddress ?? []).map((address) => `--service-address=${address}`),
    ...(flags.persistent === true ? ['--persistent'] : []),
  ];
  print(writeAssets({ directory: flags.dir, args, env: process.env }));
}
