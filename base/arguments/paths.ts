/** Recognizes a text that is no local path, and would silently name a new folder. */

const UNEXPANDED = /^(?:~[a-z][\w-]*(?=\/)|~|\$[A-Z_][A-Z\d_]*|\$\{\w+\}|%\w+%)(?=[/\\]|$)/;
/** One letter is a drive of Windows. */
const URL_START = /^[a-z][a-z\d+.-]+:\/\//i;

/** What is wrong with a path that a user has typed, as sentences. Undefined if nothing is. */
export function pathProblem(path: string): string | undefined {
  if (URL_START.test(path)) return 'Must be a local path, and not a URL.';
  if (/^\s+[/~]/.test(path)) return 'Must not start with a space, which makes it relative.';
  const start = UNEXPANDED.exec(path)?.[0];
  return (
    start && `No shell has expanded ${start}. Write the whole path, or ./${path} for that name.`
  );
}
