// The alerts in `orion cluster status`.

import type { Alert } from '../../../features/alerts/schema.ts';
import type { ClusterView } from '../../../protocol/api/api.ts';
import { alertNameOf, currentIncidents, peerAlertText } from '../../../views/explain/alert-text.ts';
import { printable } from '../../../views/text.ts';
import type { TableStyle } from '../../output/table.ts';

/** Problems that peers report replace the stored alerts of the same name, which are outdated without a leader. */
export function renderAlerts(
  { alarms, leader }: ClusterView,
  alerts: readonly Alert[],
  style: TableStyle,
): string {
  const reported = new Set(alarms.map(alertNameOf));
  const note = leader === null ? ' (last known)' : '';
  const firing = alerts
    .filter(({ metadata, status }) => status.state === 'firing' && !reported.has(metadata.name))
    .flatMap((alert) =>
      currentIncidents(alert).map(({ summary }) => `ALERT ${alert.metadata.name}${note}: ${summary}`),
    );
  const lines = [...alarms.map(peerAlertText), ...firing].map((text) => style.paint(printable(text), 'bad'));
  const silenced = alerts
    .filter(({ status }) => status.state === 'silenced')
    .map(({ metadata }) => metadata.name);
  if (silenced.length > 0) lines.push(`silenced alerts: ${silenced.join(', ')}`);
  return lines.map((text) => `${text}\n`).join('');
}
