/** Flags for clusters on several machines. */
import { InvalidArgumentError, Option } from 'commander';
import { address, memberList, nameList, wholeNumber } from './parsers';

/** The members of a new cluster. */
export function membersOption(): Option {
  return new Option(
    '--members <name=host:port,...>',
    'one member per machine, with the address at which the others reach its replica',
  ).argParser((text, before: unknown) => {
    if (before === undefined) return memberList(text);
    throw new InvalidArgumentError('Give --members once, with commas between the members.');
  });
}

/** How the API servers of a new cluster are reached. */
export function machineApiOptions(): readonly Option[] {
  return [
    new Option('--api-port <port>', "port of each machine's API server (default: 6443)").argParser(
      wholeNumber(1, 65_535),
    ),
    new Option(
      '--load-balancer <host:port>',
      'your TCP load balancer for the API servers; goes into the certificates and the kubeconfig',
    ).argParser(address),
    new Option(
      '--tls-san <name>',
      'additional host name or IP for the certificates; repeatable',
    ).argParser(nameList),
  ];
}
