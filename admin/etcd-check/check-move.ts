/** Reports what would fail or differ if a member of etcd moved to keelson. It changes nothing. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { CommandError } from '../../base/failure';
import { isVolumeEntry } from '../../base/files/member-entries';
import { isEtcdSnapshot } from '../../backup/file/snapshot-file';
import { servedPeerTls } from '../../runtime/replica/ports';
import {
  DEFAULT_NAME,
  DEFAULT_PEER_URL,
  etcdIdentityOf,
  etcdPaths,
  type BootstrapFlags,
} from '../../setup/data-dir/etcd/identity';
import { hasEtcdData } from '../../setup/data-dir/etcd/retire-etcd';
import type { EtcdMemberOptions } from '../../runtime/etcd/member/start-member';
import { checkOwnCertificate, checkPeerCertificates } from './certificates';
import { etcdMembers, type Entry } from './etcd-members';
import { findingsOf, type Finding } from './finding';
import { tryRestore, type TrialParts } from './trial-restore';

/** Yields each topic with its findings. `member` is undefined if its settings were rejected. */
export async function* checkMove(
  backup: string,
  member: EtcdMemberOptions | undefined,
  parts: TrialParts,
): AsyncGenerator<readonly [topic: string, findings: readonly Finding[]]> {
  const problems = await findingsOf(() => checkFile(backup));
  if (member !== undefined) {
    const { bootstrap, ports } = member;
    const { clock } = parts;
    const isOwn = ([name]: Entry): boolean => name === (bootstrap.name ?? DEFAULT_NAME);
    const listed = listedOf(bootstrap);
    const own = listed.filter(isOwn).map(([, url]) => url);
    const others = listed.filter((each) => !isOwn(each)).map(([, url]) => url);
    yield ['directory', await findingsOf(() => checkDirectory(bootstrap))];
    const current = (): Promise<readonly Entry[]> =>
      problems.length > 0 ? Promise.resolve([]) : etcdMembers(backup, own, ports.peer, clock);
    yield ['members', await findingsOf(() => checkMembers(bootstrap, current))];
    const { tls, advertiseUrls = [] } = ports.client;
    for (const check of [
      () => checkOwnCertificate('client', tls, advertiseUrls, clock.wallMs()),
      () => checkOwnCertificate('peer', servedPeerTls(ports.peer), own, clock.wallMs()),
      () => checkPeerCertificates(ports.peer, others, clock),
    ]) {
      yield ['certificates', await findingsOf(check)];
    }
  }
  yield [
    'data',
    problems.length > 0 ? problems : await findingsOf(() => tryRestore(backup, member, parts)),
  ];
}

async function* checkFile(backup: string): AsyncGenerator<Finding> {
  const isDirectory = statSync(backup, { throwIfNoEntry: false })?.isDirectory() === true;
  // A member's `db` lacks the checksum after its last page.
  if (!isDirectory && (await isEtcdSnapshot(backup)) && statSync(backup).size % 512 !== 0) return;
  yield { level: 'fail', text: `${backup} is not a whole file from etcdctl snapshot save` };
}

function* checkDirectory(bootstrap: BootstrapFlags): Generator<Finding> {
  const { dataDir, directory } = etcdPaths(bootstrap);
  if (existsSync(directory) && !readdirSync(directory).every(isVolumeEntry)) {
    throw new CommandError(`${directory} is not empty, so the conversion could not create it`);
  }
  if (hasEtcdData(dataDir)) return;
  yield { level: 'warn', text: `${dataDir} has no data of etcd: are these the member's settings?` };
}

/** etcd ignores `--initial-cluster` after its first start, so the flag is often outdated. */
async function* checkMembers(
  bootstrap: BootstrapFlags,
  find: () => Promise<readonly Entry[]>,
): AsyncGenerator<Finding> {
  const current = await find();
  const textOf = (entries: readonly Entry[]): string =>
    entries
      .map((each) => each.join('='))
      .sort()
      .join();
  const namesOf = (entries: readonly Entry[]): string =>
    [...new Set(entries.map(([name]) => name))].sort().join(', ');
  const listed = listedOf(bootstrap);
  const isOutdated = current.length > 0 && textOf(listed) !== textOf(current);
  if (isOutdated) {
    // No peer dials a lone member, so only its URL may differ.
    const isAlone = new Set([...listed, ...current].map(([name]) => name)).size === 1;
    yield {
      level: isAlone ? 'warn' : 'fail',
      text:
        `The new cluster would be ${textOf(listed)}, but etcd's is ${textOf(current)}. ` +
        'Set --initial-cluster to what etcdctl member list shows. If it has that already, run ' +
        'the check while etcd runs: a restored etcd 3.4 keeps its former members in its backups',
    };
  }
  etcdIdentityOf(bootstrap);
  if (!isOutdated) yield { level: 'ok', text: `The new cluster would have ${namesOf(listed)}` };
}

/** Lenient, so that the certificates are checked even if `etcdIdentityOf` rejects the flags. */
function listedOf(flags: BootstrapFlags): readonly Entry[] {
  const {
    name = DEFAULT_NAME,
    initialCluster = '',
    initialAdvertisePeerUrls = DEFAULT_PEER_URL,
  } = flags;
  if (['', `${DEFAULT_NAME}=${DEFAULT_PEER_URL}`].includes(initialCluster)) {
    return initialAdvertisePeerUrls.split(',').map((url) => [name, url.trim()]);
  }
  return [...initialCluster.matchAll(/([^,=\s]+)=\s*([^,\s]+)/g)].map(([, each = '', url = '']) => [
    each,
    url,
  ]);
}
