/** Turns the bytes in results into Buffers. Only an event that watches share is copied. */
import type { KeyValue, OperationResult, OptimisticResult, TxnResult, WatchBatch } from '../kv';
import { isSharedEvent } from '../wire/client/shared-events';

/** A Buffer over the same memory. */
export function asBuffer(bytes: Uint8Array): Buffer {
  if (Buffer.isBuffer(bytes)) return bytes;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** A key's state. */
export function keyValueOf(keyValue: KeyValue): KeyValue<Buffer> {
  return { ...keyValue, key: asBuffer(keyValue.key), value: asBuffer(keyValue.value) };
}

/** The state of a key that may not exist. */
export function maybeKeyValueOf(keyValue: KeyValue | undefined): KeyValue<Buffer> | undefined {
  return keyValue === undefined ? undefined : keyValueOf(keyValue);
}

/** The result of a compare-and-swap. */
export function optimisticResultOf(result: OptimisticResult): OptimisticResult<Buffer> {
  return result.succeeded
    ? { ...result, previous: maybeKeyValueOf(result.previous) }
    : { ...result, keyValue: maybeKeyValueOf(result.keyValue) };
}

/** The result of a transaction. */
export function txnResultOf(result: TxnResult): TxnResult<Buffer> {
  return { ...result, results: result.results.map(operationResultOf) };
}

/** A batch of a watch, whose reader may change the bytes. */
export function batchOf(batch: WatchBatch): WatchBatch<Buffer> {
  if (batch.kind === 'progress') return batch;
  const events = batch.events.map((event) => {
    const { kind, keyValue, previous } = event;
    const convert = isSharedEvent(event) ? copyOf : keyValueOf;
    return { kind, keyValue: convert(keyValue), previous: previous && convert(previous) };
  });
  return { ...batch, events };
}

function copyOf(keyValue: KeyValue): KeyValue<Buffer> {
  return { ...keyValue, key: Buffer.from(keyValue.key), value: Buffer.from(keyValue.value) };
}

function operationResultOf(result: OperationResult): OperationResult<Buffer> {
  switch (result.kind) {
    case 'put':
      return { ...result, previous: maybeKeyValueOf(result.previous) };
    case 'deleteRange':
      return { ...result, previous: result.previous.map(keyValueOf) };
    case 'range':
      return { ...result, keyValues: result.keyValues.map(keyValueOf) };
    case 'txn':
      return { ...result, result: txnResultOf(result.result) };
  }
}
