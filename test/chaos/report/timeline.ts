// A history as one HTML page without dependencies: lanes for faults, peers, operations and replicas on a common time axis.

import { groupBy, type History, isOk, only, type Operation, operationsOf, type Span } from '../history.ts';

const secondPixels = 24;
/** Operations that end within one such period share a bar. */
const bucketMs = 500;

const tones = { good: '#a5dbb0', leader: '#7db4f5', doubt: '#f7d070', bad: '#f29a94', quiet: '#dde1e6' };
const legend: Record<keyof typeof tones, string> = {
  good: 'succeeded, follower, running',
  leader: 'leader',
  doubt: 'partly failed, no leader, recovering',
  bad: 'fault, all failed, alarm',
  quiet: 'no response',
};

interface Bar extends Span {
  readonly tone: keyof typeof tones;
  readonly label?: string;
  readonly details?: string;
}

type Lane = readonly [name: string, bars: readonly Bar[]];

const style = `
body { font: 14px/1.4 system-ui, sans-serif; margin: 24px; color: #1b1f24; background: #fff }
pre { background: #f4f5f7; padding: 12px; white-space: pre-wrap; overflow-wrap: anywhere }
main { overflow-x: auto; border: 1px solid #ccd; font-size: 12px; --second: ${secondPixels}px }
.lane { display: flex; width: max-content; min-width: 100%; height: 22px; line-height: 22px; border-bottom: 1px solid #eee }
.lane > b { position: sticky; left: 0; z-index: 1; width: 190px; padding-left: 8px; background: #f4f5f7 }
.lane > div { position: relative; width: calc(var(--total) * var(--second)) }
.lane i { position: absolute; top: 2px; height: 18px; line-height: 18px; min-width: 3px; font-style: normal; text-indent: 3px;
  left: calc(var(--at) * var(--second)); width: calc(var(--for) * var(--second) - 1px); overflow: hidden; white-space: nowrap }
span { padding: 2px 6px; white-space: nowrap }
${Object.entries(tones)
  .map(([tone, colour]) => `.${tone} { background: ${colour} }`)
  .join('\n')}`;

const escape = (text: string): string => text.replaceAll(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);

/** `epochMs`: the wall clock when the clock of the history showed 0. Tooltips use it, because logs do. */
export function timelineOf(
  history: History,
  page: { readonly title: string; readonly summary: string; readonly epochMs: number },
): string {
  const moments = history
    .flatMap((entry) =>
      'atMs' in entry ? [entry.atMs] : 'endMs' in entry ? [entry.beginMs, entry.endMs] : [],
    )
    .sort((a, b) => a - b);
  const whole = { beginMs: moments[0] ?? 0, endMs: moments.at(-1) ?? 0 };
  const inSeconds = (ms: number): string => (ms / 1_000).toFixed(2);
  const barOf = ({ beginMs, endMs, tone, label = '', details = '' }: Bar): string => {
    const time = `${new Date(page.epochMs + beginMs).toISOString()} (${Math.round(beginMs)} ms), for ${inSeconds(endMs - beginMs)} s`;
    const place = `--at:${inSeconds(beginMs - whole.beginMs)};--for:${inSeconds(endMs - beginMs)}`;
    return `<i class="${tone}" style="${place}" title="${escape([time, label, details].filter(Boolean).join('\n'))}">${escape(label)}</i>`;
  };
  const lanes = [
    axis(whole),
    ...faultLanes(history),
    ...peerLanes(history, whole),
    ...operationLanes(history),
    ...replicaLanes(history, whole),
  ]
    .filter(([, bars]) => bars.length > 0)
    .map(
      ([name, bars]) =>
        `<div class="lane"><b>${escape(name)}</b><div>${bars.map(barOf).join('')}</div></div>`,
    );
  return `<!doctype html>
<html lang="en"><meta charset="utf-8"><title>${escape(page.title)}</title><style>${style}</style>
<h1>${escape(page.title)}</h1>
<pre>${escape(page.summary)}</pre>
<p><label>Zoom <input type="range" min="1" max="120" value="${secondPixels}"
  oninput="document.querySelector('main').style.setProperty('--second', this.value + 'px')"></label>
${Object.entries(legend)
  .map(([tone, text]) => `<span class="${tone}">${text}</span>`)
  .join(' ')} Point at a bar for details.</p>
<main tabindex="0" style="--total:${inSeconds(whole.endMs - whole.beginMs)}">${lanes.join('\n')}</main>
<p><a href="history.jsonl">History</a> · <a href="logs/">Logs</a></p></html>
`;
}

