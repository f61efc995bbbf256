/**
 * Models an engine's files for `memory-engine-set.ts`: a table for every few pairs, which ends with
 * a checksum, and a manifest that counts the tables.
 */
import { copyBytes, viewOf } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import type { EngineEntry, KvEngine } from './engine';
import type { EngineFile, IncomingFiles, OutgoingFiles } from './engine-files';

const PAIRS_PER_TABLE = 50;
const U32_BYTES = 4;

/** With `hasBadBlock`, the last table fails its check. */
export function linkMemoryFiles(
  pairs: readonly EngineEntry[],
  hasBadBlock: boolean,
  onClosed: () => void,
): OutgoingFiles {
  const tables: Uint8Array[] = [];
  for (let at = 0; at < pairs.length; at += PAIRS_PER_TABLE) {
    const fields = pairs.slice(at, at + PAIRS_PER_TABLE).flatMap(({ key, value }) => [key, value]);
    const body = Buffer.concat(fields.flatMap((field) => [u32(field.length), field]));
    const isBad = hasBadBlock && at + PAIRS_PER_TABLE >= pairs.length;
    tables.push(Buffer.concat([body, u32(crc32(body) ^ Number(isBad))]));
  }
  const contents = new Map([u32(tables.length), ...tables].entries());
  return {
    files: [...contents].map(([number, { length: size }]) => ({
      kind: number === 0 ? 'manifest' : 'table',
      number,
      size,
    })),
    read: ({ number }, offset, target) => {
      const content = contents.get(number);
      if (content === undefined) return Promise.reject(new Error(`File ${number} was released`));
      target.set(content.subarray(offset, offset + target.length));
      return Promise.resolve();
    },
    release: ({ number }) => void contents.delete(number),
    close: () => {
      contents.clear();
      onClosed();
    },
  };
}

/** Writes each table's pairs into `engine`, which is empty. */
export function receiveMemoryFiles(engine: KvEngine, discard: () => Promise<void>): IncomingFiles {
  const parts: Uint8Array[] = [];
  let awaited: number | undefined;
  return {
    write: async (file, offset, bytes) => {
      parts.push(copyBytes(bytes));
      if (offset + bytes.length < file.size) return;
      const content = Buffer.concat(parts.splice(0));
      if (awaited === undefined) awaited = viewOf(content).getUint32(0);
      else {
        awaited -= 1;
        await writeTable(engine, file, content);
      }
    },
    open: async () => {
      if (awaited !== 0) throw new RangeError('files are missing');
      await engine.flush();
      return engine;
    },
    discard,
  };
}

async function writeTable(engine: KvEngine, file: EngineFile, content: Uint8Array): Promise<void> {
  const view = viewOf(content);
  const end = content.length - U32_BYTES;
  if (crc32(content.subarray(0, end)) !== view.getUint32(end)) {
    throw new RangeError(`table ${file.number}: checksum mismatch`);
  }
  let at = 0;
  const field = (): Uint8Array => {
    const start = at + U32_BYTES;
    at = start + view.getUint32(at);
    return content.subarray(start, at);
  };
  const batch = engine.batch();
  while (at < end) batch.put(field(), field());
  await batch.write();
}

function u32(value: number): Uint8Array {
  const bytes = new Uint8Array(U32_BYTES);
  viewOf(bytes).setUint32(0, value);
  return bytes;
}
