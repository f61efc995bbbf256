/**
 * Names what a durable store loads by a computed path. A file tracer, such as that of a standalone
 * build of Next.js, copies only the files that it finds in the source text.
 */
import { dirname, join } from 'node:path';

declare const __webpack_require__: unknown;

/** Tracers read this function, and nothing calls it. @public */
export function tracedFiles(): readonly string[] {
  // Turbopack and webpack would try to bundle these files, and fail at the addons. They evaluate
  // these conditions when they bundle, and skip the branch. A tracer does not.
  if (!process.env['NEXT_RUNTIME'] && typeof __webpack_require__ !== 'function') {
    try {
      return [
        require.resolve('./member/entry'),
        require.resolve('./member/worker'),
        require.resolve('level'),
        require.resolve('@node-rs/bcrypt'),
        // Tracers do not know this package's loader, and without the binary every lock is granted.
        // The package does not export its binaries, so Turbopack finds one only by a joined path.
        join(
          dirname(require.resolve('fs-native-extensions')),
          `prebuilds/${process.platform}-${process.arch}/fs-native-extensions.node`,
        ),
        // @vercel/nft cannot follow that path, but it resolves these despite the package's exports.
        require.resolve('fs-native-extensions/prebuilds/linux-x64/fs-native-extensions.node'),
        require.resolve('fs-native-extensions/prebuilds/linux-arm64/fs-native-extensions.node'),
        require.resolve('fs-native-extensions/prebuilds/darwin-x64/fs-native-extensions.node'),
        require.resolve('fs-native-extensions/prebuilds/darwin-arm64/fs-native-extensions.node'),
        require.resolve('fs-native-extensions/prebuilds/win32-x64/fs-native-extensions.node'),
        require.resolve('fs-native-extensions/prebuilds/win32-arm64/fs-native-extensions.node'),
      ];
    } catch {
      // Outside a `try`, esbuild warns of each `require.resolve`.
    }
  }
  return [];
}
