/** The standard output of a command that serves, and so must never wait for its reader. */
import { escapeControls } from '../../base/encoding/escape-controls';
import { LineWriter } from '../../base/node';

/** A {@link LineWriter} to stdout that escapes each line. */
export function serverOutput(
  describeDropped: (count: number) => string,
): Pick<LineWriter, 'write' | 'flush'> {
  const writer = new LineWriter({ fd: 1, describeDropped });
  return {
    write: (line) => writer.write(escapeControls(line)),
    flush: (timeoutMs) => writer.flush(timeoutMs),
  };
}
