/** Which test files share a process. */

/**
 * Tests in these folders run the code in their own process and leave its global state alone. Much
 * of a short test's time goes into loading and optimizing that code.
 */
const SHARING_FOLDERS: readonly string[] = ['apiserver', 'base', 'raft', 'store'];
const BATCH_FILES_MAX = 20;

/** Groups neighbouring files of one top-level folder, so that running it repeats its batches. */
export function toBatches(files: readonly string[]): readonly (readonly string[])[] {
  const batches: string[][] = [];
  for (const file of files) {
    const last = batches.at(-1) ?? [];
    if (last.length < BATCH_FILES_MAX && canShare(last[0], file)) last.push(file);
    else batches.push([file]);
  }
  return batches;
}

function canShare(first: string | undefined, file: string): boolean {
  const files = [first ?? '', file];
  if (files.some((each) => each.endsWith('.long.test.ts'))) return false;
  return SHARING_FOLDERS.some((folder) => files.every((each) => each.startsWith(`${folder}/`)));
}
