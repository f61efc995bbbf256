/**
 * The layers of docs/internals/ARCHITECTURE.md as tables: which layer may import which, and which
 * files may import each restricted external module.
 */

/** The first matching prefix decides a path's layer. */
const LAYERS: readonly (readonly [prefix: string, layer: number])[] = [
  ['base/node/', 2],
  ['base/http/', 2],
  ['base/pages/', 2],
  ['base/arguments/', 2],
  ['base/tls/', 2],
  ['base/digest/', 2],
  ['base/files/', 2],
  ['base/faults/', 2],
  ['base/', 0],
  ['raft/core/', 1],
  ['raft/test-support/', 1],
  ['raft/errors.ts', 1],
  ['raft/limits.ts', 1],
  ['raft/service/member-table.ts', 1],
  ['raft/', 2],
  ['store/engine/', 2],
  ['store/wire/', 2],
  ['store/lock/', 2],
  ['store/client/', 3],
  ['store/etcd/client/', 3],
  ['store/etcd/', 2],
  ['store/state/', 3],
  ['store/feed/', 3],
  ['store/faults/hub/', 3],
  ['store/faults/member/', 3],
  ['store/faults/', 2],
  ['store/legacy/', 3],
  ['store/replica/', 4],
  ['store/migrate/', 4],
  ['store/', 1],
  ['backup/file/', 4],
  ['backup/state/', 4],
  ['backup/damaged/', 4],
  ['apiserver/features/', 1],
  ['apiserver/machinery/', 1],
  ['apiserver/schema/', 1],
  ['apiserver/apply/', 2],
  ['apiserver/crd/schema/', 1],
  ['apiserver/crd/registry/', 6],
  ['apiserver/cel/', 1],
  ['apiserver/limits.ts', 1],
  ['apiserver/storage/', 4],
  ['apiserver/cacher/', 5],
  ['apiserver/conversion/', 5],
  ['apiserver/webhook/', 5],
  ['apiserver/registry/', 6],
  ['apiserver/admission/', 6],
  ['apiserver/auth/', 6],
  ['apiserver/external-auth/', 6],
  ['apiserver/audit/', 6],
  ['apiserver/http/', 7],
  ['apiserver/', 8],
  ['workloads/', 8],
  ['ui/model/', 8],
  ['ui/page/', 8],
];

/** The folders of layer 9, from the bottom up. The longest matching prefix decides. */
const WIRING: readonly string[] = [
  'setup/settings/',
  'setup/data-dir/',
  'setup/pki/',
  'setup/monitoring/',
  'setup/machines/',
  'setup/kubeconfig/',
  'setup/connect/',
  'backup/offline/',
  'backup/etcd/',
  'backup/read/',
  'backup/save/',
  'backup/repair/',
  'backup/restore/',
  'backup/schedule/',
  'backup/test-support/',
  'runtime/',
  'runtime/member/',
  'runtime/replica/',
  'runtime/etcd/',
  'runtime/apiserver/',
  'runtime/library/',
  'runtime/api-entry.ts',
  'runtime/raft-entry.ts',
  'runtime/store-entry.ts',
  'admin/',
  'supervisor/',
  'ui/server/',
  'testing/',
  'cluster-test/',
  'cli/',
  'bin/',
  'bench/',
  'tools/',
];

/** The position of a file's folder in {@link WIRING}, or -1. */
function placeOf(path: string): number {
  const prefixes = WIRING.filter((prefix) => path.startsWith(prefix));
  return WIRING.indexOf(prefixes.toSorted((a, b) => b.length - a.length)[0] ?? '');
}

/** The layer of a file; a new folder must be entered in one of the tables first. */
export function layerOf(path: string): number {
  if (placeOf(path) >= 0) return 9;
  const row = LAYERS.find(([prefix]) => path.startsWith(prefix));
  if (row === undefined) throw new Error(`No layer is known for ${path}: enter it in layers.ts`);
  return row[1];
}

/** `raft`, `store`, `apiserver`, `base`, … */
export function topFolderOf(path: string): string {
  return path.split('/')[0] ?? '';
}

