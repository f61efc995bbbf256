/** Reads the configuration files of an API server. */
import { readFileSync } from 'node:fs';
import { decodeTextFile } from '../../base/encoding/text-file';
import { CommandError } from '../../base/failure';

/** Decodes and parses a file. Any failure is a `CommandError` that names it. */
export function loadConfigFile<T>(what: string, file: string, parse: (text: string) => T): T {
  try {
    return parse(decodeTextFile(readFileSync(file)));
  } catch (error) {
    throw new CommandError(`Cannot load the ${what} ${file}: ${(error as Error).message}`);
  }
}
