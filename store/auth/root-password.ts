/** How a setting becomes root's password. */
import { ROOT } from './auth-table';

/** A secret that was made with `echo` ends in a newline, which no user types at a login. */
export function withoutFinalNewline(setting: string): string {
  return setting.replace(/[\r\n]+$/, '');
}

/**
 * The forms in which a login's password is tried. Members and clients may take root's from the same
 * secret as `ETCD_ROOT_PASSWORD`, and cannot know which form is stored.
 */
export function passwordForms(user: string, password: string): readonly string[] {
  const trimmed = withoutFinalNewline(password);
  return user === ROOT && trimmed !== password ? [password, trimmed] : [password];
}
