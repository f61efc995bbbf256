/**
 * Reloads a process's certificates when their files change. It polls, because file events miss
 * swapped symlinks and replaced directories. New files are used only as a complete, valid set, so
 * they can be copied in any order, and a bad copy leaves the previous certificates in use.
 */
import { basename, dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { CommandError } from '../../base/failure';
import { certificateEndMs } from '../../base/node';
import type { Cancel } from '../../base/ports/clock';
import type { ServiceContext } from '../service';
import { digestOf, type LoadedFiles } from './loaded-files';
import { readTlsFiles, validateTls, type TlsSet, type TlsSource } from './tls-files';

const POLL_MS = 2_000;
const DAY_MS = 24 * 60 * 60 * 1000;
const EXPIRY_WARNING_MS = 30 * DAY_MS;

type Context = Pick<ServiceContext, 'clock' | 'logger'>;

/** Returns the contents of the files, and may pass later versions to `onReload`. */
export interface CertificateLoader {
  load<Files extends TlsSet>(source: TlsSource<Files>, onReload: (pem: Files) => void): Files;
}

/** For short-lived commands. */
export const loadOnce: CertificateLoader = {
  load: (source) => {
    const pem = readTlsFiles(source.files);
    // Only unusable files are an error here; the handshake reports the rest.
    validateTls(source, pem, 0);
    return pem;
  },
};

/** For servers. The owner must close it. */
export class CertificateReloader implements CertificateLoader {
  readonly #context: Context;
  readonly #watched: Pick<WatchedFiles<TlsSet>, 'check' | 'contents'>[] = [];
  #afterCheck: (() => void) | undefined;
  #cancel: Cancel | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  load<Files extends TlsSet>(source: TlsSource<Files>, onReload: (pem: Files) => void): Files {
    const watched = new WatchedFiles(source, onReload, this.#context);
    this.#watched.push(watched);
    this.#cancel ??= this.#schedule();
    return watched.pem;
  }

  /** Looks at the files now. */
  check(): void {
    for (const watched of this.#watched) watched.check();
    this.#afterCheck?.();
  }

  /** For state that depends on several sets of files. */
  afterEachCheck(run: () => void): void {
    this.#afterCheck = run;
  }

  /** The versions in use of the files in `directory`. */
  loadedFrom(directory: string): LoadedFiles {
    const files = this.#watched
      .flatMap((watched) => watched.contents())
      .filter(({ path }) => dirname(path) === directory)
      .map(({ path, text }) => ({ name: basename(path), sha256: digestOf(text) }));
    return { files };
  }

  close(): void {
    this.#cancel?.();
  }

  #schedule(): Cancel {
    return this.#context.clock.after(POLL_MS, () => {
      this.check();
      this.#cancel = this.#schedule();
    });
  }
}

class WatchedFiles<Files extends TlsSet> {
  pem: Files;
  readonly #source: TlsSource<Files>;
  readonly #onReload: (pem: Files) => void;
  readonly #context: Context;
  /** Of the set in use. A new set may share them, since it is then no worse. */
  #problems: readonly string[];
  #lastError: string | undefined;
  #nextExpiryCheckMs = 0;

  constructor(source: TlsSource<Files>, onReload: (pem: Files) => void, context: Context) {
    this.#source = source;
    this.#onReload = onReload;
    this.#context = context;
    this.pem = readTlsFiles(source.files);
    this.#problems = validateTls(source, this.pem, context.clock.wallMs());
    for (const problem of this.#problems) context.logger.warn(problem);
  }

  check(): void {
    try {
      this.#reload();
      this.#lastError = undefined;
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#lastError) {
        this.#context.logger.warn('failed to reload certificates; keeping the previous ones', {
          error: message,
        });
      }
      this.#lastError = message;
    }
    this.#warnOfExpiry();
  }

  contents(): readonly { readonly path: string; readonly text: string }[] {
    const paths = Object.entries(this.#source.files) as [keyof Files, string][];
    return paths.map(([name, path]) => ({ path, text: this.pem[name] as string }));
  }

  #reload(): void {
    const { files } = this.#source;
    const pem = readTlsFiles(files);
    if (isDeepStrictEqual(pem, this.pem)) return;
    const problems = validateTls(this.#source, pem, this.#context.clock.wallMs());
    const added = problems.find((problem) => !this.#problems.includes(problem));
    if (added !== undefined) throw new CommandError(added);
    this.#onReload(pem);
    this.pem = pem;
    this.#problems = problems;
    this.#context.logger.info('reloaded certificates', {
      file: files.certificate ?? files.authority ?? files.key,
    });
  }

  #warnOfExpiry(): void {
    const { clock, logger } = this.#context;
    if (this.pem.certificate === undefined || clock.monotonicMs() < this.#nextExpiryCheckMs) return;
    this.#nextExpiryCheckMs = clock.monotonicMs() + DAY_MS;
    const expiresMs = certificateEndMs(this.pem.certificate);
    if (expiresMs - clock.wallMs() > EXPIRY_WARNING_MS) return;
    logger.warn('a certificate needs renewal', {
      file: this.#source.files.certificate,
      expires: new Date(expiresMs).toISOString(),
    });
  }
}
