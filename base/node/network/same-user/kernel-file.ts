/** Reads the files of Linux's /proc without holding up the event loop, however long they are. */
import { once } from 'node:events';
import { open, type FileHandle } from 'node:fs/promises';
import { systemCode } from '../../errors';
import { startThread } from '../../process/inheritance';

/**
 * A read of /proc returns at most a page, and a short one ends a `readv`. With buffers below that
 * size, one call to the thread pool returns thousands of lines instead of 27.
 */
const BUFFER_BYTES = 2048;
const BUFFERS = 128;

const READ_SCRIPT = `
  const { parentPort, workerData } = require('node:worker_threads');
  parentPort.postMessage(require('node:fs').readFileSync(workerData, 'latin1'));`;

/** Yields the text in parts of whole lines. A file that this kernel lacks has none. */
export async function* readKernelFile(path: string): AsyncGenerator<string> {
  let file: FileHandle;
  try {
    file = await open(path);
  } catch (error) {
    if (systemCode(error) === 'ERR_ACCESS_DENIED') yield await readInThread(path);
    else if (systemCode(error) !== 'ENOENT') throw error;
    return;
  }
  try {
    yield* wholeLinesOf(file);
  } finally {
    await file.close();
  }
}

async function* wholeLinesOf(file: FileHandle): AsyncGenerator<string> {
  const bytes = Buffer.allocUnsafe(BUFFERS * BUFFER_BYTES);
  const buffers = Array.from({ length: BUFFERS }, (_, at) =>
    bytes.subarray(at * BUFFER_BYTES, (at + 1) * BUFFER_BYTES),
  );
  let rest = '';
  for (;;) {
    const { bytesRead } = await file.readv(buffers);
    if (bytesRead === 0) return;
    const text = rest + bytes.toString('latin1', 0, bytesRead);
    const end = text.lastIndexOf('\n') + 1;
    rest = text.slice(end);
    yield text.slice(0, end);
  }
}

/** Under Node's permission model, a store does all its work on files in threads. */
async function readInThread(path: string): Promise<string> {
  const thread = startThread(READ_SCRIPT, { eval: true, workerData: path });
  try {
    const [text] = (await once(thread, 'message')) as [string];
    return text;
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return '';
    throw error;
  }
}
