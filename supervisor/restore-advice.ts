/** The restore that `keelson up` advises when it cannot start. */
import { quoteForShell } from '../base/encoding/shell';

/** The flags after its source. Without the second, following the advice cuts off every client. */
export function restoreFlags(root: string): string {
  return `--data-dir NEW_DIR --keep-clients ${quoteForShell(root)}`;
}
