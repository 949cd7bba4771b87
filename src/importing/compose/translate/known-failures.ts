// Marks services that are known to fail although every key was translated. Most of them use the engine's socket, where they
// expect the containers of Compose. orion's have other names, lack Compose's labels, and are replaced only by their agent.

import { type App, imageNameOf, type Member } from './app.ts';
import { containerNameOf } from './members.ts';
import { healers, updaters } from './updaters.ts';

const replaces =
  'It replaces containers, which only orion may do: remove it, and set `x-orion: { update: auto }`.';

/** Nextcloud AIO exits unless its container has this name, so the name identifies it, whichever registry its image is from. */
export const aioMasterName = 'nextcloud-aio-mastercontainer';
const aioProblem =
  "It requires its container's and its volume's names, and starts Nextcloud outside orion: use the Compose file of its manual installation.";

/** Clients of the engine, by their image without its tag. */
const clients: readonly (readonly [image: RegExp, problem: string])[] = [
  [updaters, replaces],
  [
    healers,
    'It restarts containers that the engine reports as unhealthy, but orion runs the checks: `orion adopt` replaces it, or use health.live in a manifest.',
  ],
  [
    /(?:^|\/)(?:sablier|lazytainer|containernursery)$/,
    'It stops idle containers, which orion starts again: remove it, and use scale.min: 0 in a manifest.',
  ],
  [/(?:^|\/)nextcloud(?:-releases)?\/all-in-one$/, aioProblem],
  [
    /(?:^|\/)mailcow\/dockerapi$/,
    "It finds the containers of Mailcow by Compose's labels, which orion does not set. Mailcow needs Compose.",
  ],
];

/** The password without which an official image creates no database, and the variables that can replace it. */
const databases: readonly (readonly [image: RegExp, password: RegExp, instead: RegExp])[] = [
  [
    /^(?:postgres|postgis|pgvector|timescaledb)$/,
    /^POSTGRES_PASSWORD$/,
    /^POSTGRES_(?:PASSWORD_FILE|HOST_AUTH)/,
  ],
  [/^(?:mysql|mariadb)$/, /^(?:MYSQL|MARIADB)_ROOT_PASSWORD$/, /ROOT_PASSWORD|ALLOW_EMPTY/],
];

/** Call it after the environment has been read. `labels`: those of each member. */
export function markKnownFailures(app: App, labels: ReadonlyMap<Member, ReadonlyMap<string, string>>): void {
  const members = [...app.members.values()];
  const withSocket = new Set(members.filter(mountsSocket).map(({ title }) => title));
  const names = new Set(members.map(({ title }) => containerNameOf(app.project, title)));
  for (const member of members) {
    const image = (member.service.get('image')?.text() ?? '').replace(/@.*/, '').replace(/:[^/]*$/, '');
    // The database of an adopted project exists already.
    if (!app.adapts) checkPassword(member);
    const proxy = /^tcp:\/\/([\w.-]+)/.exec(member.env.get('DOCKER_HOST') ?? '')?.[1] ?? '';
    const isClient =
      withSocket.has(member.title) || withSocket.has(proxy) || (withSocket.size > 0 && names.has(proxy));
    if (!isClient || onlyMonitors(member)) continue;
    const isAio = containerNameOf(app.project, member.title) === aioMasterName;
    const problem =
      (isAio ? aioProblem : undefined) ??
      clients.find(([pattern]) => pattern.test(image))?.[1] ??
      lookupOf(member, names, labels.get(member));
    if (problem !== undefined) member.draft.todo(problem);
  }
}

const mountsSocket = ({ service }: Member): boolean =>
  /\/(?:docker|podman)\.sock"/.test(JSON.stringify(service.get('volumes') ?? []));

const commandOf = ({ draft }: Member): string => [draft.get('command'), draft.get('args')].flat().join(' ');

const onlyMonitors = (member: Member): boolean =>
  member.env.get('WATCHTOWER_MONITOR_ONLY') === 'true' || /--monitor-only(?!=false)/.test(commandOf(member));

/** How a client of the engine looks for a container that it will not find. `names`: those that Compose would give. */
function lookupOf(
  member: Member,
  names: ReadonlySet<string>,
  labels: ReadonlyMap<string, string> = new Map(),
): string | undefined {
  const command = commandOf(member);
  const [label] = /com\.docker\.compose\.\w+/.exec([command, ...member.env.values()].join(' ')) ?? [];
  // Traefik names services after such labels, and does without them.
  if (label !== undefined && !/defaultRule/i.test([command, ...member.env.keys()].join(' ')))
    return `It selects containers by the label ${label}, which only Compose sets: give them a label of your own, and select by that.`;
  const settings = [...member.env, ...labels].filter(
    ([key]) => /container/i.test(key) && !/exclude|ignore|disable/i.test(key),
  );
  const calls =
    command.match(/\bdocker (?:container )?(?:exec|restart|start|stop|kill|logs|cp) [^;&|\n]*/g) ?? [];
  const name = [...settings.map(([, value]) => value), ...calls]
    .flatMap((text) => text.split(/[^\w.-]+/))
    .find((word) => names.has(word));
  return (
    name &&
    `It asks the engine for the container ${name}, but orion chooses the names of containers: select it by a label, or use a job.`
  );
}

function checkPassword(member: Member): void {
  const { draft, env } = member;
  const [, password, instead] = databases.find(([pattern]) => pattern.test(imageNameOf(member))) ?? [];
  const empty = [...env].find(([name, value]) => value === '' && password?.test(name))?.[0];
  if (empty === undefined || [...env].some(([name, value]) => value !== '' && instead?.test(name))) return;
  draft.todo(`${empty} is empty, and its image creates no database without it: set a password.`, 'env');
}
