// `orion cluster status`: shows the peers, the leader and the remaining fault tolerance.

import type { Alert } from '../../../features/alerts/schema.ts';
import { unreachable } from '../../../lib/assert.ts';
import type { Collections } from '../../../model/kinds.ts';
import type { Node } from '../../../model/objects.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { secondMachineHint, thirdMachineHint } from '../../../model/small-cluster.ts';
import { isTakenOver, returnHint } from '../../../model/taken-over.ts';
import { sheetCommand } from '../../../model/volumes/targets.ts';
import type { ClusterView, List } from '../../../protocol/api/api.ts';
import type { SecurityResponse } from '../../../protocol/api/machines.ts';
import { alertNameOf, currentIncidents, isNews, peerAlertText } from '../../../views/explain/alert-text.ts';
import { absenceOf } from '../../../views/kinds/peer.ts';
import { formatBytes, printable } from '../../../views/text.ts';
import { clusterStatus } from '../../connection/leader-view.ts';
import { askSheetProblem } from '../../install/sheet/check.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { columnsOf } from '../../output/columns.ts';
import { renderTable, type TableStyle } from '../../output/table.ts';
import { renderBackups } from './cluster-backup.ts';

export class ClusterStatusCommand extends OutputCommand {
  static override paths = [['cluster', 'status']];
  static override usage = {
    category: 'Cluster',
    description: 'Show the peers, the leader, the quorum, and firing alerts.',
    details: 'Every peer reports what the leader knows. Without a leader, it reports its own view.',
    examples: [['Check that all peers are up', '$0 cluster status']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    const client = this.client();
    const view = await clusterStatus(client);
    const security = this.showsTable ? await client.security() : undefined;
    // These reads need no leader, but a peer may be unable to serve its state.
    const read = async <C extends 'backups' | 'alerts' | 'nodes'>(
      collection: C,
    ): Promise<List<Collections[C]> | undefined> =>
      this.showsTable ? client.list(collection, { consistency: 'stale' }).catch(() => undefined) : undefined;
    const backups = await read('backups');
    const alerts = await read('alerts');
    const nodes = view.peers.length <= 2 ? await read('nodes') : undefined;
    const sheet = this.showsTable ? await askSheetProblem(client) : undefined;
    // The sheet has a line of its own.
    const shownAlerts = (alerts?.items ?? []).filter(
      ({ metadata }) => sheet === undefined || metadata.name !== 'recovery-sheet-outdated',
    );
    await this.show(view, {
      table: (value, style) =>
        renderCluster(value, style) +
        renderSize(value, nodes?.items ?? []) +
        renderLost(nodes?.items ?? [], style) +
        renderAlerts(value, shownAlerts, style) +
        renderBackups(backups?.items, style) +
        (sheet === undefined ? '' : `${sheet.message}: run \`${sheetCommand}\`\n`) +
        renderSecurity(security, style),
      names: ({ peers }) => peers.map(({ id }) => objectName('peer', id)),
    });
  }
}

/** Renders the peers, the quorum and the log position. */
function renderCluster(view: ClusterView, style: TableStyle): string {
  const leader = view.leader === null ? 'no leader is known' : `${view.leader} leads`;
  const log = `term ${view.term}, committed ${view.commitIndex}, applied ${view.appliedIndex}, as ${view.self} sees it`;
  const lines = [
    `${leader}; ${renderQuorum(view)}`,
    ...renderAbsent(view, style),
    ...renderPartial(view, style),
    log,
    renderLog(view),
    ...renderAddress(view, style),
  ];
  return `${renderTable(columnsOf('Peer', Date.now), view.peers, style)}\n${lines.join('\n')}\n`;
}

/** A takeover has removed their peers, so the table lacks them. */
const renderLost = (nodes: readonly Node[], style: TableStyle): string =>
  nodes
    .filter(isTakenOver)
    .map(({ metadata: { name } }) => `${name} was lost in a takeover: ${returnHint(name)}`)
    .map((text) => `${style.paint(text, 'warning')}\n`)
    .join('');

/** What more machines would add to one or two. Nothing is said while a machine is missing. */
function renderSize({ peers, leader }: ClusterView, nodes: readonly Node[]): string {
  const isComplete =
    leader !== null && nodes.length === peers.length && nodes.every(({ status }) => status.state === 'ready');
  if (!isComplete) return '';
  if (workersOf(nodes).length === 1) return `one machine: ${secondMachineHint}\n`;
  const voters = peers
    .filter(({ voter }) => voter)
    .map(({ id }) => id)
    .join(' or ');
  return `two machines: if ${voters} dies, run \`orion cluster takeover\` on the other; ${thirdMachineHint}\n`;
}

/** `peer/pi-3: last contact 12 s ago` */
function renderAbsent({ peers }: ClusterView, style: TableStyle): readonly string[] {
  return peers.flatMap((peer) => {
    const absence = absenceOf(peer);
    return absence === undefined
      ? []
      : [style.paint(printable(`${objectName('peer', peer.id)}: ${absence}`), 'bad')];
  });
}

/** Warns if there is a leader, but its view is missing. */
function renderPartial({ self, leader, peers, quorum }: ClusterView, style: TableStyle): readonly string[] {
  const api = peers.find(({ id }) => id === leader)?.api;
  if (quorum.have !== null || api === undefined) return [];
  const warning = `this is only what ${self} knows; ask the leader: \`orion cluster status --peers ${api}\``;
  return [style.paint(printable(warning), 'warning')];
}

/** `address 192.168.1.10 on pi-1; 2 more can take over` */
function renderAddress({ address: shared, peers }: ClusterView, style: TableStyle): readonly string[] {
  if (shared === undefined) return [];
  const { address, holder, standby } = shared;
  const hint = '`orion describe address/shared` shows why';
  if (holder === null) return [style.paint(`address ${address} is on no node: ${hint}`, 'bad')];
  if (standby.length > 0) return [`address ${address} on ${holder}; ${standby.length} more can take over`];
  if (peers.length === 1) return [`address ${address} on ${holder}`];
  return [style.paint(`address ${address} on ${holder}; no other node can take over: ${hint}`, 'warning')];
}

/** `log of pi-1: entries 5001 to 17250, 4.2Mi` */
function renderLog({ self, log: { base, lastIndex, bytes } }: ClusterView): string {
  return `log of ${self}: entries ${base + 1} to ${lastIndex}, ${formatBytes(bytes)}`;
}

/** `3/3 voters, can lose 1`; only the leader knows which voters are connected. */
function renderQuorum({ quorum }: ClusterView): string {
  if (quorum.have === null) return `${quorum.voters} voters, ${quorum.need} needed`;
  const spare = quorum.have - quorum.need;
  const outlook = spare < 0 ? `${-spare} missing: nothing can be written` : `can lose ${spare}`;
  return `${quorum.have}/${quorum.voters} voters, ${outlook}`;
}

function renderSecurity(security: SecurityResponse | undefined, style: TableStyle): string {
  if (security === undefined) return '';
  const { mode, plain } = security;
  switch (mode) {
    case 'open':
      return 'open: everyone who reaches a port may do everything; `orion cluster lock` changes that\n';
    case 'locked':
      return 'locked: every connection is encrypted\n';
    case 'converting': {
      const left = plain.map(({ role, name, reason }) => `\n  ${objectName(role, name)} ${reason}`).join('');
      const who =
        plain.length === 0 ? 'all machines have certificates' : `still without a certificate:${left}`;
      return (
        style.paint(
          `being locked, and takes plain text until \`orion cluster lock --finish\`; ${who}`,
          'warning',
        ) + '\n'
      );
    }
    default:
      return unreachable(mode);
  }
}

/** Problems that peers report replace the stored alerts of the same name, which are outdated without a leader. */
function renderAlerts({ alarms, leader }: ClusterView, alerts: readonly Alert[], style: TableStyle): string {
  const reported = new Set(alarms.map(alertNameOf));
  const note = leader === null ? ' (last known)' : '';
  const firing = alerts
    .filter(({ metadata, status }) => status.state === 'firing' && !reported.has(metadata.name))
    .flatMap((alert) =>
      currentIncidents(alert).map((incident) => ({
        isNews: isNews(incident),
        text: `${alert.metadata.name}${note}: ${incident.summary}`,
      })),
    );
  const problems = firing.filter((one) => !one.isNews).map(({ text }) => `ALERT ${text}`);
  const lines = [
    ...[...alarms.map(peerAlertText), ...problems].map((text) => style.paint(printable(text), 'bad')),
    ...firing.filter((one) => one.isNews).map(({ text }) => printable(`note: ${text}`)),
  ];
  const silenced = alerts
    .filter(({ status }) => status.state === 'silenced')
    .map(({ metadata }) => metadata.name);
  if (silenced.length > 0) lines.push(`silenced alerts: ${silenced.join(', ')}`);
  return lines.map((text) => `${text}\n`).join('');
}
