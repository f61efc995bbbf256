/** What outlasts a process on its machine: the boot, its clocks, and a small file. */

/** Bun and macOS report the uptime in whole seconds. */
export const UPTIME_STEP_MS = 1_000;

/** One reading of both clocks. */
export interface Moment {
  readonly uptimeMs: number;
  readonly wallMs: number;
}

/** The machine as this process sees it. */
export interface Machine {
  readonly bootId: string;
  /** Differs between containers whose uptimes may differ. It has no white space. */
  readonly uptimeOrigin: string;
  now(): Moment;
}

/** A file whose calls block. A change that fails returns false, and has removed the file. */
export interface TextFile {
  /** Empty if it is missing or unreadable. */
  read(): string;
  append(text: string): boolean;
  /** In one step, which need not survive a power cut. */
  replace(text: string): boolean;
  sync(): boolean;
}
