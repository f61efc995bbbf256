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
  ['store/legacy/', 3],
  ['store/replica/', 4],
  ['store/backup/', 4],
  ['store/migrate/', 4],
  ['store/', 1],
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
  ['ui/', 8],
  ['bin/', 9],
  ['cli/', 9],
  ['runtime/', 9],
  ['testing/', 9],
  ['cluster-test/', 9],
  ['bench/', 9],
  ['tools/', 9],
];

/** The layer of a file; a new top-level folder must be entered in the table first. */
export function layerOf(path: string): number {
  const row = LAYERS.find(([prefix]) => path.startsWith(prefix));
  if (row === undefined) throw new Error(`No layer is known for ${path}: enter it in layers.ts`);
  return row[1];
}

/** `raft`, `store`, `apiserver`, `base`, … */
export function topFolderOf(path: string): string {
  return path.split('/')[0] ?? '';
}

/** Why `from` may not import `to`, or undefined if it may. */
export function importViolation(from: string, to: string): string | undefined {
  const fromLayer = layerOf(from);
  const toLayer = layerOf(to);
  const fromFolder = topFolderOf(from);
  const toFolder = topFolderOf(to);
  if (toLayer > fromLayer) {
    return `goes up from layer ${String(fromLayer)} to ${String(toLayer)}`;
  }
  if (fromLayer === 9) return undefined;
  if (to.startsWith('base/node/') && !from.startsWith('base/node/')) {
    return 'base/node holds the real edges: only layer 9 wires them in';
  }
  if (fromFolder === 'ui' && to === 'apiserver/control/inspection/contract.ts') return undefined;
  if (toFolder === 'base' || fromFolder === toFolder) return undefined;
  if (from.startsWith('store/mvcc/') && to === 'raft/service/member-table.ts') return undefined;
  if (fromFolder === 'store' && toFolder === 'raft') {
    return /^store\/(replica|backup)\//.test(from)
      ? undefined
      : 'only store/replica and store/backup may import raft';
  }
  if (fromFolder === 'workloads' && toFolder === 'apiserver') return undefined;
  if (fromFolder === 'apiserver' && toFolder === 'store') {
    return to === 'store/index.ts' ? undefined : 'apiserver sees store/index.ts alone';
  }
  return `crosses from ${fromFolder} to ${toFolder}`;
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
  'raft/core/history.ts',
  'raft/core/lineage.ts',
  'raft/core/position.ts',
  'raft/limits.ts',
  'raft/node/apply-whole-log.ts',
  'raft/node/history-guard.ts',
  'raft/service/member-table.ts',
  'raft/service/rejected-file.ts',
  'raft/transport/codec.ts',
  'raft/transport/peer-runs.ts',
  'raft/wal/assess.ts',
  'raft/wal/heal.ts',
  'raft/wal/lineage-file.ts',
  'raft/wal/recover.ts',
  'raft/wal/remedy.ts',
  'store/wire/server/member-turns.ts',
];

/** For each restricted external module, the files that may import it. */
export const DOORS: readonly (readonly [pattern: RegExp, allowed: RegExp])[] = [
  [/^ws$/, /^base\/node\/ws-(network|link|messages|refusal)\.ts$/],
  [
    /^level$|^classic-level$/,
    /^store\/engine\/level\/(level-engine|\S+\/(prepare|snapshots|cursor|write-changes))\.ts$/,
  ],
  [/^@node-rs\/crc32$/, /^store\/engine\/level\/formats\/checksum\.ts$/],
  [/^@node-rs\/bcrypt$/, /^base\/node\/real-credentials\.ts$/],
  [/^@noble\/ciphers/, /^base\/bundled\/salsa\.ts$/],
  [/^protobufjs/, /^(base|apiserver\/schema)\/protobuf\//],
  [/^@peculiar\//, /^base\/bundled\/asn1\.ts$/],
  [/\/bundled\/asn1$/, /^base\/node\/certificate-(signer|reader|details)\.ts$/],
  [/^fs-native-extensions$/, /^base\/node\/file-lock\.ts$/],
  [/^bytes-iec$/, /^cli\//],
  [/^commander$/, /^cli\//],
  [/^htmlparser2$/, /^base\/bundled\/html-tokenizer\.ts$/],
  [/^jose$/, /^base\/bundled\/jose\.ts$/],
  [/^(croner|csv-parse|heap-js|lru-cache|prom-client|re2js|sorted-btree)/, /^base\/bundled\//],
  [/^js-yaml$/, /^base\/bundled\/js-yaml\.ts$|^ui\/model\/object-yaml\.ts$/],
  [/\/bundled\/js-yaml$/, /^apiserver\/machinery\/yaml\//],
  [/^(preact|uplot)/, /^ui\/page\//],
  [/\/bundled\/croner$/, /^workloads\/batch\/cron-job\/schedule\.ts$/],
  [/\/bundled\/csv-parse$/, /^apiserver\/auth\/token-file\.ts$/],
  [/\/bundled\/sorted-btree$/, /^base\/collections\/ordered-map\.ts$/],
  [/\/bundled\/re2js$/, /^apiserver\/machinery\/re2\.ts$/],
  // A snapshot file is at a path that the user chooses, outside any member's `Disk`.
  [/^node:fs(\/promises)?$/, /^base\/(node|files)\/|^store\/backup\/snapshot-file\.ts$/],
  [/^node:(fs|worker_threads)/, /^base\/node\//],
  // The WebSocket code needs the types of the HTTP server that carries its upgrades.
  [
    /^node:https?2?$/,
    /^base\/node\/(http[2s]?|ws)-|^(base\/http|apiserver\/http\/server|store\/etcd\/grpc)\//,
  ],
  [
    /^node:(crypto|tls)$/,
    /^(base\/(node|tls|digest)|store\/backup)\/|^apiserver\/((auth|crd)\/|http\/server\/server\.)/,
  ],
];
