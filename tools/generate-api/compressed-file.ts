/** Writes a file of `dist/api` in the compressed form that `readApiFile` unpacks. */
import { writeFileSync } from 'node:fs';
import { brotliCompressSync, constants } from 'node:zlib';

/** The default quality would make the build many seconds slower. */
const params = { [constants.BROTLI_PARAM_QUALITY]: 6 };

export function writeCompressed(path: string, text: string): void {
  writeFileSync(`${path}.br`, brotliCompressSync(text, { params }));
}
