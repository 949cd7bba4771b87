// The sections of the dashboard: one table for the router, the sidebar, the shortcuts and the palette.

import type { FunctionComponent } from 'preact';
import type { Role } from '../../src/model/security/roles.ts';
import { rebalance } from '../../src/views/model/node-questions.ts';
import type { Command } from '../actions/commands.ts';
import { addToken, editCertificate, editSecret, editSetting } from '../actions/forms.tsx';
import { settle } from '../actions/settle.tsx';
import { store } from '../live/store.ts';
import { may } from '../session/session.ts';
import type { IconName } from '../ui/icon.tsx';
import { lazy } from '../ui/lazy.tsx';
import { Audit } from '../views/audit.tsx';
import { Cluster } from '../views/cluster.tsx';
import { Certificates, Secrets, Tokens } from '../views/credentials.tsx';
import { Events } from '../views/events.tsx';
import {
  type About,
  Jobs,
  Nodes,
  Plugins,
  Replicas,
  Routes,
  Runs,
  Services,
  Settings,
  Top,
} from '../views/lists.tsx';
import { Overview } from '../views/overview.tsx';
import { Queues } from '../views/queues.tsx';

export interface Section {
  /** The first segment of its URLs. */
  readonly id: string;
  readonly title: string;
  readonly View: FunctionComponent<Partial<About>>;
  /** Absent: the sidebar does not list it. */
  readonly icon?: IconName;
  /** The heading above it in the sidebar. */
  readonly group?: string;
  /** The digits that open it, as in the terminal UI. */
  readonly keys?: readonly string[];
  /** The role that may open it. Default: any. */
  readonly role?: Role;
  readonly command?: Command;
}

const Apply = lazy(async () => (await import('../views/manifest.tsx')).Apply);

export const sections: readonly Section[] = [
  { id: '', title: 'Overview', View: Overview, icon: 'overview', keys: ['0'] },
  { id: 'events', title: 'Events', View: Events, icon: 'pulse', keys: ['5', '6'] },
  { id: 'services', title: 'Services', View: Services, icon: 'box', keys: ['1'], group: 'Workloads' },
  { id: 'replicas', title: 'Replicas', View: Replicas, icon: 'copies', keys: ['2'] },
  { id: 'jobs', title: 'Jobs', View: Jobs, icon: 'clock' },
  { id: 'runs', title: 'Runs', View: Runs, icon: 'play' },
  { id: 'queues', title: 'Queues', View: Queues, icon: 'inbox' },
  { id: 'top', title: 'Top', View: Top, icon: 'bars' },
  {
    id: 'nodes',
    title: 'Nodes',
    View: Nodes,
    icon: 'server',
    keys: ['3'],
    group: 'Infrastructure',
    command: { label: 'Rebalance', key: 'B', run: () => settle(rebalance(store.world)) },
  },
  { id: 'cluster', title: 'Cluster', View: Cluster, icon: 'peers', keys: ['4'] },
  { id: 'routes', title: 'Routes', View: Routes, icon: 'route' },
  {
    id: 'certificates',
    title: 'Certificates',
    View: Certificates,
    icon: 'shield',
    command: { label: 'New certificate', run: () => editCertificate() },
  },
  {
    id: 'settings',
    title: 'Settings',
    View: Settings,
    icon: 'sliders',
    keys: ['7'],
    group: 'Administration',
    command: { label: 'New setting', run: () => editSetting() },
  },
  {
    id: 'secrets',
    title: 'Secrets',
    View: Secrets,
    icon: 'lock',
    role: 'developer',
    command: { label: 'New secret', run: () => editSecret() },
  },
  {
    id: 'tokens',
    title: 'Tokens',
    View: Tokens,
    icon: 'key',
    role: 'admin',
    command: { label: 'New token', run: addToken },
  },
  { id: 'plugins', title: 'Plugins', View: Plugins, icon: 'plug' },
  { id: 'audit', title: 'Audit', View: Audit, icon: 'file', role: 'developer' },
  { id: 'apply', title: 'Apply a manifest', View: Apply, role: 'developer' },
];

export const mayOpen = ({ role = 'readonly' }: Section): boolean => may(role);

export const commandsOf = ({ command, role = 'developer' }: Section): readonly Command[] =>
  command !== undefined && may(role) ? [command] : [];
