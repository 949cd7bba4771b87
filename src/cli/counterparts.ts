// Names the commands of orion for those that users of Docker and Compose type from habit. These are hints, and nothing runs.
//
// A hint never repeats an option that destroys data, such as the `-v` of `down`.

import { quote } from '../lib/shell.ts';
import { printable } from '../views/text.ts';

/** The arguments that carry over, quoted for a shell. */
interface Typed {
  /** The first argument, or else the project of `-p`. */
  readonly name: string | undefined;
  /** The value of `-f`. */
  readonly file: string | undefined;
}

type Hint = readonly [command: string, effect: string];
type Counterpart = (typed: Typed) => readonly Hint[];

const ps: Counterpart = ({ name }) => [
  name === undefined
    ? ['get apps', 'lists the apps']
    : [`why ${name}`, 'shows the state of an app or service'],
  ['get assignments', 'lists the containers and processes'],
];
const up: Counterpart = ({ name, file }) => [
  [`start ${file ?? 'compose.yaml'}`, 'deploys a Compose file, or its changes'],
  [`start ${name ?? 'APP'}`, 'starts a stopped app or service'],
];
const stop: Counterpart = ({ name = 'APP' }) => [[`stop ${name}`, 'stops an app or service']];
const down: Counterpart = (typed) => [
  ...stop(typed),
  [`delete app ${typed.name ?? 'APP'}`, 'removes an app, and keeps its volumes'],
];
const pull: Counterpart = ({ name }) => {
  const app = name?.includes(':') === true ? undefined : name; // An image is no app.
  return [
    [app === undefined ? 'update --check' : `update ${app} --check`, 'looks for newer images'],
    [`update ${app ?? 'APP'}`, 'tries them on a copy of the data, and updates'],
  ];
};
const list =
  (kind: string): Counterpart =>
  () => [[`get ${kind}`, `lists the ${kind}`]];
const images: Counterpart = () => [['get updates', 'lists the images of the apps, and newer ones']];
const undo: Counterpart = ({ name = 'APP' }) => [[`rollout undo ${name}`, 'undoes the last change']];
const removeVolume: Counterpart = ({ name = 'NAME' }) => [
  [`delete volume ${name}`, 'destroys a volume and its copies, after asking'],
];

const counterparts = new Map<string, Counterpart>(
  Object.entries({
    ps,
    ls: ps,
    list: ps,
    up,
    create: up,
    deploy: up,
    down,
    rm: down,
    kill: stop,
    pause: stop,
    unpause: ({ name = 'APP' }) => [[`start ${name}`, 'starts a stopped app or service']],
    pull,
    'image pull': pull,
    images,
    'image ls': images,
    build: ({ file = 'compose.yaml' }) => [[`start ${file}`, 'builds the images, and deploys them']],
    push: ({ name = 'IMAGE' }) => [[`image push ${name}`, 'copies an image to the cluster']],
    config: ({ name = 'APP' }) => [[`export ${name} --compose`, 'prints the Compose file of an app']],
    inspect: ({ name = 'APP' }) => [[`describe app ${name}`, 'shows an app with its parts']],
    stats: () => [['top', 'shows CPU and memory']],
    port: () => [['get services', 'lists the services with their addresses']],
    attach: ({ name = 'APP' }) => [[`logs ${name} -f`, 'follows the output']],
    undo,
    rollback: undo,
    apps: list('apps'),
    services: list('services'),
    nodes: list('nodes'),
    'node ls': list('nodes'),
    volumes: list('volumes'),
    'volume list': list('volumes'),
    'volume inspect': ({ name = 'NAME' }) => [[`describe volume ${name}`, 'shows a volume']],
    'volume create': ({ file = 'compose.yaml' }) => [[`start ${file}`, 'creates the volumes of the file']],
    'volume rm': removeVolume,
    'volume prune': (typed) => [...list('volumes')(typed), ...removeVolume(typed)],
  } satisfies Record<string, Counterpart>),
);

/** The options of Docker and Compose whose next word is their value. */
const withValue = new Set(
  `-f --file -p --project-name --project-directory --env-file --profile -t --timeout -s --signal --scale --pull --rmi --format --filter
   --status --wait-timeout --policy --build-arg`.split(/\s+/),
);

const shellWord = (word: string): string => (/^[\w@+=:,./-]+$/.test(word) ? word : quote(printable(word)));

/** The error for `args`, if they are such a habit. */
export function counterpartText(args: readonly string[]): string | undefined {
  const words = args.flatMap((word) => {
    const [, option = '', value = ''] = /^(-[^=]+)=(.*)$/s.exec(word) ?? [];
    return withValue.has(option) ? [option, value] : word;
  });
  // After `rm`, `-f` means `--force`.
  const isValue = (i: number): boolean =>
    withValue.has(words[i - 1] ?? '') && !(words[i - 1] === '-f' && words[i - 2] === 'rm');
  const plain = words.filter((word, i) => !word.startsWith('-') && !isValue(i));
  while (['docker', 'compose', 'docker-compose', 'container'].includes(plain[0] ?? '')) plain.shift();
  const length = counterparts.has(plain.slice(0, 2).join(' ')) ? 2 : 1;
  const habit = plain.slice(0, length).join(' ');
  const valueOf = (...names: readonly string[]): string | undefined =>
    words.find((_, i) => names.includes(words[i - 1] ?? ''));
  const [name, file] = [plain[length] ?? valueOf('-p', '--project-name'), valueOf('-f', '--file')];
  const hints = counterparts.get(habit)?.({ name: name && shellWord(name), file: file && shellWord(file) });
  if (hints === undefined) return undefined;
  const width = Math.max(...hints.map(([command]) => command.length));
  const lines = hints.map(([command, effect]) => `  orion ${command.padEnd(width)}  # ${effect}`);
  return [`"orion ${habit}" is not a command. Use:`, ...lines].join('\n');
}
