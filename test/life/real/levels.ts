// Decides from samples whether the use of a resource has levelled off, and prints them by quarter.
//
// A quarter counts by its lowest sample. Work, garbage and the app's place only add to that floor for a while, and a leak raises it.
// A figure still grows if its floor has risen by more than its margin in both the third and the fourth quarter. So neither the warm-up
// counts, nor a single step, such as a module that a rare command loads.

export interface Figure {
  readonly name: string;
  /** The rise in a quarter that is still noise. Infinity: the figure grows by design, and is only shown. */
  readonly margin: number;
  readonly samples: readonly number[];
}

/** With fewer, the floors show the warm-up and the steps of the moment. */
const samplesMin = 60;

function floorsOf(samples: readonly number[]): readonly number[] {
  const start = (quarter: number): number => Math.floor((samples.length * quarter) / 4);
  return [0, 1, 2, 3].map((quarter) => Math.min(...samples.slice(start(quarter), start(quarter + 1))));
}

export function stillGrows({ margin, samples }: Figure): boolean {
  const [, second = 0, third = 0, fourth = 0] = floorsOf(samples);
  return samples.length >= samplesMin && third - second > margin && fourth - third > margin;
}

function verdictOn(figure: Figure): string {
  if (figure.margin === Infinity) return 'grows by design';
  if (figure.samples.length < samplesMin) return 'too few samples';
  return stillGrows(figure) ? 'STILL GROWS' : 'level';
}

export function tableOf(figures: readonly Figure[]): string {
  const width = Math.max(...figures.map(({ name }) => name.length));
  const row = (name: string, cells: readonly string[], verdict = ''): string =>
    `${name.padEnd(width)}${cells.map((cell) => cell.padStart(8)).join('')}  ${verdict}`.trimEnd();
  const text = (value: number): string => (Number.isFinite(value) ? String(Number(value.toFixed(2))) : '-');
  return [
    row('lowest sample by quarter', ['1', '2', '3', '4', 'peak', 'margin']),
    ...figures.map((figure) => {
      const { name, samples, margin } = figure;
      return row(name, [...floorsOf(samples), Math.max(...samples), margin].map(text), verdictOn(figure));
    }),
  ].join('\n');
}
