/** The page's style sheet, which follows the reader's colour scheme and fits a phone. */
export const PAGE_STYLE = `
:root {
  color-scheme: light dark;
  --paper: light-dark(#ffffff, #14171c);
  --ink: light-dark(#1c2128, #e4e7eb);
  --faint: light-dark(#5b6470, #9aa4b1);
  --line: light-dark(#d6dae0, #343a44);
  --raised: light-dark(#f5f6f8, #1d2128);
  --good: light-dark(#176f38, #56c47c);
  --bad: light-dark(#b91c2b, #ff7b83);
  --load: light-dark(#7ba3cc, #4a76a5);
  --median: light-dark(#1f5c99, #8ec1f5);
  --slowest: light-dark(#b45f06, #f0a95c);
  --processes: light-dark(#c2410c, #f08a55);
  --links: light-dark(#7c3aed, #b493f8);
  --disks: light-dark(#92700c, #d9b13b);
  --clocks: light-dark(#0e7490, #4fc3de);
  --members: light-dark(#be185d, #f279ae);
  --pressure: light-dark(#4d7c0f, #a3d65c);
  --chores: light-dark(#475569, #a8b5c7);
}
* { box-sizing: border-box; }
body {
  margin: 0; background: var(--paper); color: var(--ink);
  font: 15px/1.5 system-ui, sans-serif; overflow-wrap: anywhere;
}
main { max-width: 1200px; margin: 0 auto; padding: 1rem; }
h1 { font-size: 1.6rem; line-height: 1.2; margin: 0; }
h2 { font-size: 1.15rem; margin: 2rem 0 .5rem; }
h3 { font-size: 1rem; margin: 0; color: var(--bad); }
p { margin: .5rem 0; }
.faint, time { color: var(--faint); }
.faint { font-size: .87rem; }
time, td.number { font-variant-numeric: tabular-nums; }
header { border-left: .4rem solid var(--good); padding: .3rem 0 .3rem 1rem; }
header.bad { border-color: var(--bad); }
header h1 { color: var(--good); }
header.bad h1 { color: var(--bad); }
.breach {
  border: 1px solid var(--line); border-radius: .5rem; padding: 1rem; margin: 1rem 0;
  background: var(--raised);
}
details { margin: 1rem 0; }
summary { cursor: pointer; color: var(--bad); }
.scroll { overflow-x: auto; }
.drawing {
  display: grid; gap: .35rem 0; min-width: 30rem; margin: 1rem 0 0; align-items: center;
}
.lane { grid-column: 1; padding-right: .8rem; font-weight: 600; font-size: .87rem; }
.bar {
  overflow: hidden; white-space: nowrap; text-overflow: ellipsis; font-size: .8rem;
  border: 1px solid var(--median); border-left-width: .25rem; border-radius: .25rem;
  padding: .15rem .4rem; background: var(--paper);
}
.bar.event, .bar.progress { border-color: var(--slowest); }
.records { padding-left: 1.6rem; }
.records li { margin: .25rem 0; }
.strip {
  display: grid; grid-template-columns: 7.5rem minmax(0, 1fr); gap: 0 .5rem; margin: .5rem 0;
}
.strip > div:first-child { font-size: .87rem; font-weight: 600; }
.strip small { display: block; font-weight: 400; color: var(--faint); }
.plot { position: relative; border-bottom: 1px solid var(--line); min-height: 1.4rem; }
.plot svg { display: block; width: 100%; height: 100%; }
.plot svg path { vector-effect: non-scaling-stroke; }
.plot .level {
  position: absolute; left: 0; right: 0; border-top: 1px dotted var(--line); height: 0;
  font-size: .72rem; line-height: 1.1; color: var(--faint); pointer-events: none;
}
.shade, .span, .cross { position: absolute; top: 0; bottom: 0; }
.shade { opacity: .13; min-width: 1px; }
.span {
  min-width: 3px; border-radius: .15rem; overflow: hidden; white-space: nowrap;
  font-size: .72rem; line-height: 1.15rem; padding: 0 .15rem; color: var(--paper);
}
.leader { background: var(--raised); color: var(--ink); border: 1px solid var(--line); }
.none { background: var(--bad); }
.cross { width: 1px; background: var(--ink); opacity: .6; display: none; pointer-events: none; }
.axis { border: 0; height: 1.3rem; font-size: .78rem; color: var(--faint); }
.axis span { position: absolute; white-space: nowrap; transform: translateX(-50%); }
.axis span:first-child { transform: none; }
.axis span:last-of-type { transform: translateX(-100%); }
#readout { min-height: 3rem; font-size: .87rem; }
table { border-collapse: collapse; width: 100%; font-size: .9rem; }
th, td {
  text-align: left; padding: .25rem .8rem .25rem 0; border-bottom: 1px solid var(--line);
  vertical-align: top;
}
td.number, th.number { text-align: right; white-space: nowrap; }
.key {
  display: inline-block; width: .8rem; height: .8rem; border-radius: .15rem;
  vertical-align: -.1rem;
}
code { font-size: .87rem; }
@media (max-width: 640px) {
  .strip { grid-template-columns: minmax(0, 1fr); }
  .strip small { display: inline; margin-left: .4rem; }
  .span { font-size: 0; }
  h1 { font-size: 1.3rem; }
}
`;
