/**
 * Reloads a process's certificates when their files change. It polls, because file events miss
 * swapped symlinks and replaced directories. New files are used only as a complete, valid set, so
 * they can be copied in any order, and a bad copy leaves the previous certificates in use. A CA
 * that expires counts as removed from its file.
 */
import { basename, dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { CommandError } from '../../base/failure';
import { certificateEndMs } from '../../base/node';
import type { Cancel } from '../../base/ports/clock';
import { nextExpiryMs, withoutExpired } from '../../base/tls';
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

/** A loader that never reloads, for short-lived commands. */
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

  /** Calls `run` after each check, for state that depends on several sets of files. */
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
  /** When the next CA of the set in use expires. */
  #trustEndsMs: number;
  #lastError: string | undefined;
  #nextExpiryCheckMs = 0;

  constructor(source: TlsSource<Files>, onReload: (pem: Files) => void, context: Context) {
    this.#source = source;
    this.#onReload = onReload;
    this.#context = context;
    this.pem = readTlsFiles(source.files);
    const nowMs = context.clock.wallMs();
    for (const problem of validateTls(source, this.pem, nowMs)) context.logger.warn(problem);
    this.#trustEndsMs = nextExpiryMs(this.pem.authority, nowMs);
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
    if (this.#context.clock.wallMs() > this.#trustEndsMs) {
      const { authority: file } = this.#source.files;
      this.#context.logger.warn('a CA has expired, and is no longer trusted', { file });
      this.#use(this.pem);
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
    const nowMs = this.#context.clock.wallMs();
    const problems = validateTls(this.#source, pem, nowMs);
    // A new set may share the problems of the one in use, since it is then no worse.
    const known = validateTls(this.#source, this.pem, nowMs);
    const added = problems.find((problem) => !known.includes(problem));
    if (added !== undefined) throw new CommandError(added);
    this.#use(pem);
    this.#context.logger.info('reloaded certificates', {
      file: files.certificate ?? files.authority ?? files.key,
    });
  }

  #use(pem: Files): void {
    const { authority } = pem;
    const nowMs = this.#context.clock.wallMs();
    this.#onReload({ ...pem, ...(authority && { authority: withoutExpired(authority, nowMs) }) });
    this.pem = pem;
    this.#trustEndsMs = nextExpiryMs(authority, nowMs);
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
