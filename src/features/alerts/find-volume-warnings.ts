// Finds volumes whose status has a warning that no more specific alert covers.

import type { BuiltInName } from '../../model/alerts/names.ts';
import type { Volume } from '../../model/objects.ts';
import { isOfPreview } from '../../model/preview-mark.ts';
import { noHolderWarning, withLiveStatus } from '../volumes/control/live-status.ts';
import { type Facts, type Finding, isNodeReady } from './finding.ts';
import { builtInDelayMs } from './limits.ts';

const ofVolume: readonly BuiltInName[] = [
  'volume-copy-old',
  'volume-no-holder',
  'volume-no-mirror',
  'volume-filling',
  'volume-damaged',
  'backup-old',
];
const ofNode: readonly BuiltInName[] = ['node-down', 'disk-unavailable'];
const ofTarget: readonly BuiltInName[] = [
  'backup-target-missing',
  'backup-target-unusable',
  'backup-check-failed',
];

const about = (alerts: readonly BuiltInName[], subject = ''): readonly string[] =>
  alerts.map((alert) => `${alert}/${subject}`);

export const findVolumeWarnings = (facts: Facts): readonly Finding[] =>
  [...facts.view.table('volume').values()]
    .filter((one) => !isOfPreview(one))
    .flatMap((one) => findingsOf(facts, one));

function findingsOf(facts: Facts, volume: Volume): readonly Finding[] {
  const { name: subject } = volume.metadata;
  const {
    node = '',
    holders = [],
    groupedWith = [],
    usedBy,
    outage,
    warnings = [],
  } = withLiveStatus(volume, facts).status;
  const nodes = [node, ...holders];
  // That warning has `volume-no-holder`.
  const shown = warnings.filter((one) => one !== noHolderWarning).map((one) => one.split('\n', 1)[0]);
  if (shown.length === 0) {
    const isKnown = nodes.every((one) => facts.states.current.has(one) || !isNodeReady(facts.view, one));
    return isKnown
      ? []
      : ['volume-unavailable', 'volume-at-risk'].map((alert) => ({ kind: 'unknown', alert, subject }));
  }
  const problem = { kind: 'problem', subject, summary: `Volume ${subject}: ${shown.join('; ')}` } as const;
  if (outage !== undefined) {
    const causes = [
      `volume-held-back/${subject}`,
      ...about(ofNode, node),
      ...usedBy.map((name) => `service/${name}`),
    ];
    return [
      { ...problem, alert: 'volume-unavailable', causes, severity: 'critical', forMs: builtInDelayMs.status },
    ];
  }
  const causes = [
    ...about(ofVolume, subject),
    ...groupedWith.flatMap((one) => about(['volume-no-mirror'], one)),
    ...nodes.flatMap((one) => about(ofNode, one)),
    ...about(ofTarget, volume.spec.backup?.to),
  ];
  return [
    { ...problem, alert: 'volume-at-risk', causes, severity: 'warning', forMs: builtInDelayMs.planned },
  ];
}
