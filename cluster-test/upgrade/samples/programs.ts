/** Turns a JavaScript or TypeScript sample into a module that checks what its comments say. */
import * as ts from 'typescript';

const PORT = /(?<=127\.0\.0\.1:|\bport: )\d{4,5}/g;

/** The distinct fixed ports in the samples of a page. */
export function portsOf(samples: readonly string[]): string[] {
  return [...new Set(samples.join('\n').match(PORT))];
}

/** The sample as it is, but for its ports. `ports` maps each fixed port to a free one. */
export function withPorts(sample: string, ports: ReadonlyMap<string, unknown>): string {
  return sample.replace(PORT, (port) => String(ports.get(port)));
}

/** The module, with the ports of {@link withPorts}. */
export function moduleOf(sample: string, ports: ReadonlyMap<string, unknown>): string {
  const checked = withPorts(sample, ports)
    .replace(
      /^(await .*); \/\/ rejects with status (\d+)$/gm,
      (_all, call: string, status: string) =>
        `await assert.rejects(async () => ${call}, { status: ${status} });`,
    )
    .replace(/^((?:await |\().*); +\/\/ (\d+)(?::.*)?$/gm, 'assert.equal($1, $2);');
  const target = ts.ScriptTarget.ES2022;
  const compilerOptions = { target, verbatimModuleSyntax: true, removeComments: true };
  return ts.transpileModule(checked, { compilerOptions, fileName: 'sample.mts' }).outputText;
}

/** The lines that the comments after `console.log` promise. */
export function promisedOutput(sample: string): string[] {
  return [...sample.matchAll(/console\.log\(.*; \/\/ (.*)/g)].map(([, line = '']) => line);
}
