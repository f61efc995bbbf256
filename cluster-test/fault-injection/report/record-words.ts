/** Records of a history as sentences, for readers who do not know its format. */
import { ANY, TIMELINE, type Change, type Found, type HistoryRecord } from '../history/record';

/** Describes a client's request or event in a sentence. */
export function wordsFor(record: HistoryRecord): string {
  switch (record.kind) {
    case 'write':
      return `asked to ${record.changes.map(changeWords).join(' and to ')}: ${answerWords(record)}`;
    case 'read': {
      const what = record.range === '' ? 'everything' : record.range;
      const label = record.label === '' ? '' : ` with label ${record.label}`;
      if (record.error !== '') return `read ${what}${label}: ${record.error}`;
      const at = record.revision === 0 ? '' : ` at revision ${record.revision}`;
      return `read ${what}${label}${at}: ${record.found.map(foundWords).join(', ') || 'nothing'}`;
    }
    case 'event': {
      const { type, key, value, revision, previous } = record;
      const before = previous === null || previous === '' ? '' : `, before that "${previous}"`;
      const now = type === 'deleted' ? `${key} was deleted` : `${key} became "${value}"`;
      const told = record.client === TIMELINE ? '' : 'received: ';
      return `${told}${now} at revision ${revision}${before}`;
    }
    case 'watch':
      return `began to watch ${record.range || 'everything'} after revision ${record.after}`;
    case 'opening': {
      const events = record.events.map((event) => wordsFor(event)).join('; ') || 'nothing';
      return `watched ${record.range} from a position that the server chose: ${events}`;
    }
    case 'progress':
      return `received a progress notification for revision ${record.revision}`;
    case 'watchEnd':
      return `its watch ended${record.error === '' ? '' : `: ${record.error}`}`;
    case 'lease':
      return `${LEASE_WORDS[record.action]} ${record.leaseId}: ${record.error || `${record.ttlMs} ms`}`;
    case 'pulse':
      return `wrote revision ${record.revision} at the leader of term ${record.term}`;
    case 'section':
      return `held ${record.lock}${record.isTold ? ', and was told of its loss' : ''}`;
    case 'lead':
      return `led ${record.election}`;
    case 'lock': {
      const answer = record.action === 'look' ? `held by "${record.holder}"` : record.outcome;
      return `wanted to ${record.action} ${record.lock}: ${answer}`;
    }
  }
}

/** Describes it in two or three words, for a diagram. */
export function shortWordsFor(record: HistoryRecord): string {
  switch (record.kind) {
    case 'write':
      return record.changes.map(([, value]) => (value === '' ? 'delete' : `write ${value}`)).join();
    case 'read':
      return `read ${record.found.map(([, value]) => value).join() || 'nothing'}`;
    case 'event':
      return record.type === 'deleted' ? 'deleted' : record.value;
    case 'lock':
      return record.action;
    case 'lease':
      return record.action;
    default:
      return record.kind;
  }
}

const LEASE_WORDS = {
  grant: 'asked for lease',
  renew: 'renewed lease',
  revoke: 'revoked lease',
  set: 'set a value with a TTL',
} as const;

function changeWords([key, value, expected]: Change): string {
  const what = value === '' ? `delete ${key}` : `write "${value}" to ${key}`;
  if (expected === ANY) return what;
  return expected === 0 ? `${what} if it is new` : `${what} if last changed at ${expected}`;
}

function foundWords([key, value, modRevision]: Found): string {
  return `${key} is "${value}" of revision ${modRevision}`;
}

function answerWords({
  outcome,
  revision,
  error,
}: Extract<HistoryRecord, { kind: 'write' }>): string {
  const at = revision === 0 ? '' : ` at revision ${revision}`;
  if (outcome === 'done') return `acknowledged${at}`;
  if (outcome === 'conflict') return `conflict${at}`;
  return outcome === 'refused' ? `rejected (${error})` : `unknown outcome (${error})`;
}
