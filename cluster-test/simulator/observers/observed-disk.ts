/** A disk wrapper that reports synced log batches, which the observers take as ground truth. */
import type { Disk, DiskFile } from '../../../base/ports/disk';

/** Segments begin with a header of this size; batches follow it. */
const HEADER_BYTES = 4096;

/**
 * Calls `synced` with each batch written under `wal/`, as soon as its sync has returned, and `cut`
 * with the end that the member has recorded before it cuts its log at a hole.
 */
export function observeLog(
  disk: Disk,
  synced: (batch: Uint8Array) => void,
  cut: (index: number, term: number) => void,
): Disk {
  return wrapped(disk, {
    replaceFile: async (path: string, bytes: Uint8Array) => {
      await disk.replaceFile(path, bytes);
      if (path !== 'wal/lost-end') return;
      const [index = 0, term = 0] = Buffer.from(bytes).toString().split(' ').map(Number);
      cut(index, term);
    },
    open: async (path: string, options: { readonly create: boolean }) => {
      const file = await disk.open(path, options);
      return path.startsWith('wal/') ? observeFile(file, synced) : file;
    },
  });
}

function observeFile(file: DiskFile, synced: (batch: Uint8Array) => void): DiskFile {
  return wrapped(file, {
    writeAndSync: async (offset: number, bytes: Uint8Array) => {
      // Copy the bytes, because the writer reuses its buffer.
      const batch = offset >= HEADER_BYTES ? bytes.slice() : undefined;
      await file.writeAndSync(offset, bytes);
      if (batch !== undefined) synced(batch);
    },
  });
}

/** An object with some methods replaced; the others are called on the object itself. */
function wrapped<T extends object>(target: T, replaced: Partial<T>): T {
  return new Proxy(target, {
    get(object, name) {
      const own = (replaced as Record<string | symbol, unknown>)[name];
      if (own !== undefined) return own;
      const value: unknown = Reflect.get(object, name, object);
      return typeof value === 'function' ? (value.bind(object) as unknown) : value;
    },
  });
}
