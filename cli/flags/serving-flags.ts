/** The flags that `keelson up` and `keelson run` share, besides those of the API server. */
import { Option } from 'commander';
import { fileList, host, nameList } from './parsers';

/** Where clients reach the server. */
export function servingOptions(): readonly Option[] {
  return [
    new Option('--kubeconfig <file>', 'kubeconfig file to write (default: in the data directory)'),
    new Option(
      '--bind-address <host>',
      'address the API servers listen on; replicas stay on loopback',
    )
      .argParser(host)
      .default('127.0.0.1'),
    new Option(
      '--tls-san <name>',
      'additional host name or IP for the serving certificate; repeatable',
    ).argParser(nameList),
  ];
}

/** `condition` starts its description. */
export function manifestsOption(condition = ''): Option {
  return new Option(
    '--manifests <path>',
    `${condition}file, folder or - (stdin) to install at start, which resets keep; repeatable`,
  ).argParser(fileList);
}
