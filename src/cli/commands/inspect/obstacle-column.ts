// The column OBSTACLE of `orion get apps`. A terminal gets each fix once, below the table.

import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { App } from '../../../views/apps/apps.ts';
import { obstacleText } from '../../../views/apps/survival-line.ts';
import { allowsManualFailover, protectHint } from '../../../views/apps/survival.ts';
import type { Column } from '../../output/table.ts';

const obstaclesOf = ({ view }: App): readonly Obstacle[] => view?.status.obstacles ?? [];

/** An obstacle that explains the verdict. */
const decisiveOf = (app: App): Obstacle | undefined =>
  obstaclesOf(app).find((one) => !allowsManualFailover(one)) ?? obstaclesOf(app)[0];

function pipedText(app: App): string {
  const { length } = obstaclesOf(app);
  return (decisiveOf(app)?.message ?? '') + (length > 1 ? ` (and ${length - 1} more)` : '');
}

/** Equal for the obstacles that have the same fix, even if its command names each app. */
function fixOf({ kind, message, hint, isPassing }: Obstacle): string {
  if (isPassing === true) return 'passing';
  return hint === protectHint ? hint : `${kind} ${hint?.replaceAll(/`orion [^`]*`/g, '') ?? message}`;
}

function ofDecisive(app: App, text: (obstacle: Obstacle) => string): string {
  const decisive = decisiveOf(app);
  return decisive === undefined ? '' : text(decisive);
}

export const obstacleColumn: Column<App> = {
  title: 'OBSTACLE',
  cell: (app, { cells }) => (cells === undefined ? pipedText(app) : ofDecisive(app, obstacleText)),
  isMessage: true,
  groupOf: (app) => ofDecisive(app, fixOf),
};