/** Why `to` lies above `from`, or undefined if it does not. */
function upwardImport(from: string, to: string): string | undefined {
  if (layerOf(to) > layerOf(from)) return `goes up from layer ${layerOf(from)} to ${layerOf(to)}`;
  if (placeOf(to) <= placeOf(from)) return undefined;
  return `goes up from ${WIRING[placeOf(from)]} to ${WIRING[placeOf(to)]}`;
}

/** Test support below layer 9 may use any layer but the wiring, apart from cluster-test/. */
export function testSupportViolation(from: string, to: string): string | undefined {
  const isAllowed = layerOf(from) < 9 && (layerOf(to) < 9 || topFolderOf(to) === 'cluster-test');
  return isAllowed ? undefined : upwardImport(from, to);
}

/** Why `from` may not import `to`, or undefined if it may. */
export function importViolation(from: string, to: string): string | undefined {
  const fromFolder = topFolderOf(from);
  const toFolder = topFolderOf(to);
  const violation = upwardImport(from, to) ?? surfaceViolation(from, to);
  if (violation !== undefined || layerOf(from) === 9) return violation;
  if (to.startsWith('base/node/') && !from.startsWith('base/node/')) {
    return 'base/node holds the real edges: only layer 9 wires them in';
  }
  if (fromFolder === 'ui' && to === 'apiserver/control/inspection/contract.ts') return undefined;
  if (toFolder === 'base' || fromFolder === toFolder) return undefined;
  if (from.startsWith('store/mvcc/') && to === 'raft/service/member-table.ts') return undefined;
  if (fromFolder === 'store' && toFolder === 'raft') {
    return from.startsWith('store/replica/') ? undefined : 'only store/replica may import raft';
  }
  if (fromFolder === 'backup' && (toFolder === 'store' || toFolder === 'raft')) return undefined;
  if (fromFolder === 'workloads' && toFolder === 'apiserver') return undefined;
  if (fromFolder === 'apiserver' && toFolder === 'store') {
    return to === 'store/index.ts' ? undefined : 'apiserver sees store/index.ts alone';
  }
  return `crosses from ${fromFolder} to ${toFolder}`;
}

/** The parts of the API server that the whole workbench may import. */
const OPEN_TO_WORKBENCH = /^apiserver\/(machinery\/|(features|controllers)\/index\.ts$)/;

