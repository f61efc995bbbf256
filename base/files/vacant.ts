/** Tells a target that holds nothing of a user's from one that does. */
import { existsSync, statSync } from 'node:fs';

/** Whether `path` is missing, or is an empty file, such as `mktemp` makes. */
export function isVacant(path: string): boolean {
  if (!existsSync(path)) return true;
  const found = statSync(path);
  return found.isFile() && found.size === 0;
}