function axis({ beginMs, endMs }: Span): Lane {
  const bars: Bar[] = [];
  for (let ms = beginMs; ms < endMs; ms += 10_000) {
    bars.push({
      beginMs: ms,
      endMs: Math.min(ms + 10_000, endMs),
      tone: 'quiet',
      label: `${bars.length * 10} s`,
    });
  }
  return ['time', bars];
}

function faultLanes(history: History): Lane[] {
  const faults = only(history, 'fault', 'recovery').map((entry): Bar => {
    const { beginMs, endMs } = entry;
    return entry.kind === 'fault'
      ? { beginMs, endMs, tone: 'bad', label: entry.name, details: entry.target }
      : { beginMs, endMs, tone: 'doubt', details: entry.problem ?? 'recovery' };
  });
  const incidents = only(history, 'exit', 'surprise', 'aborted').map((entry): Bar => {
    const details =
      entry.kind === 'exit' ? `${entry.program}: ${entry.status}\n${entry.lastLine}` : entry.text;
    return { beginMs: entry.atMs, endMs: entry.atMs, tone: 'bad', details };
  });
  return [
    ['faults', faults],
    ['exits and errors', incidents],
  ];
}

/** One lane for each name, in which a sample lasts until the next one. */
function sampled<Sample extends { readonly atMs: number }>(
  samples: readonly Sample[],
  whole: Span,
  nameOf: (sample: Sample) => string,
  lookOf: (sample: Sample) => Pick<Bar, 'tone' | 'label'> | false,
): Lane[] {
  return [...groupBy(samples, nameOf)]
    .sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }))
    .map(([name, own]) => [
      name,
      own.flatMap((sample, i) => {
        const look = lookOf(sample);
        return look === false
          ? []
          : [{ ...look, beginMs: sample.atMs, endMs: own[i + 1]?.atMs ?? whole.endMs }];
      }),
    ]);
}

const roleTones = { leader: 'leader', follower: 'good', leaderless: 'doubt', silent: 'quiet' } as const;

const peerLanes = (history: History, whole: Span): Lane[] => [
  ...sampled(
    only(history, 'role'),
    whole,
    ({ peer }) => peer,
    ({ role, term }) => ({ tone: roleTones[role], label: role === 'leader' ? `leader, term ${term}` : '' }),
  ),
  ...sampled(
    only(history, 'alarm'),
    whole,
    ({ peer }) => `alarms of ${peer}`,
    ({ alarms }) => alarms.length > 0 && { tone: 'bad', label: alarms.join(', ') },
  ),
];

const laneNames: Record<Operation['kind'], string> = {
  register: 'registers',
  add: 'set',
  repeat: 'repeated writes',
  push: 'queue',
  take: 'queue',
  ack: 'queue',
  apply: 'applies',
  run: 'job starts',
  request: 'requests through proxies',
};

function operationLanes(history: History): Lane[] {
  return [...groupBy(operationsOf(history), ({ kind }) => laneNames[kind])].map(([name, all]) => [
    name,
    [...groupBy(all, ({ endMs }) => endMs - (endMs % bucketMs))].map(([beginMs, operations]): Bar => {
      const tone = operations.every(isOk) ? 'good' : operations.some(isOk) ? 'doubt' : 'bad';
      const counts = [...groupBy(operations, ({ url, outcome }) => `${url} ${outcome}`)].map(
        ([text, { length }]) => `${text}: ${length}`,
      );
      return { beginMs, endMs: beginMs + bucketMs, tone, details: counts.sort().join('\n') };
    }),
  ]);
}

const replicaLanes = (history: History, whole: Span): Lane[] => [
  ...sampled(
    only(history, 'replicas'),
    whole,
    ({ node }) => `web revisions on ${node}`,
    ({ running }) => running.length > 0 && { tone: 'good', label: running.join(' ') },
  ),
  ...[...groupBy(only(history, 'singleton'), ({ process }) => process.split('/')[0])].map(
    ([node, lives]): Lane => [
      `singleton on ${node}`,
      lives.map(({ beginMs, endMs, process }) => ({ beginMs, endMs, tone: 'good', details: process })),
    ],
  ),
];
