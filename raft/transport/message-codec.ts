/** Maps Raft's messages to those of `raft.proto`. Most kinds have the same shape in both. */
import { bytePool, LOG_SLAB_BYTES } from '../../base/encoding/byte-pool';
import type { Given } from '../../base/protobuf';
import type { AppendResult, Entry, Index, MemberId, Message } from '../core';
import type { Proposal, SnapshotMeta } from '../core';
import { RAFT_LIMITS } from '../limits';
import type * as proto from './generated/raft';

const entryPool = bytePool(LOG_SLAB_BYTES);

/** The sender and the receiver are left to the batch. */
export function messageToProto(message: Message): Given<proto.Message> {
  return { term: message.term, body: bodyToProto(message) };
}

function bodyToProto(message: Message): Given<proto.Message['body']> {
  const { kind } = message;
  switch (kind) {
    case 'appendEntriesResponse': {
      const { result, isPassive, unapplied } = message;
      return { result: result.kind, isPassive, unapplied, ...result, kind };
    }
    case 'installSnapshot':
      return { kind, ...snapshotMetaToProto(message.meta) };
    case 'readIndex':
      return { kind, ...message.key };
    case 'readIndexResponse':
      return { kind, index: message.index, ...message.key };
    default:
      return message;
  }
}

/** The result keeps no reference to the frame. */
export function messageFromProto(message: proto.Message, from: MemberId, to: MemberId): Message {
  const { term, body } = message;
  const { kind } = body;
  switch (kind) {
    case 'appendEntries': {
      const { prevIndex, prevTerm, commitIndex } = body;
      const entries = entriesFromProto(body);
      return { kind, from, to, term, prevIndex, prevTerm, entries, commitIndex };
    }
    case 'appendEntriesResponse': {
      const result = appendResultFromProto(body);
      const { isPassive, unapplied } = body;
      if (unapplied > 0) {
        return { kind, from, to, term, result, ...(isPassive && { isPassive }), unapplied };
      }
      if (isPassive) return { kind, from, to, term, result, isPassive };
      return { kind, from, to, term, result };
    }
    case 'installSnapshot':
      return { kind, from, to, term, meta: snapshotMetaFromProto(body) };
    case 'readIndex':
    case 'readIndexResponse': {
      const { memberId, incarnation, counter, ...rest } = body;
      return { from, to, term, key: { memberId, incarnation, counter }, ...rest };
    }
    case 'propose':
      return { kind, from, to, term, proposals: proposalsFromProto(body) };
    default:
      return { from, to, term, ...body };
  }
}

/** The configuration is flattened into the message. */
export function snapshotMetaToProto(meta: SnapshotMeta): proto.InstallSnapshot {
  return { index: meta.index, term: meta.term, ...meta.confState };
}

/** The inverse of {@link snapshotMetaToProto}. */
export function snapshotMetaFromProto(meta: proto.InstallSnapshot): SnapshotMeta {
  const { index, term, voters, votersOutgoing, learners, learnersNext, autoLeave } = meta;
  return { index, term, confState: { voters, votersOutgoing, learners, learnersNext, autoLeave } };
}

function appendResultFromProto(response: proto.AppendEntriesResponse): AppendResult {
  const { result: kind, matchIndex, prevIndex, hintIndex, hintTerm } = response;
  switch (kind) {
    case 'accepted':
      return { kind, matchIndex };
    case 'rejected':
      return { kind, prevIndex, hintIndex, hintTerm };
    case 'stale':
      return { kind };
  }
}

function entriesFromProto({ prevIndex, entries }: proto.AppendEntries): readonly Entry[] {
  if (!Number.isSafeInteger(prevIndex + entries.length)) {
    throw new RangeError('Invalid AppendEntries: an entry index exceeds 2^53-1');
  }
  return entries.map(({ term, kind, data }, at) => ({
    index: (prevIndex + 1 + at) as Index,
    term,
    kind,
    data: copyData(data),
  }));
}

function proposalsFromProto({ proposals }: proto.Propose): readonly Proposal[] {
  if (proposals.length === 0) throw new RangeError('Invalid Propose: it has no proposals');
  if (proposals.some(({ data }) => data.length > RAFT_LIMITS.entryBytesMax)) {
    throw new RangeError(`Invalid Propose: a proposal exceeds ${RAFT_LIMITS.entryBytesMax} bytes`);
  }
  return proposals.map(({ kind, data }) => ({ kind, data: copyData(data) }));
}

/** Entries of about the same age share memory (R94), also with those that the log rejects. */
function copyData(data: Uint8Array): Uint8Array {
  const copy = entryPool(data.length);
  copy.set(data);
  return copy;
}
