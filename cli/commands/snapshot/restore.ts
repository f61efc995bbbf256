/** `keelson snapshot restore`. Separate from `save` and `inspect`, which need no LevelDB. */
import { quoteForShell } from '../../../base/encoding/shell';
import { RealClock } from '../../../base/node';
import {
  restoreCluster,
  restoreMember,
  type Restored,
  type RestoreOptions,
} from '../../../backup/restore/restore';
import { takeoverOf } from '../../../backup/restore/restore-source';
import type { BootstrapFlags } from '../../../setup/data-dir/etcd/identity';
import type { RevisionSettings } from '../../../store/first-revision';
import { NO_FLAGS_NOTE, printBundles } from '../../output/bundles';
import { print, printError, printErrorLines, printLines } from '../../output/print';
import { withProgress } from '../../output/progress-line';

/** The flags of `keelson snapshot restore`. */
export interface RestoreFlags extends Omit<RestoreOptions, 'restoredAtMs'>, BootstrapFlags {
  readonly dataDir: string;
  readonly markCompacted?: boolean;
}

const STORE_NOTE =
  'It has no Kubernetes objects. For the store alone, add --apiservers 0.\n' +
  'For the directories of openStore, call restoreStore of keelson/store instead.';
const KEPT_NOTE =
  'Kubeconfigs and service account tokens of the old cluster stay valid, and informers list again.\n' +
  'Stop the old cluster first, so that the new one gets its port. Add any flags that held for one start only.\n' +
  "etcd's clients need the new endpoints and certificates, which up.json lists after the start.";
const KEPT_MACHINES_NOTE =
  'Kubeconfigs, store certificates, and the tokens from before the backup stay valid. All old bundles are locked out.\n' +
  'Stop any old machine that still runs. Use the new directory from now on.\n' +
  'For a drill, omit --keep-clients: the new directory and its bundles have keys of the old ' +
  'cluster, and give full access to it.';
const NEW_CREDENTIALS_NOTE =
  'Clients need new kubeconfigs and tokens. To keep theirs, restore with --keep-clients OLD_DIR instead.';
const KUBERNETES_NOTE =
  'Note: To browse a Kubernetes backup without garbage collection or calls to its admission ' +
  'webhooks, start it with:\n' +
  '  --controllers= ' +
  '--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook\n' +
  'If the cluster encrypted its objects, add its --encryption-provider-config.';

/** Restores a snapshot and prints how to start the new cluster. */
export async function runSnapshotRestore(path: string, flags: RestoreFlags): Promise<void> {
  const options = { ...flags, restoredAtMs: new RealClock().wallMs() };
  const restored = await withProgress((show) => restoreCluster(path, options, show));
  const { root, cluster, isFromEtcd, hasKubernetesObjects } = restored;
  const what = `cluster ${cluster.clusterId} to ${root} (replicas: ${cluster.members.length})`;
  printRestored(what, restored, flags);
  for (const note of restored.notes) print(note);
  if (cluster.machines !== undefined) {
    if (flags.keepClients !== undefined) printLines(KEPT_MACHINES_NOTE);
    else if (!isFromEtcd) printLines(NEW_CREDENTIALS_NOTE);
    print(`Pass any flags of serve again, on every machine. ${NO_FLAGS_NOTE}`);
    printBundles(flags.dataDir, cluster, hasKubernetesObjects);
  } else {
    const start = restored.lacksFiles ? 'Put back the missing files, then start it' : 'Start it';
    print(`${start}: keelson up --data-dir ${quoteForShell(flags.dataDir)}`);
    if (!hasKubernetesObjects) printLines(STORE_NOTE);
    if (flags.keepClients !== undefined) printLines(KEPT_NOTE);
    else if (hasKubernetesObjects && !isFromEtcd) printLines(NEW_CREDENTIALS_NOTE);
  }
  if (isFromEtcd && hasKubernetesObjects) printErrorLines(KUBERNETES_NOTE);
}

/** Restores one member and prints how to start it. */
export async function runMemberRestore(path: string, flags: RestoreFlags): Promise<void> {
  const isChosen = flags.bumpRevision !== undefined || flags.markCompacted === true;
  const takeover = isChosen ? undefined : await takeoverOf(path, flags.dataDir);
  const bumpRevision = takeover === 'takeover' ? 0 : flags.bumpRevision;
  const options = { ...flags, bumpRevision, restoredAtMs: new RealClock().wallMs() };
  const restored = await withProgress((show) => restoreMember(path, options, show));
  const { name, clusterId, members } = restored.identity;
  printRestored(`member ${name} of cluster ${clusterId} to ${restored.root}`, restored, options);
  if (takeover === 'copy') printError(copyWarning(path, flags.dataDir, members.length));
  if (members.length > 1) {
    print(
      `Restore all ${members.length} members from this source: each must print this cluster ID.`,
    );
  }
  if (restored.isProvisional) print('Their first leader raises the revision to its current time.');
  print(`Start it with its etcd settings: keelson etcd --data-dir ${quoteForShell(flags.dataDir)}`);
}

function copyWarning(path: string, dataDir: string, memberCount: number): string {
  const cause =
    `Warning: ${dataDir} has no data of the etcd that wrote ${path}. So that may be an old copy, ` +
    'and the revision is raised.';
  if (memberCount === 1) return cause;
  return (
    `${cause} If another member has kept the history, it rejects this one: restore all again, ` +
    'each with --bump-revision 0 or each with --mark-compacted.'
  );
}

function printRestored(what: string, restored: Restored, { bumpRevision }: RevisionSettings): void {
  const { keys, revision, compactRevision, leases, auth, warnings } = restored;
  print(`Restored ${what} with ${keys} keys at revision ${revision}.`);
  print(
    `Leases: ${leases}. The store's own users: ${auth.users.size}, roles: ${auth.roles.size}, ` +
      `etcdctl auth: ${auth.isEnabled ? 'enabled' : 'disabled'}.` +
      (restored.hasKubernetesObjects ? ' The Kubernetes API checks its clients separately.' : ''),
  );
  print(
    bumpRevision === 0
      ? `History is kept from revision ${Math.max(1, compactRevision)}. If the old cluster ` +
          'accepted later writes, restore with --mark-compacted instead, so that its clients relist.'
      : 'History is not kept, so clients relist. If the old cluster ended with this snapshot, ' +
          '--bump-revision 0 keeps it.',
  );
  for (const warning of warnings) printError(`Warning: ${warning}`);
}
