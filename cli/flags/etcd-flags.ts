/** Flags of an API server whose objects are in an etcd; the names are those of kube-apiserver. */
import { InvalidArgumentError, Option } from 'commander';
import { parseAddress } from '../../base/node';

/** What an etcd is reached by. */
export function etcdOptions(): readonly Option[] {
  return [
    new Option('--etcd-cafile <file>', "authority of the etcd's certificates (PEM)"),
    new Option('--etcd-certfile <file>', 'certificate to show to the etcd (PEM)'),
    new Option('--etcd-keyfile <file>', 'key of --etcd-certfile (PEM)'),
  ];
}

/** What {@link StorageOptions} are set by. */
export function storageOptions(): readonly Option[] {
  return [
    new Option(
      '--storage <storage>',
      'where objects are kept: by replicas of keelson, or in an etcd of version 3.4 or newer ' +
        '(default: keelson)',
    ).choices(['keelson', 'etcd']),
    new Option(
      '--etcd-servers <url,...>',
      'members of the etcd, as http://host:port or https://host:port',
    ).argParser(etcdUrls),
    ...etcdOptions(),
  ];
}

/** `http://host:port,…`. */
export function etcdUrls(text: string): readonly string[] {
  return text.split(',').map((part) => {
    const [, address = ''] = /^https?:\/\/(.+)$/.exec(part.trim()) ?? [];
    if (parseAddress(address) === undefined) {
      throw new InvalidArgumentError('It has to be http://host:port or https://host:port.');
    }
    return part.trim();
  });
}
