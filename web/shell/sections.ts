// The sections of the dashboard: one table for the router, the sidebar, the shortcuts and the palette.

import { type FunctionComponent, h } from 'preact';
import type { Role } from '../../src/model/security/roles.ts';
import type { Area } from '../../src/views/kinds/kind-view.ts';
import { kindNames, kindView } from '../../src/views/kinds/list.ts';
import type { KindName } from '../../src/views/model/refs.ts';
import type { Command } from '../actions/commands.ts';
import {
  addJob,
  addRoute,
  addToken,
  editCertificate,
  editSecret,
  editSetting,
  inviteUser,
} from '../actions/forms.tsx';
import { store } from '../live/store.ts';
import { setupCommands } from '../overview/setup/commands.tsx';
import { sectionOf } from '../paths.ts';
import { may, mayGrant, ticket } from '../session/session.ts';
import { lazy } from '../ui/lazy.tsx';
import type { About } from '../views/lists.tsx';
import { Overview } from '../views/overview.tsx';
import { withActions } from './with-actions.ts';

export interface Section {
  /** The first segment of its URLs. */
  readonly id: string;
  readonly title: string;
  readonly View: FunctionComponent<Partial<About>>;
  /** The entry of the sidebar that has it as a tab. Absent: only links and the palette lead to it. */
  readonly area?: Area;
  /** The digits that open it, as in the terminal UI. */
  readonly keys?: readonly string[];
  /** The role that may open it. Default: any. */
  readonly role?: Role;
  readonly command?: Command;
  /** Whether it has a tab now. Default: always. */
  readonly hasTab?: () => boolean;
}

const list = (
  name: 'Nodes' | 'Replicas' | 'Runs' | 'Services' | 'Settings' | 'Top' | 'Volumes',
): Section['View'] => lazy<Partial<About>>(async () => (await import('../views/lists.tsx'))[name]);

const KindList = lazy(async () => (await import('../views/lists.tsx')).KindList);
const AllApps = lazy(async () => (await import('../views/all-apps.tsx')).AllApps);
const Cluster = lazy(async () => (await import('../views/cluster.tsx')).Cluster);
const Events = lazy(async () => (await import('../views/events.tsx')).Events);
const ClusterMap = lazy(async () => (await import('../map/map.tsx')).ClusterMap);
const Clusters = lazy(async () => (await import('../federation/clusters.tsx')).Clusters, {
  isPreloaded: false,
});
const Audit = lazy(async () => (await import('../views/audit.tsx')).Audit);
const Models = lazy(async () => (await import('../views/models.tsx')).Models);
const Queues = lazy(async () => (await import('../views/queues.tsx')).Queues);
const Devices = lazy(async () => (await import('../session/devices.tsx')).Devices);
const Deploy = lazy(async () => (await import('../deploy/deploy.tsx')).Deploy);
const Apply = lazy(async () => (await import('../views/manifest.tsx')).Apply);

/** Only a secure cluster stores secrets. */
const isSecure = (): boolean => ticket() !== undefined;

/** What the dashboard adds to the descriptor of a kind: graphics and forms. */
const additions: Readonly<Partial<Record<KindName, Partial<Section>>>> = {
  Event: { View: Events, keys: ['5', '6'] },
  Service: { View: list('Services') },
  Assignment: { title: 'Replicas', View: list('Replicas') },
  Run: { View: list('Runs') },
  Node: {
    View: list('Nodes'),
    command: {
      label: 'Rebalance',
      role: 'admin',
      key: 'B',
      run: () => withActions((actions) => actions.offerRebalance()),
    },
  },
  Peer: { title: 'Cluster', View: Cluster },
  Cluster: { title: 'All clusters', View: Clusters, hasTab: () => store.clusterName !== undefined },
  Hub: { hasTab: () => store.world.objects.Hub.size > 0 },
  ModelUsage: { title: 'Models', View: Models },
  Backup: { title: 'Cluster backups' },
  Address: { command: setupCommands.address },
  BackupTarget: { command: setupCommands.target },
  Volume: { View: list('Volumes'), command: setupCommands.volumes },
  Channel: { command: setupCommands.channel },
  Route: { command: { label: 'New route', run: () => addRoute() } },
  Job: { command: { label: 'New job', run: () => addJob() } },
  Certificate: { command: { label: 'New certificate', run: () => editCertificate(), isPossible: isSecure } },
  Setting: { View: list('Settings'), command: { label: 'New setting', run: () => editSetting() } },
  Secret: { command: { label: 'New secret', run: () => editSecret(), isPossible: isSecure } },
  Token: { command: { label: 'New token', run: addToken, isPossible: mayGrant } },
};

function kindSection(kind: KindName): Section {
  const { page, area, role } = kindView(kind);
  return {
    id: sectionOf(kind),
    title: page.title,
    View: () => h(KindList, { kind }),
    area,
    ...(page.digit && { keys: [page.digit] }),
    ...(role && { role }),
    ...additions[kind],
  };
}

export const sections: readonly Section[] = [
  { id: '', title: 'Overview', View: Overview, area: 'Overview', keys: ['0'] },
  { id: 'apps', title: 'Apps', View: AllApps, area: 'Apps' },
  { id: 'map', title: 'Map', View: ClusterMap, area: 'Machines' },
  ...kindNames.map(kindSection),
  {
    id: 'devices',
    title: 'Devices',
    View: Devices,
    area: 'Settings',
    command: { label: 'Invite a person', role: 'admin', run: inviteUser, isPossible: mayGrant },
  },
  { id: 'queues', title: 'Queues', View: Queues, area: 'Jobs' },
  { id: 'top', title: 'Usage', View: list('Top'), area: 'Apps' },
  { id: 'audit', title: 'Audit', View: Audit, area: 'Activity', role: 'developer' },
  { id: 'deploy', title: 'Deploy', View: Deploy, role: 'developer' },
  { id: 'apply', title: 'Apply a manifest', View: Apply, role: 'developer' },
];

export const mayOpen = ({ role = 'readonly' }: Section): boolean => may(role);

export const sectionsIn = (area: Area): readonly Section[] =>
  sections.filter((one) => one.area === area && mayOpen(one) && one.hasTab?.() !== false);

export const commandsOf = ({ command, role = 'developer' }: Section): readonly Command[] =>
  command !== undefined && may(command.role ?? role) && command.isPossible?.() !== false ? [command] : [];
