// The column OBSTACLE of `orion get apps`. A terminal gets each fix once, below the table, and a node that is down first.

import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { App } from '../../../views/apps/apps.ts';
import { obstacleText } from '../../../views/apps/survival-line.ts';
import { allowsManualFailover, protectHint } from '../../../views/apps/survival.ts';
import type { World } from '../../../views/model/world.ts';
import type { Column } from '../../output/table.ts';

const obstaclesOf = ({ view }: App): readonly Obstacle[] => view?.status.obstacles ?? [];

/** An obstacle that explains the verdict. */
const decisiveOf = (app: App): Obstacle | undefined =>
  obstaclesOf(app).find((one) => !allowsManualFailover(one)) ?? obstaclesOf(app)[0];

/** The leader's hint for a directory is `--protect`, which cannot help while its node is down. */
function outageOf(app: App, { nodes }: World): Obstacle | undefined {
  const reported = obstaclesOf(app).find(({ kind }) => kind === 'node-down');
  const { node: down, obstacles = [] } =
    app.view?.status.losses.find(({ node }) => nodes.get(node)?.status.state === 'down') ?? {};
  const bound = obstacles.find(({ kind }) => kind === 'directory' || kind === 'image-volume');
  if (reported !== undefined || bound === undefined) return reported;
  return {
    kind: 'node-down',
    message: `${down} is down, and ${bound.message}`,
    hint: `bring ${down} back, or see \`orion why app/${app.name}\` to start without that data`,
  };
}

function pipedText(app: App): string {
  const { length } = obstaclesOf(app);
  return (decisiveOf(app)?.message ?? '') + (length > 1 ? ` (and ${length - 1} more)` : '');
}

/** Equal for the obstacles that have the same fix, even if its command names each app. */
function fixOf({ kind, message, hint, isPassing }: Obstacle): string {
  if (isPassing === true) return 'passing';
  return hint === protectHint ? hint : `${kind} ${hint?.replaceAll(/`orion [^`]*`/g, '') ?? message}`;
}

export function obstacleColumn(world: World): Column<App> {
  const ofShown = (app: App, text: (obstacle: Obstacle) => string): string => {
    const shown = outageOf(app, world) ?? decisiveOf(app);
    return shown === undefined ? '' : text(shown);
  };
  return {
    title: 'OBSTACLE',
    cell: (app, { cells }) => (cells === undefined ? pipedText(app) : ofShown(app, obstacleText)),
    tone: (app) => (outageOf(app, world) === undefined ? undefined : 'bad'),
    isMessage: true,
    groupOf: (app) => ofShown(app, fixOf),
  };
}
