/**
 * The keys of encryption at rest, from the file of `--encryption-provider-config`. It is read again
 * every few seconds, so that keys are rotated while the server runs; a file that is wrong by then
 * is reported and changes nothing.
 */
import { readFileSync } from 'node:fs';
import { Encryption, parseEncryptionConfig } from '../../apiserver/storage';
import { decodeTextFile } from '../../base/encoding/text-file';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { ciphers } from '../../base/node';
import { CommandError } from '../../base/failure';

const READ_AGAIN_MS = 5_000;

/** Reads the file, if there is to be one, and follows it until `signal` aborts. */
export function openEncryption(
  file: string | undefined,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  signal?: AbortSignal,
): Encryption | undefined {
  if (file === undefined) return undefined;
  let known: string;
  let encryption: Encryption;
  try {
    known = decodeTextFile(readFileSync(file));
    encryption = new Encryption(ciphers, parseEncryptionConfig(known));
  } catch (error) {
    throw new CommandError(`Cannot load the encryption configuration ${file}: ${textOf(error)}`);
  }
  const readAgain = (): void => {
    try {
      const text = decodeTextFile(readFileSync(file));
      if (text !== known) {
        known = text;
        encryption.use(parseEncryptionConfig(text));
        logger.info('reloaded the encryption configuration', { file });
      }
    } catch (error) {
      logger.error('failed to reload the encryption configuration; keeping the previous one', {
        file,
        cause: textOf(error),
      });
    }
    cancel = clock.after(READ_AGAIN_MS, readAgain);
  };
  let cancel = clock.after(READ_AGAIN_MS, readAgain);
  signal?.addEventListener('abort', () => cancel(), { once: true });
  return encryption;
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