/** For each part of the workbench, the other files of the API server that it may import. */
const SURFACES: readonly (readonly [part: RegExp, surface: RegExp])[] = [
  [/^(workloads|testing\/(images|kind|explore))\//, /^apiserver\/workbench-surface\.ts$/],
  [/^apiserver\/control\/findings\//, /^apiserver\/control\/finding(s\/|s-surface|-contract)/],
];

function surfaceViolation(from: string, to: string): string | undefined {
  const surface = SURFACES.find(([part]) => part.test(from))?.[1];
  if (surface === undefined || topFolderOf(to) !== 'apiserver') return undefined;
  if (surface.test(to) || OPEN_TO_WORKBENCH.test(to)) return undefined;
  return `bypasses the surface ${String(surface)}`;
}

/** Folders whose files are independent modules, which may be imported without an index. */
export const OPEN_FOLDERS: readonly string[] = [
  'base',
  'apiserver/machinery',
  'apiserver/registry/resources/defaults',
  'apiserver/registry/resources/validation',
];

/** Files that their folder's index omits on purpose, so that not every importer gets them. */
export const SIDE_DOORS: readonly string[] = [
  // The index would load `node:http2` into every process that listens.
  'base/http/browser-guard.ts',
  'base/http/contain-faults.ts',
  'base/http/defer-handshake.ts',
  'base/http/request-body.ts',
  'base/http/send-turns.ts',
  'base/http/upgrade-in-turn.ts',
  'raft/core/history.ts',
  'raft/core/lineage.ts',
  'raft/core/position.ts',
  'raft/errors.ts',
  'raft/identity/founder-id.ts',
  'raft/identity/hints.ts',
  'raft/identity/loss-remedy.ts',
  'raft/identity/peer-verdict.ts',
  'raft/identity/record.ts',
  'raft/identity/watched-network.ts',
  'raft/limits.ts',
  'raft/node/apply-whole-log.ts',
  'raft/node/history-guard.ts',
  'raft/service/member-table.ts',
  'raft/service/rejected-file.ts',
  'raft/transport/codec.ts',
  'raft/transport/peer-runs.ts',
  'raft/wal/assess.ts',
  'raft/wal/cut-tail.ts',
  'raft/wal/heal.ts',
  'raft/wal/lineage-file.ts',
  'raft/wal/recover.ts',
  'raft/wal/remedy.ts',
  'raft/wal/retained-log.ts',
  'store/etcd/services/link-urls.ts',
  'store/wire/server/member-turns.ts',
];

/** For each restricted external module, the files that may import it. */
export const DOORS: readonly (readonly [pattern: RegExp, allowed: RegExp])[] = [
  [/^ws$/, /^base\/node\/network\/ws-(network|link|open-links|messages|refusal)\.ts$/],
  [
    /^level$|^classic-level$/,
    /^store\/engine\/level\/(level-engine|\S+\/(prepare|snapshots|cursor|write-changes))\.ts$/,
  ],
  [/^@node-rs\/crc32$/, /^store\/engine\/level\/formats\/checksum\.ts$/],
  [/^@node-rs\/bcrypt$/, /^base\/node\/crypto\/real-credentials\.ts$/],
  [/^@noble\/ciphers/, /^base\/bundled\/salsa\.ts$/],
  [/^protobufjs/, /^(base|apiserver\/schema)\/protobuf\//],
  [/^@peculiar\//, /^base\/bundled\/asn1\.ts$/],
  [/\/bundled\/asn1$/, /^base\/node\/certificates\/certificate-(signer|reader|details)\.ts$/],
  [/^fs-native-extensions$/, /^base\/node\/disk\/file-lock\.ts$/],
  [/^bytes-iec$/, /^cli\//],
  [/^commander$/, /^cli\//],
  [/^htmlparser2$/, /^base\/bundled\/html-tokenizer\.ts$/],
  [/^jose$/, /^base\/bundled\/jose\.ts$/],
  [/^(croner|csv-parse|heap-js|lru-cache|prom-client|re2js|sorted-btree)/, /^base\/bundled\//],
  [/^(p-map|string-width|which)$/, /^base\/bundled\//],
  [/^js-yaml$/, /^base\/bundled\/js-yaml\.ts$|^ui\/model\/object-yaml\.ts$/],
  [/\/bundled\/js-yaml$/, /^apiserver\/machinery\/yaml\//],
  [/^(preact|uplot)/, /^ui\/page\//],
  [/\/bundled\/croner$/, /^workloads\/batch\/cron-job\/schedule\.ts$/],
  [/\/bundled\/csv-parse$/, /^apiserver\/auth\/token-file\.ts$/],
  [/\/bundled\/sorted-btree$/, /^base\/collections\/ordered-map\.ts$/],
  [/\/bundled\/re2js$/, /^apiserver\/machinery\/(re2|pattern-alphabet)\.ts$/],
  // A snapshot file is at a path that the user chooses, outside any member's `Disk`.
  [/^node:fs(\/promises)?$/, /^base\/(node|files)\/|^backup\/file\/snapshot-file\.ts$/],
  [/^node:(fs|worker_threads)/, /^base\/node\//],
  // The WebSocket code needs the types of the HTTP server that carries its upgrades.
  [
    /^node:https?2?$/,
    /\/node\/network\/(http[2s]?|ws)-|^(base\/http|apiserver\/http\/server|store\/etcd\/grpc)\//,
  ],
  [
    /^node:(crypto|tls)$/,
    /^(base\/(node|tls|digest)|backup)\/|^apiserver\/((auth|crd)\/|http\/server\/server\.)/,
  ],
];
