// The page of an app: its state, links and commands, and the tabs with its services, logs, data and history.

import './apps.css';
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { situationsAfter } from '../../src/views/apps/groups.ts';
import { subjectNamed } from '../../src/views/apps/subject.ts';
import { causesOf } from '../../src/views/model/causes.ts';
import { mayReadLogsOfApp } from '../actions/abilities.ts';
import { hasPastedCompose } from '../deploy/pasted.ts';
import { store } from '../live/store.ts';
import { useApps } from '../overview/apps.tsx';
import { Urls } from '../overview/links.tsx';
import { appPath } from '../paths.ts';
import { Logs } from '../shell/on-demand.ts';
import { lazy } from '../ui/lazy.tsx';
import { Empty } from '../ui/parts.tsx';
import { Tabs } from '../ui/tabs.tsx';
import { Badge } from '../ui/text.tsx';
import { Heading } from '../views/heading.tsx';
import { appCommands } from './commands.tsx';
import { History } from './history.tsx';
import { Summary } from './summary.tsx';
import { UpdateStatus } from './update-status.tsx';

const EditCompose = lazy(async () => (await import('../deploy/edit-compose.tsx')).EditCompose);
const AppData = lazy(async () => (await import('../data/data.tsx')).AppData);

export function AppPage({ name, tab }: Readonly<Record<'name' | 'tab', string>>): VNode {
  const { world } = store;
  const shown = useApps().find((one) => one.name === name);
  const subject = subjectNamed(name, { world, view: shown?.view, nowMs: store.wallMs });
  const logs = useMemo(() => <Logs source={`app/${name}`} />, []); // It renders by itself, not for each frame.
  if (subject === undefined)
    return (
      <>
        <Heading title={name} />
        <p class="empty dim">
          There is no such app. The data of a deleted app stays in its <a href="/volumes">volumes</a>.
        </p>
      </>
    );
  const tabs = [
    { id: '', title: 'Summary', content: <Summary subject={subject} /> },
    ...(mayReadLogsOfApp(name) ? [{ id: 'logs', title: 'Logs', content: logs }] : []),
    { id: 'data', title: 'Data', content: <AppData subject={subject} /> },
    { id: 'history', title: 'History', content: <History subject={subject} /> },
    ...(hasPastedCompose(world, name)
      ? [{ id: 'compose', title: 'Compose file', content: <EditCompose app={name} /> }]
      : []),
  ];
  return (
    <>
      <Heading title={name} commands={appCommands(subject)}>
        {shown && <Badge {...situationsAfter(causesOf(world, store.wallMs), world)(shown)} />}
        {shown && <Urls urls={shown.urls} />}
      </Heading>
      <Tabs
        links={tabs.map(({ id, title }) => ({ title, href: appPath(name, id), isCurrent: id === tab }))}
      />
      <UpdateStatus subject={subject} isBrief={tab !== ''} />
      {tabs.find(({ id }) => id === tab)?.content ?? (
        <Empty text="This tab does not exist, or your role may not open it." />
      )}
    </>
  );
}
