/** Frames of the store's native protocol. No key or value could pass for an address. */
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Random } from '../../../base/ports/random';
import { MessageBuffer } from '../../../base/protobuf';
import { RELEASE_NUMBER } from '../../../base/releases';
import type { Revision } from '../../../store';
import { writeClientMessage } from '../../../store/wire/codec/client-codec';
import type { ClientBody } from '../../../store/wire/messages';
import { chance, damaged, several } from './damage';

const key = utf8('a');
const range = { start: key, end: utf8('z') };
const NONE = 0 as Revision;
const read = { revision: NONE, serializable: false, seenRevision: NONE };
const filter = { noPuts: false, noDeletes: false, noPrevious: false };

const FIELDS = { release: RELEASE_NUMBER };

const BODIES: readonly ClientBody[] = [
  { kind: 'get', key, read },
  { kind: 'list', range, read, limit: 10, keysOnly: false, withCount: true },
  { kind: 'count', range, read },
  { kind: 'optimisticPut', key, value: key, expectedModRevision: NONE, leaseId: NO_ID },
  { kind: 'watch', range, startRevision: NONE, filter, fragments: true },
  { kind: 'cancelWatch' },
  { kind: 'credit', bytes: 1000 },
  { kind: 'progress', watchIds: [1, 2] },
  { kind: 'takeTurn', key, otherKeys: [] },
  { kind: 'claim', keys: [key], holdMs: 10 },
  { kind: 'endTurn' },
  { kind: 'leaseList', atLeader: false },
  { kind: 'logIn', user: 'a', password: 'a', isMember: false },
  { kind: 'readSnapshot' },
  { kind: 'status' },
  { kind: 'ping' },
];

/** A few requests in one frame. Their ids repeat, so that they also meet each other. */
export function nativeFrame(random: Random): Buffer {
  const buffer = new MessageBuffer();
  several(random, 4, () =>
    writeClientMessage(buffer, random.below(4), random.pick(BODIES), FIELDS),
  );
  const frame = Buffer.from(buffer.take());
  return chance(random, 0.1) ? damaged(random, frame) : frame;
}
