/** A Pod's hostname and its /etc/hosts, as a kubelet makes them. Pure. */
import type { Pod } from '../../../apiserver/controllers';

const LABEL_LENGTH_MAX = 63;
const LOCAL_HOSTS = [
  ['127.0.0.1', 'localhost'],
  ['::1', 'localhost ip6-localhost ip6-loopback'],
  ['fe00::0', 'ip6-localnet'],
  ['fe00::0', 'ip6-mcastprefix'],
  ['fe00::1', 'ip6-allnodes'],
  ['fe00::2', 'ip6-allrouters'],
];

/** What `hostname` prints. */
export function hostnameOf(pod: Pod): string | undefined {
  return namesOf(pod).at(pod.spec.setHostnameAsFQDN === true ? 0 : -1);
}

/** The text of /etc/hosts. */
export function hostsOf(pod: Pod): string {
  const { hostNetwork, hostAliases = [] } = pod.spec;
  const rows = [
    [`# Kubernetes-managed hosts file${hostNetwork === true ? ' (host network)' : ''}.`],
    ...LOCAL_HOSTS,
    [pod.status.podIP ?? '127.0.0.1', ...namesOf(pod)],
    ...(hostAliases.length === 0 ? [] : [[], ['# Entries added by HostAliases.']]),
    ...hostAliases.map(({ ip, hostnames = [] }) => [ip, ...hostnames]),
  ];
  return rows.map((row) => `${row.join('\t')}\n`).join('');
}

/** The qualified name, if there is one, then the short one. */
function namesOf({ metadata, spec }: Pod): readonly string[] {
  if (spec.hostNetwork === true) return [spec.nodeName ?? ''];
  if (spec.hostnameOverride) return [spec.hostnameOverride];
  const name = (spec.hostname || metadata.name).slice(0, LABEL_LENGTH_MAX).replace(/[-.]+$/, '');
  if (!spec.subdomain) return [name];
  return [`${name}.${spec.subdomain}.${metadata.namespace ?? ''}.svc.cluster.local`, name];
}
