/** Flags of the commands that call the `/keelson/v1/` routes. */
import { Option } from 'commander';
import { dataDirOption } from './flags';

/** The flags of `TargetOptions`. */
export function controlOptions(): readonly Option[] {
  return [
    dataDirOption(),
    new Option('--kubeconfig <file>', 'kubeconfig of the server, instead of --data-dir').conflicts(
      'dataDir',
    ),
    new Option('--context <name>', 'kubeconfig context (default: the current one)'),
  ];
}
