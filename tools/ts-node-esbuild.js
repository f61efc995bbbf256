// Has ts-node transpile with esbuild, so that the build starts quickly. Types are checked by
// `npm run check`.
const { transformSync } = require('esbuild');

exports.create = () => ({
  transpile(input, { fileName }) {
    const { code, map } = transformSync(input, {
      loader: 'ts',
      format: 'cjs',
      target: 'node26',
      sourcefile: fileName,
      sourcemap: 'external',
    });
    return { outputText: code, sourceMapText: map };
  },
});
