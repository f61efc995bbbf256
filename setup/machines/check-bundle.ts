/** Validates a bundle before its processes start. */
import { X509Certificate } from 'node:crypto';
import { CommandError } from '../../base/failure';
import { isOfOtherMachine } from '../../store/replica/withdrawal/records';
import { readClusterFile, type ClusterMember, type DataPaths } from '../data-dir/data-directory';
import { peerNameOf, pkiPaths, readPem } from '../pki/pki';
import { readTlsFiles, validateTls, type TlsSource } from '../pki/tls-files';
import { hostOf } from './plan';

/** Returns the bundle's member. Throws if peers or clients would reject one of its certificates. */
export function checkBundle(paths: DataPaths, nowMs: number): ClusterMember {
  const cluster = readClusterFile(paths);
  const member = cluster?.members.find(({ name }) => name === cluster.bundleOf);
  if (cluster === undefined || member === undefined) {
    throw new CommandError(
      `${paths.root} is not a machine's bundle. Set --data-dir to a copy of bundles/NAME from ` +
        'keelson init, or run a local cluster with keelson up.',
    );
  }
  const pki = pkiPaths(paths.pki);
  const authority = pki.storeAuthority.certificate;
  const sources: readonly TlsSource[] = [
    {
      files: { ...pki.member(member.name), authority },
      names: [member.name, peerNameOf(cluster.clusterId)],
      usages: ['server', 'client'],
    },
    { files: { ...pki.storeClient, authority }, usages: ['client'] },
    {
      files: { ...pki.apiServer, authority: pki.apiAuthority.certificate },
      names: [hostOf(member.address)],
      usages: ['server'],
    },
  ];
  const [problem] = sources.flatMap((source) =>
    validateTls({ ...source, hasSharedCa: true }, readTlsFiles(source.files), nowMs),
  );
  rejectOtherCluster(pki.member(member.name).certificate, cluster.clusterId, member);
  if (problem === undefined) return member;
  throw new CommandError(
    `${problem}. Check this machine's clock, or run keelson certs renew and copy ` +
      `bundles/${member.name}/pki here.`,
  );
}

/** The directories from before and after a restore have bundles of the same names. */
function rejectOtherCluster(file: string, clusterId: string, { name }: ClusterMember): void {
  const names = new X509Certificate(readPem(file)).subjectAltName?.split(', ') ?? [];
  const dnsNames = names.flatMap((each) => /^DNS:(.*)/.exec(each)?.[1] ?? []);
  if (!isOfOtherMachine({ dnsNames }, clusterId)) return;
  throw new CommandError(
    `The certificate ${file} belongs to another cluster than this bundle, which is of ` +
      `${clusterId}. Copy bundles/${name}/pki here from the directory that has created the ` +
      'bundle. After a restore, use only its new directory and the whole bundles in that.',
  );
}
