/** Sums the line coverage of files by folder. */

/** Lines of a file or folder. */
export interface Lines {
  readonly total: number;
  readonly covered: number;
}

/** A row for each top-level folder and for each folder directly in it, and a last for all files. */
export function formatByFolder(files: ReadonlyMap<string, Lines>): string {
  const sums = new Map<string, Lines>();
  for (const [path, { total, covered }] of files) {
    const folders = path.split('/').slice(0, -1).slice(0, 2);
    const names = ['', ...folders.map((_, depth) => `${folders.slice(0, depth + 1).join('/')}/`)];
    for (const name of names) {
      const sum = sums.get(name) ?? { total: 0, covered: 0 };
      sums.set(name, { total: sum.total + total, covered: sum.covered + covered });
    }
  }
  const rows = [...[...sums.keys()].sort().slice(1), ''].map((name) => {
    const { total, covered } = sums.get(name) ?? { total: 0, covered: 0 };
    const percent = total === 0 ? '-' : ((100 * covered) / total).toFixed(1);
    const label = /\/./.test(name) ? `  ${name}` : name || 'all';
    return row(label, percent, total - covered, total);
  });
  return [row('folder', '%', 'missed', 'lines'), ...rows].join('\n');
}

function row(name: string, ...figures: readonly (string | number)[]): string {
  return name.padEnd(30) + figures.map((figure) => String(figure).padStart(8)).join('');
}
