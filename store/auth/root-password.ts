/** How a setting becomes root's password. */

/** A secret that was made with `echo` ends in a newline, which nobody types at a login. */
export function withoutFinalNewline(setting: string): string {
  return setting.replace(/[\r\n]+$/, '');
}
