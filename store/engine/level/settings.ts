/** The settings that LevelDB is opened with. */
import { descriptorShares } from '../../../base/descriptor-shares';
import type { StoreTuning } from '../../tuning';
import type { LevelEngineOptions } from './contract';
import { tableBytesFor } from './table-size';

const same = (bytes: Uint8Array): Uint8Array => bytes;
/** The binding takes any `Uint8Array`. The encoding `view` would wrap each in a new `Buffer`. */
const BYTES = { name: 'bytes', format: 'buffer', encode: same, decode: same } as const;

/** An engine's options, with their defaults. */
export type TunedOptions = LevelEngineOptions & { tuning: StoreTuning; writeBufferBytes: number };

/** The options for `level`. */
export function levelSettingsOf(options: TunedOptions): object {
  const { tuning } = options;
  return {
    keyEncoding: BYTES,
    valueEncoding: BYTES,
    writeBufferSize: options.writeBufferBytes,
    cacheSize: tuning.level.cacheBytes,
    blockSize: tuning.level.blockBytes,
    compression: options.isCompressed ?? true,
    maxOpenFiles: descriptorShares(options.openFilesLimit ?? Infinity).cachedTables,
    maxFileSize: tableBytesFor(options.quotaBytes ?? 0, tuning.tables),
  };
}
