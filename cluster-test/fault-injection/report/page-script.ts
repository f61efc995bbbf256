/** The page's script: a cursor line across all strips, and the state at that time. */
export const PAGE_SCRIPT = `
const run = JSON.parse(document.getElementById('run').textContent);
const readout = document.getElementById('readout');
const hint = readout.textContent;
const crosses = [...document.querySelectorAll('.cross')];
const seconds = (ms) => ((ms % 60000) / 1000).toFixed(1).padStart(4, '0');
const clock = (ms) => Math.floor(ms / 60000) + ':' + seconds(ms);
const isAt = (ms) => ([from, to]) => from <= ms && ms < to;
for (const plot of document.querySelectorAll('.plot')) {
  plot.addEventListener('pointermove', (event) => {
    const box = plot.getBoundingClientRect();
    const share = Math.min(0.9999, Math.max(0, (event.clientX - box.left) / box.width));
    const ms = share * run.totalMs;
    for (const cross of crosses) cross.style.cssText = 'display:block;left:' + share * 100 + '%';
    const interval = run.intervals[Math.floor(share * run.intervals.length)];
    const [answered, failed, median, slowest] = interval;
    const leader = run.leaders.find(isAt(ms));
    readout.textContent = [
      clock(ms),
      answered + ' requests/s served, ' + failed + ' failed',
      answered > 0 ? 'p50 ' + median + ' ms, p99 ' + slowest + ' ms' : 'no responses',
      leader && leader[2] ? leader[2] + ' leads in term ' + leader[3] : 'no leader',
      ...run.faults.filter(isAt(ms)).map((fault) => fault[2]),
    ].join(' · ');
  });
  plot.addEventListener('pointerleave', () => {
    readout.textContent = hint;
    for (const cross of crosses) cross.style.display = 'none';
  });
}
`;
