// The actions of all kinds. They are not in the view descriptors, so that the CLI and the dashboard's first view do not load them.

import { alertActions, silenceActions } from '../../features/alerts/view-actions.ts';
import { repositoryActions } from '../../features/git/view-actions.ts';
import { backupTargetActions } from '../../features/volume-backups/view-actions.ts';
import { volumeActions } from '../../features/volumes/view-actions.ts';
import { deleteAction, testAction } from '../model/questions.ts';
import type { KindName, Listed } from '../model/refs.ts';
import { jobActions, runActions } from './job-actions.ts';
import type { KindAction } from './kind-view.ts';
import type { ItemOf } from './list.ts';
import { nodeActions } from './node-actions.ts';
import { peerActions } from './peer-actions.ts';
import { replicaActions } from './replica-actions.ts';
import { serviceActions } from './service-actions.ts';
import { tokenActions } from './token-actions.ts';
import { deleteUnused } from './value-actions.ts';

/** In the order of the dashboard's buttons. */
const actions: { readonly [Kind in KindName]: readonly KindAction<ItemOf[Kind]>[] } = {
  Event: [],
  Alert: alertActions,
  Silence: silenceActions,
  Channel: [
    testAction('channel', 'send a test message', (client, name) =>
      client.testChannel(name).then(() => 'sent'),
    ),
    { ...deleteAction('Channel', () => 'nothing is sent to it any more'), role: 'admin' },
  ],
  Service: serviceActions,
  Assignment: replicaActions,
  Job: jobActions,
  Run: runActions,
  Repository: repositoryActions,
  Node: nodeActions,
  Peer: peerActions,
  Route: [deleteAction('Route', () => 'requests for it are no longer served')],
  Certificate: [
    deleteAction(
      'Certificate',
      (name, world) =>
        `proxies stop using it for ${world.objects.Certificate.get(name)?.spec.hosts.join(', ')}`,
    ),
  ],
  Address: [{ ...deleteAction('Address', () => 'clients of the address lose the cluster'), role: 'admin' }],
  ModelUsage: [],
  Volume: volumeActions,
  BackupTarget: backupTargetActions,
  Backup: [],
  Image: [deleteAction('Image', () => 'new revisions and runs ask a registry for this name')],
  Setting: [deleteUnused('Setting')],
  Secret: [deleteUnused('Secret')],
  Token: tokenActions,
  Plugin: [],
  Release: [{ ...deleteAction('Release', () => 'machines can no longer download it'), role: 'admin' }],
  Upgrade: [],
  Cluster: [{ ...deleteAction('Cluster', () => 'this hub loses access to it', 'Remove'), role: 'admin' }],
  Hub: [{ ...deleteAction('Hub', () => 'it loses access to this cluster', 'Leave'), role: 'admin' }],
};

/** The caller must pass the actions only items of `kind`. */
export const kindActions = (kind: KindName): readonly KindAction<Listed>[] =>
  actions[kind] as readonly KindAction<Listed>[];
