/** Flags of an API server whose objects are in an etcd; the names are those of kube-apiserver. */
import { InvalidArgumentError, Option } from 'commander';
import { parseAddress } from '../../base/node';

/** What an etcd is reached by. */
export function etcdOptions(): readonly Option[] {
  return [
    new Option('--etcd-cafile <file>', "CA that verifies etcd's certificates (PEM)"),
    new Option('--etcd-certfile <file>', 'client certificate for etcd (PEM)'),
    new Option('--etcd-keyfile <file>', 'private key for --etcd-certfile (PEM)'),
  ];
}

/** What {@link StorageOptions} are set by. */
export function storageOptions(): readonly Option[] {
  return [
    new Option(
      '--storage <storage>',
      'storage backend: keelson replicas, or an external etcd 3.4 or newer (default: keelson)',
    ).choices(['keelson', 'etcd']),
    new Option(
      '--etcd-servers <url,...>',
      'etcd endpoints: http://host:port or https://host:port',
    ).argParser(etcdUrls),
    ...etcdOptions(),
  ];
}

/** `http://host:port,…`. */
export function etcdUrls(text: string): readonly string[] {
  return text.split(',').map((part) => {
    const [, address = ''] = /^https?:\/\/(.+)$/.exec(part.trim()) ?? [];
    if (parseAddress(address) === undefined) {
      throw new InvalidArgumentError('Must be http://host:port or https://host:port.');
    }
    return part.trim();
  });
}
