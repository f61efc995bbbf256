/** Keeps different bytes on the command line from naming the same key, user or file. */
import { CommandError } from '../../base/failure';

/**
 * Node.js has replaced what is not UTF-8 with U+FFFD. A launcher such as npx passes that on, so
 * not even the system's copy of the command line tells it from a U+FFFD that was meant.
 */
export function requireUtf8(words: readonly string[]): void {
  const index = words.findIndex((word) => word.includes('\uFFFD'));
  if (index < 0) return;
  throw new CommandError(
    `Argument ${index + 1} is not valid UTF-8, or has the replacement character U+FFFD. ` +
      'Pass binary keys and values with etcdctl, or as a Uint8Array with connectStore.',
  );
}
