/**
 * A helper runs a part of keelson for a user's program: in a child process, or in a thread where no
 * process can be started. Either way, one stream of bytes in each direction joins the two.
 *
 *   program                              helper
 *   launch.ts       starts and ends it   begin.ts          sets the process up
 *   helper-calls.ts calls and dials      serve-program.ts  responds
 *   frame-pipe.ts   <------- bytes ----> frame-pipe.ts
 */

/** The descriptor of a helper process's socket to its program. */
export const PIPE_DESCRIPTOR = 3;

/** The `workerData` of a helper that is a thread of its program. */
export const IN_PROGRAM = 'keelson: in the program';

/**
 * What a terminal, systemd or PM2 sends to all processes of a program. A helper ignores them, so
 * that the program can still use it while it shuts down.
 */
export const GROUP_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];

/** One end of the stream. */
export interface BytePipe {
  /** Takes the bytes over. After the end of the other side, it drops them. */
  write(bytes: Uint8Array): void;
  /** Sets the one receiver, which owns each chunk. The other side sends nothing unasked. */
  listen(onBytes: (chunk: Buffer) => void): void;
}

/** How a helper has ended. */
export interface HelperEnding {
  /** Says how, with the end of what a process has printed. */
  readonly error: Error;
  readonly signal?: NodeJS.Signals | undefined;
  /** The end of a process's standard error. */
  readonly output?: string;
}

/** A helper that runs or starts, as its program sees it. It keeps the program alive. */
export interface Helper extends BytePipe {
  /** Resolves once it holds no file any more. It never rejects. */
  readonly ended: Promise<HelperEnding>;
  /** Resolves with the error of a process that failed to start, before a thread takes its place. */
  readonly fellBack: Promise<Error>;
  /** Lets it end by itself, which gives it time to write its code cache. */
  end(): void;
  kill(): void;
}

/** A process or thread, from the moment at which it takes bytes. */
export type Running = Omit<Helper, 'fellBack'>;
