/** Flags that identify an API server to aggregated API servers; the names are kube-apiserver's. */
import { Option } from 'commander';
import { commaList } from './parsers';

/** The flags of `FrontProxyOptions`. */
export function frontProxyOptions(): readonly Option[] {
  const published = (name: string, what: string): Option =>
    new Option(`--requestheader-${name} <names>`, `tells aggregated API servers ${what}`).argParser(
      commaList,
    );
  return [
    new Option(
      '--proxy-client-cert-file <file>',
      'client certificate for aggregated API servers (PEM; default: from --data-dir)',
    ),
    new Option('--proxy-client-key-file <file>', 'private key for --proxy-client-cert-file (PEM)'),
    new Option(
      '--requestheader-client-ca-file <file>',
      'CA of --proxy-client-cert-file, published to aggregated API servers (PEM)',
    ),
    published('allowed-names', 'which common names to accept from that CA'),
    published('username-headers', 'where the user is (default: X-Remote-User)'),
    published('uid-headers', 'where the UID is (default: X-Remote-Uid)'),
    published('group-headers', 'where the groups are (default: X-Remote-Group)'),
    published('extra-headers-prefix', 'where extra fields are (default: X-Remote-Extra-)'),
  ];
}
