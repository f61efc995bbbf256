/**
 * Reloads a process's certificates when their files change. It polls, because file events miss
 * swapped symlinks and replaced directories. New files are used only as a complete, valid set, so
 * they can be copied in any order, and a bad copy leaves the previous certificates in use. A CA
 * that expires counts as removed from its file, also while the files' volume hangs.
 */
import { basename, dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { coalesced } from '../../base/async/coalesced';
import { CommandError } from '../../base/failure';
import { certificateEndMs } from '../../base/node';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { nextExpiryMs, withoutExpired } from '../../base/tls';
import { digestOf, type LoadedFiles } from './loaded-files';
import {
  readTlsFiles,
  rereadTlsFiles,
  validateTls,
  type TlsSet,
  type TlsSource,
} from './tls-files';

const POLL_MS = 2_000;
/** A read that takes this long is worth a warning. */
const HUNG_MS = 30_000;
const DAY_MS = 24 * 60 * 60 * 1000;
const EXPIRY_WARNING_MS = 30 * DAY_MS;

interface Context {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Returns the contents of the files, and may pass later versions to `onReload`. */
export interface CertificateLoader {
  load<Files extends TlsSet>(source: TlsSource<Files>, onReload: (pem: Files) => void): Files;
}

/** A loader that never reloads, for short-lived commands. */
export const loadOnce: CertificateLoader = {
  load: (source) => {
    // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
    const pem = readTlsFiles(source.files);
    // Only unusable files are an error here; the handshake reports the rest.
    validateTls(source, pem, 0);
    return pem;
  },
};

/** For servers. The owner must close it. */
export class CertificateReloader implements CertificateLoader {
  readonly #context: Context;
  readonly #watched: Pick<WatchedFiles<TlsSet>, 'reload' | 'checkDates' | 'contents' | 'close'>[] =
    [];
  readonly #reload = coalesced(async () => {
    for (const watched of this.#watched) await watched.reload();
    if (!this.#isClosed) this.#afterCheck?.();
  });
  #isClosed = false;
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

  /** Looks at the files now. Resolves when their changes are in use. */
  check(): Promise<void> {
    const expired = this.#watched.filter((watched) => watched.checkDates());
    if (expired.length > 0) this.#afterCheck?.();
    return this.#reload();
  }

  /** Calls `run` after each check, for state that depends on several sets of files. */
  afterEachCheck(run: () => void): void {
    this.#afterCheck = run;
  }

  /** The versions in use of all files. */
  contents(): readonly { readonly path: string; readonly text: string }[] {
    return this.#watched.flatMap((watched) => watched.contents());
  }

  /** The versions in use of the files in `directory`. */
  loadedFrom(directory: string): LoadedFiles {
    const files = this.contents()
      .filter(({ path }) => dirname(path) === directory)
      .map(({ path, text }) => ({ name: basename(path), sha256: digestOf(text) }));
    return { files };
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
    for (const watched of this.#watched) watched.close();
  }

  #schedule(): Cancel {
    return this.#context.clock.after(POLL_MS, () => {
      void this.check();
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
  /** When to warn of the read in progress. */
  #hungAtMs = Infinity;
  #isClosed = false;

  constructor(source: TlsSource<Files>, onReload: (pem: Files) => void, context: Context) {
    this.#source = source;
    this.#onReload = onReload;
    this.#context = context;
    // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
    this.pem = readTlsFiles(source.files);
    const nowMs = context.clock.wallMs();
    for (const problem of validateTls(source, this.pem, nowMs)) context.logger.warn(problem);
    this.#trustEndsMs = nextExpiryMs(this.pem.authority, nowMs);
  }

  async reload(): Promise<void> {
    this.#hungAtMs = this.#context.clock.monotonicMs() + HUNG_MS;
    try {
      const pem = await rereadTlsFiles(this.#source.files);
      if (!this.#isClosed) this.#useIfNew(pem);
      this.#lastError = undefined;
    } catch (error) {
      this.#warnOnce((error as Error).message);
    }
    this.#hungAtMs = Infinity;
  }

  /** Does what needs no file. Returns whether a CA has expired. */
  checkDates(): boolean {
    const { clock, logger } = this.#context;
    const { files } = this.#source;
    if (clock.monotonicMs() >= this.#hungAtMs) {
      this.#warnOnce(`Reading ${Object.values(files).join(', ')} has not returned`);
    }
    this.#warnOfExpiry();
    if (clock.wallMs() <= this.#trustEndsMs) return false;
    logger.warn('a CA has expired, and is no longer trusted', { file: files.authority });
    this.#use(this.pem);
    return true;
  }

  close(): void {
    this.#isClosed = true;
  }

  contents(): readonly { readonly path: string; readonly text: string }[] {
    const paths = Object.entries(this.#source.files) as [keyof Files, string][];
    return paths.map(([name, path]) => ({ path, text: this.pem[name] as string }));
  }

  #warnOnce(error: string): void {
    if (error === this.#lastError || this.#isClosed) return;
    this.#lastError = error;
    this.#context.logger.warn('failed to reload certificates; keeping the previous ones', {
      error,
    });
  }

  #useIfNew(pem: Files): void {
    const { files } = this.#source;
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
