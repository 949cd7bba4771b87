// Facts that several kinds have, and the lines in which the UIs show them.

import type { OrionObject, ServiceSpec } from '../../model/objects.ts';
import { placementText } from '../../model/scheduling/placement.ts';
import type { Dockerfile } from '../../model/services/dockerfile-schema.ts';
import type { Health } from '../../model/services/health.ts';
import { runtimeText } from '../../model/services/runtime-versions.ts';
import { usesImageSignal } from '../../model/services/stop-signal.ts';
import { checkText } from '../explain/check-text.ts';
import type { Statement } from '../explain/job-text.ts';
import { limitsText } from '../explain/service-text.ts';
import { span, type Span, type Line } from '../model/cells.ts';
import { pairs } from '../model/wording.ts';
import { ageOf, formatBytes } from '../text.ts';
import { timeText } from '../time.ts';
import type { Fact } from './kind-view.ts';

export const factOf = ({ title, text }: Statement): Fact => ({ title, value: text });

export const placementFact = (placement: ServiceSpec['placement']): Fact => ({
  title: 'Placement',
  value: [placementText(placement), pairs(placement.labels)].join(' '),
});

export function metadataFacts({ metadata }: OrionObject, nowMs: number): readonly Fact[] {
  const when = (time: string): string => `${timeText(time)} (${ageOf(time, nowMs)} ago)`;
  return [
    { title: 'Owner', value: metadata.owner ?? '' },
    { title: 'Labels', value: pairs(metadata.labels) },
    { title: 'Annotations', value: pairs(metadata.annotations) },
    { title: 'Created', value: when(metadata.createdAt) },
    { title: 'Changed', value: when(metadata.updatedAt) },
    { title: 'Version', value: `${metadata.resourceVersion} (generation ${metadata.generation})` },
  ];
}

export const healthFacts = (health: Health | undefined): readonly Fact[] => [
  { title: 'Ready check', value: health?.ready ? checkText(health.ready) : '' },
  { title: 'Live check', value: health?.live ? checkText(health.live) : '' },
];

type Workload = Omit<ServiceSpec, 'replicas' | 'placement' | 'files' | 'publish'> &
  Partial<Pick<ServiceSpec, 'files'>>;

const dockerfileText = ({ file, target, args = {}, secrets = {} }: Dockerfile): string =>
  [
    target === undefined ? file : `${file}, stage ${target}`,
    ...Object.entries(args).map(([name, value]) => `${name}=${value}`),
    ...Object.entries(secrets).map(([id, secret]) => `${id} from secret/${secret}`),
  ].join('\n');

export function workloadFacts(spec: Workload): readonly Fact[] {
  const command = [...(spec.entry === undefined ? (spec.command ?? []) : [spec.entry]), ...spec.args];
  const ports = spec.ports.map(({ name, port }) => `${name}=${port ?? 'chosen by the agent'}`);
  const { cpu, memory, limits } = spec.resources;
  return [
    { title: 'Runtime', value: runtimeText(spec) },
    { title: 'Image', value: spec.image ?? '' },
    { title: 'Dockerfile', value: spec.dockerfile === undefined ? '' : dockerfileText(spec.dockerfile) },
    { title: 'Command', value: command.map(quoted).join(' ') },
    { title: 'Path', value: spec.path },
    { title: 'Ports', value: ports.join(', ') },
    {
      title: 'Environment',
      value: Object.entries({ ...spec.env, ...spec.secrets?.env })
        .map(([name, value]) => `${name}=${value}`)
        .join('\n'),
    },
    {
      title: 'Files',
      value: [
        ...(spec.files ?? []).map(({ setting, path }) => `${path} from setting/${setting}`),
        ...(spec.mountedFiles ?? []).map(
          ({ files, target }) =>
            `${target} from an upload (${formatBytes(files.bytes)}${files.key === undefined ? '' : ', encrypted'})`,
        ),
        ...(spec.namedFiles ?? []).map(
          ({ name, sha256, url = 'an upload' }) => `${name} from ${url} (${sha256.slice(0, 12)})`,
        ),
      ].join('\n'),
    },
    { title: 'Reserves', value: cpu + memory === 0 ? '' : `cpu ${cpu}, memory ${formatBytes(memory)}` },
    { title: 'Limits', value: limitsText(limits) },
    { title: 'Restart', value: spec.restart },
    {
      title: 'Stop',
      value: `${usesImageSignal(spec) ? "the image's signal or " : ''}${spec.stop.signal}, SIGKILL after ${spec.stop.graceSeconds}s`,
    },
  ];
}

/** Quoted for a shell. */
const quoted = (word: string): string =>
  /^[\w./:=@%+,-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;

export const field = (name: string, ...content: (string | Span)[]): Line => [
  span(` ${name.padEnd(12)} `, 'title'),
  ...content.map((one) => (typeof one === 'string' ? span(one) : one)),
];

export const heading = (text: string): readonly Line[] => [[], [span(` ${text}`, 'accent')]];
