// The page of one object or peer: its state, its commands, and the tabs of its kind.

import type { FunctionComponent, VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { appNameOf } from '../../src/model/apps.ts';
import type { OrionObject } from '../../src/model/objects.ts';
import type { Ability } from '../../src/protocol/api/restrictions.ts';
import { kindView } from '../../src/views/kinds/list.ts';
import { type Ref, refOf, refText } from '../../src/views/model/refs.ts';
import { itemOf, objectOf } from '../../src/views/model/world.ts';
import { yamlLines } from '../../src/views/model/yaml-text.ts';
import { mayDo } from '../actions/abilities.ts';
import { commandsFor } from '../actions/commands.ts';
import { store } from '../live/store.ts';
import { ServiceLinks } from '../overview/links.tsx';
import { appPath, logsPath, pathOf } from '../paths.ts';
import { Logs, Terminal } from '../shell/on-demand.ts';
import { lazy } from '../ui/lazy.tsx';
import { Empty } from '../ui/parts.tsx';
import { type TabLink, Tabs } from '../ui/tabs.tsx';
import { Badge, Code, Link } from '../ui/text.tsx';
import { Details } from './details.tsx';
import { Events } from './events.tsx';
import { Graphs } from './graphs.tsx';
import { Heading } from './heading.tsx';
import { History } from './history.tsx';
import { type About, Plan, Replicas, Runs, Top } from './lists.tsx';
import { Rollout } from './rollout.tsx';
import { OwnCause } from './shared-causes.tsx';
import { Diagnosis, Why } from './why.tsx';

interface Pane {
  /** The last segment of its URL. */
  readonly id: string;
  readonly title: string;
  readonly parts: readonly FunctionComponent<About>[];
  readonly ability?: Ability;
}

interface Tab {
  readonly title: string;
  readonly panes: readonly [Pane, ...Pane[]];
}

const Manifest = lazy(async () => (await import('./manifest.tsx')).Manifest);
const VolumeData = lazy(async () => (await import('../data/data.tsx')).VolumeData);
const Pipeline = lazy(async () => (await import('../pipeline/pipeline.tsx')).Pipeline);
const Yaml = ({ subject }: About): VNode => (
  <div class="card">
    <Code lines={yamlLines(itemOf(store.world, subject))} />
  </div>
);
/** Logs and the terminal render by themselves, and not for each frame of the store. */
const LogsOf = ({ subject }: About): VNode =>
  useMemo(() => <Logs source={subject.kind === 'Service' ? subject.name : refText(subject)} />, []);

function PipelineOf({ subject }: About): VNode | null {
  const object = objectOf(store.world, subject);
  if (object?.kind !== 'Job' && object?.kind !== 'Run') return null;
  const job = object.kind === 'Run' ? object.spec.job : subject.name;
  const isChained = [...store.world.objects.Job].some(
    ([name, { spec }]) => spec.after && [name, ...spec.after].includes(job),
  );
  return isChained ? <Pipeline of={object} /> : null;
}

function Exec({ subject }: About): VNode {
  const running = store.world
    .assignmentsOfService(subject.name)
    .filter(({ status }) => status.state === 'running');
  const replicas = [...new Set(running.map(({ spec }) => spec.index))];
  return useMemo(() => <Terminal service={subject.name} replicas={replicas} />, [replicas.join()]);
}

const events: Pane = { id: 'events', title: 'Events', parts: [Events] };
const exec: Pane = { id: 'exec', title: 'Terminal', parts: [Exec], ability: 'change' };
const logs: Pane = { id: 'logs', title: 'Logs', parts: [LogsOf], ability: 'logs' };
const manifest: Pane = { id: 'manifest', title: 'orion.yaml', parts: [Manifest] };
const plan: Pane = { id: 'plan', title: 'If it fails', parts: [Plan] };
const revisions: Pane = { id: 'history', title: 'Revisions', parts: [History] };
const stored: Pane = { id: 'yaml', title: 'Stored object', parts: [Yaml] };
const usage: Pane = { id: 'top', title: 'Usage', parts: [Top] };
const why: Pane = { id: 'why', title: 'Why', parts: [Why] };

const group = (title: string, ...panes: Tab['panes']): Tab => ({ title, panes });
const single = (pane: Pane): Tab => group(pane.title, pane);
const summary = (...parts: Pane['parts']): Tab =>
  single({ id: '', title: 'Summary', parts: [...parts, Details] });

const usualTabs = [summary(), single(events), group('Manifest', stored)];
const tabsByKind: Readonly<Partial<Record<Ref['kind'], readonly Tab[]>>> = {
  Service: [
    summary(Diagnosis, ({ subject }) => <Rollout name={subject.name} />, Graphs, Replicas),
    single(logs),
    group('History', revisions, events),
    group('Diagnose', why, usage, exec),
    group('Manifest', manifest, stored),
  ],
  Assignment: [summary(Diagnosis, Graphs), single(events), group('Diagnose', why), group('Manifest', stored)],
  Node: [
    summary(OwnCause, Graphs, Replicas),
    single(events),
    single(usage),
    single(plan),
    group('Manifest', stored),
  ],
  Job: [
    summary(Diagnosis, PipelineOf, Runs),
    single(logs),
    single(events),
    group('Diagnose', why),
    group('Manifest', manifest, stored),
  ],
  Run: [summary(Diagnosis, PipelineOf), single(logs), group('Diagnose', why), group('Manifest', stored)],
  Volume: [
    summary(),
    single({ id: 'data', title: 'Files and history', parts: [VolumeData] }),
    single(events),
    group('Manifest', stored),
  ],
  Event: [summary(), group('Manifest', stored)],
};

/** The logs of a replica are on the page of its service. */
const logsElsewhere = (object: OrionObject | undefined): readonly TabLink[] =>
  object?.kind === 'Assignment' && mayDo(refOf(object), 'logs')
    ? [{ title: 'Logs', href: logsPath(object.spec.service, object.spec.index) }]
    : [];

export function ObjectPage({ subject, tab }: About & { readonly tab: string }): VNode {
  if (itemOf(store.world, subject) === undefined) {
    const isKnown = subject.kind !== 'Peer' || store.world.cluster !== undefined;
    return (
      <>
        <Heading title={subject.name} />
        <Empty
          text={
            isKnown ? `There is no ${refText(subject)}. It may have been deleted.` : 'Waiting for the leader…'
          }
        />
      </>
    );
  }
  const object = objectOf(store.world, subject);
  const owner = object && kindView(object.kind).owner?.(object, store.world);
  const state = object && kindView(object.kind).state?.(object, store.world);
  const alias = object && kindView(object.kind).alias?.(object);
  const mayOpen = ({ ability }: Pane): boolean => ability === undefined || mayDo(subject, ability);
  const tabs = (tabsByKind[subject.kind] ?? usualTabs).filter((one) => mayOpen(one.panes[0]));
  const current = tabs.find(({ panes }) => panes.some(({ id }) => id === tab));
  const panes = current?.panes.filter(mayOpen) ?? [];
  const parts = panes.find(({ id }) => id === tab)?.parts;
  const links = tabs.map((one): TabLink => ({
    title: one.title,
    href: pathOf(subject, one.panes[0].id),
    isCurrent: one === current,
  }));
  return (
    <>
      <Heading title={alias?.value ?? subject.name} commands={commandsFor(subject)}>
        {state && <Badge {...state} />}
        {subject.kind === 'Service' && <ServiceLinks name={subject.name} />}
        {object?.kind === 'Assignment' && <ServiceLinks name={object.spec.service} />}
        {(object?.kind === 'Service' || object?.kind === 'Job') && (
          <a class="chip small" href={appPath(appNameOf(object))}>
            app/{appNameOf(object)}
          </a>
        )}
        {owner && (
          <span class="dim">
            of <Link to={owner} text={refText(owner)} />
          </span>
        )}
      </Heading>
      <Tabs links={links.toSpliced(1, 0, ...logsElsewhere(object))} />
      <Tabs
        look="segments"
        links={panes.map(({ id, title }) => ({ title, href: pathOf(subject, id), isCurrent: id === tab }))}
      />
      {parts?.map((Part) => <Part subject={subject} />) ?? (
        <Empty text="This tab does not exist, or your role may not open it." />
      )}
    </>
  );
}
