/** Reads an `AbortSignal` again after a suspension. */

/** A function, so that TypeScript does not narrow a value that changes at `await` or `yield`. */
export function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}
