// The view descriptors of all kinds. A new kind adds its descriptor here; the compiler reports a missing one.

import { addressView } from '../../features/address/view.ts';
import { alertView, silenceView } from '../../features/alerts/view.ts';
import { certificateView } from '../../features/certificates/view.ts';
import { channelView } from '../../features/channels/view.ts';
import { clusterView, hubView } from '../../features/federation/view.ts';
import { repositoryView } from '../../features/git/view.ts';
import { imageView } from '../../features/images/view.ts';
import { modelUsageView } from '../../features/llm/view.ts';
import { pluginView } from '../../features/plugins/view.ts';
import { releaseView } from '../../features/releases/view.ts';
import { backupView } from '../../features/state-backups/view.ts';
import { upgradeView } from '../../features/upgrades/view.ts';
import { backupTargetView } from '../../features/volume-backups/view.ts';
import { volumeView } from '../../features/volumes/view.ts';
import { type ObjectKind, objectKinds } from '../../model/kinds.ts';
import type { ObjectOf } from '../../model/objects.ts';
import type { PeerView } from '../../protocol/api/api.ts';
import type { KindName, Listed } from '../model/refs.ts';
import { assignmentView } from './assignment.ts';
import { eventView } from './event.ts';
import { jobView } from './job.ts';
import type { KindView } from './kind-view.ts';
import { nodeView } from './node.ts';
import { peerView } from './peer.ts';
import { routeView } from './route.ts';
import { runView } from './run.ts';
import { secretView } from './secret.ts';
import { serviceView } from './service.ts';
import { settingView } from './setting.ts';
import { tokenView } from './token.ts';

export type ItemOf = ObjectOf & { readonly Peer: PeerView };

/** Within an area, the dashboard's tabs have this order. */
const kindViews: { readonly [Kind in KindName]: KindView<ItemOf[Kind]> } = {
  Event: eventView,
  Alert: alertView,
  Silence: silenceView,
  Channel: channelView,
  Service: serviceView,
  Assignment: assignmentView,
  Job: jobView,
  Run: runView,
  Repository: repositoryView,
  Node: nodeView,
  Peer: peerView,
  Route: routeView,
  Certificate: certificateView,
  Address: addressView,
  ModelUsage: modelUsageView,
  Volume: volumeView,
  BackupTarget: backupTargetView,
  Backup: backupView,
  Image: imageView,
  Setting: settingView,
  Secret: secretView,
  Token: tokenView,
  Plugin: pluginView,
  Release: releaseView,
  Upgrade: upgradeView,
  Cluster: clusterView,
  Hub: hubView,
};

export const kindNames = Object.keys(kindViews) as readonly KindName[];

/** The caller must pass the descriptor only items of `kind`. */
export const kindView = (kind: KindName): KindView<Listed> => kindViews[kind] as KindView<Listed>;

/** The kinds that the terminal UI watches: those that every role may read. */
export const shownKinds: readonly ObjectKind[] = objectKinds.filter(
  (kind) => kindView(kind).role === undefined,
);

export const nameOf = (item: Listed): string => ('metadata' in item ? item.metadata.name : item.id);
