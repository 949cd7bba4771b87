// The page of one object or peer: its state, its commands, and the tabs of its kind.

import type { FunctionComponent, VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type { Role } from '../../src/model/security/roles.ts';
import { kindView } from '../../src/views/kinds/list.ts';
import { itemOf, objectOf, type Ref, refText } from '../../src/views/model/refs.ts';
import { yamlLines } from '../../src/views/model/yaml-text.ts';
import { commandsFor } from '../actions/commands.ts';
import { store } from '../live/store.ts';
import { logsPath, pathOf } from '../paths.ts';
import { may } from '../session/session.ts';
import { Logs, Terminal } from '../shell/on-demand.ts';
import { lazy } from '../ui/lazy.tsx';
import { Empty } from '../ui/parts.tsx';
import { Badge, Code } from '../ui/text.tsx';
import { Details } from './details.tsx';
import { Events } from './events.tsx';
import { Graphs } from './graphs.tsx';
import { Heading } from './heading.tsx';
import { History } from './history.tsx';
import { type About, Plan, Replicas, Runs, Top } from './lists.tsx';
import { Rollout } from './rollout.tsx';
import { Why } from './why.tsx';

interface Tab {
  readonly id: string;
  readonly title: string;
  readonly parts: readonly FunctionComponent<About>[];
  readonly role?: Role;
}

const Manifest = lazy(async () => (await import('./manifest.tsx')).Manifest);
const Yaml = ({ subject }: About): VNode => (
  <div class="card">
    <Code lines={yamlLines(itemOf(store.world, subject))} />
  </div>
);
/** Logs and the terminal render by themselves, and not for each frame of the store. */
const LogsOf = ({ subject }: About): VNode =>
  useMemo(() => <Logs source={subject.kind === 'Service' ? subject.name : refText(subject)} />, []);

function Exec({ subject }: About): VNode {
  const running = store.world
    .assignmentsOfService(subject.name)
    .filter(({ status }) => status.state === 'running');
  const replicas = [...new Set(running.map(({ spec }) => spec.index))];
  return useMemo(() => <Terminal service={subject.name} replicas={replicas} />, [replicas.join()]);
}

const summary = (...parts: Tab['parts']): Tab => ({ id: '', title: 'Summary', parts: [...parts, Details] });
const events: Tab = { id: 'events', title: 'Events', parts: [Events] };
const logs: Tab = { id: 'logs', title: 'Logs', parts: [LogsOf] };
const top: Tab = { id: 'top', title: 'Top', parts: [Top] };
const why: Tab = { id: 'why', title: 'Why', parts: [Why] };
const yaml: Tab = { id: 'yaml', title: 'YAML', parts: [Yaml] };

/** A kind without an entry has a summary and its events. */
const tabsByKind: Readonly<Partial<Record<Ref['kind'], readonly Tab[]>>> = {
  Service: [
    summary(({ subject }) => <Rollout name={subject.name} />, Graphs, Replicas),
    logs,
    { id: 'history', title: 'History', parts: [History] },
    events,
    why,
    top,
    { id: 'exec', title: 'Exec', parts: [Exec], role: 'developer' },
    { id: 'manifest', title: 'Manifest', parts: [Manifest] },
  ],
  Assignment: [summary(Graphs), events, why],
  Node: [summary(Graphs, Replicas), events, top, { id: 'plan', title: 'If it fails', parts: [Plan] }],
  Job: [summary(Runs), logs, events, why],
  Run: [summary(), logs, why],
  Event: [summary()],
};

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
  const replica = object?.kind === 'Assignment' ? object : undefined;
  const state = object && kindView(object.kind).state?.(object);
  const alias = object && kindView(object.kind).alias?.(object);
  const tabs = [...(tabsByKind[subject.kind] ?? [summary(), events]), yaml].filter(({ role }) =>
    may(role ?? 'readonly'),
  );
  const parts = tabs.find(({ id }) => id === tab)?.parts;
  return (
    <>
      <Heading title={alias?.value ?? subject.name} commands={commandsFor(subject)}>
        {state && <Badge {...state} />}
      </Heading>
      <nav class="tabs" aria-label="Tabs">
        {tabs.map(({ id, title }) => (
          <a href={pathOf(subject, id)} aria-current={id === tab && 'page'}>
            {title}
          </a>
        ))}
        {replica && <a href={logsPath(replica.spec.service, replica.spec.index)}>Logs</a>}
        {replica && <a href={`/services/${replica.spec.service}`}>Service</a>}
        {object?.kind === 'Run' && <a href={`/jobs/${object.spec.job}`}>Job</a>}
      </nav>
      {parts?.map((Part) => <Part subject={subject} />) ?? (
        <Empty text="This tab does not exist, or your role may not open it." />
      )}
    </>
  );
}
