/** The parts of etcdctl's output that necessarily differ. Each is replaced by a placeholder. */

/** A part of the output that is not compared. */
export interface UncomparedPart {
  readonly reason: string;
  readonly pattern: RegExp;
  readonly shown: string;
}

/** In the order in which they are replaced. */
export const UNCOMPARED_PARTS: readonly UncomparedPart[] = [
  { reason: 'etcdctl 3.5 draws tables with box characters', pattern: /│/g, shown: '|' },
  { reason: 'the same', pattern: /─/g, shown: '-' },
  { reason: 'columns are as wide as what is in them', pattern: /-{2,}/g, shown: '--' },
  { reason: 'the same', pattern: / {2,}/g, shown: ' ' },
  {
    reason: 'where it listens',
    pattern: /(https?:\/\/)?127\.0\.0\.1:\d+/g,
    shown: 'ADDRESS',
  },
  { reason: 'how long it took', pattern: /took = [\d.]+[µm]?s|"took":"[^"]*"/g, shown: 'TOOK' },
  {
    reason: 'its version, size and place in the log',
    pattern: /(?<=ADDRESS, \w+, )\S+, [\d.]+ \w+, true, false, \d+, \d+, \d+/g,
    shown: 'STATUS',
  },
  {
    reason: 'the same in a table',
    pattern:
      /(?<=\| ADDRESS \| )\w+ \| [\d.]+ \| [\d.]+ \w+ \| true \| false \| \d+ \| \d+ \| \d+/g,
    shown: 'STATUS',
  },
  {
    reason: 'the same as JSON',
    pattern:
      /"(version|dbSize|leader|raftIndex|raftTerm|raftAppliedIndex|dbSizeInUse|raft_term|cluster_id|member_id|ID|hash|compact_revision)":("[^"]*"|\d+)/g,
    shown: '"$1":VALUE',
  },
  {
    reason: 'the same among fields',
    pattern: /"(ClusterID|MemberID|Revision|RaftTerm)" : \d+/g,
    shown: '"$1" : VALUE',
  },
  { reason: 'ids are random', pattern: /\b(?=\w*\d)[0-9a-f]{14,16}\b/g, shown: 'ID' },
  { reason: 'each has its own hash', pattern: /(?<=ADDRESS, )\d+$/gm, shown: 'HASH' },
  { reason: 'names of members', pattern: /\b(m0|served)\b/g, shown: 'NAME' },
  { reason: 'time passes', pattern: /remaining\(\d+s\)/g, shown: 'REMAINING' },
  { reason: 'a file of its own', pattern: /[^\s"]*keelson-ctl-[^\s"]*/g, shown: 'FILE' },
  {
    reason: 'etcd 3.4 does not show what the role root may do',
    pattern: /\t\[, <open ended> \(prefix \)\n/g,
    shown: '',
  },
  {
    reason: 'etcd 3.4 has no code for who may not defragment',
    pattern: /rpc error: code = Unknown desc = auth: permission/g,
    shown: 'etcdserver: permission',
  },
  { reason: 'lines of the log have a time', pattern: /\{"level".*\}/g, shown: 'LOG' },
];

/** Replaces the uncompared parts of an output with their placeholders. */
export function compared(output: string): string {
  let text = output;
  for (const { pattern, shown } of UNCOMPARED_PARTS) text = text.replace(pattern, shown);
  return text;
}
