/** What the tests of the repairs share. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { punchHoles } from '../../../raft/test-support/holes';

/** What a command prints, and how it ends. */
export async function outputOf(command: () => Promise<void>): Promise<string> {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- put back as it was
  const { write } = process.stdout;
  let text = '';
  process.stdout.write = (chunk: string) => {
    text += chunk;
    return true;
  };
  try {
    await command();
  } catch (error) {
    text += error instanceof Error ? error.message : String(error);
  } finally {
    process.stdout.write = write;
  }
  return text;
}

/** Erases an entry from the log in a member's directory. */
export function punch(root: string, index: number): void {
  for (const name of readdirSync(join(root, 'wal')).filter((each) => each.endsWith('.wal'))) {
    const bytes = readFileSync(join(root, 'wal', name));
    punchHoles(bytes, [index], 'next');
    writeFileSync(join(root, 'wal', name), bytes);
  }
}
