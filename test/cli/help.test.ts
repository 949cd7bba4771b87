import { expect, test } from 'vitest';
import { commands, findCommand } from '../../src/cli/commands.ts';
import { GetCommand } from '../../src/cli/commands/inspect/get.ts';
import { kinds } from '../../src/cli/kinds.ts';
import { OrionCli } from '../../src/cli/orion-cli.ts';
import { nearest } from '../../src/views/nearest.ts';
import { orion } from './terminal.ts';

test('orion alone fits one screen, and names only commands that exist', async () => {
  const { stdout, exitCode } = await orion([]);
  const lines = stdout.split('\n');
  expect(exitCode).toBe(0);
  expect(stdout).toMatch(/^ {2}orion status /m);
  expect(lines.length).toBeLessThan(24);
  expect(lines.filter((line) => line.length >= 80)).toEqual([]);
  for (const [, typed = ''] of stdout.matchAll(/^ {2}orion (.+?) {2}/gm))
    expect(findCommand(typed.split(' ')), `orion ${typed}`).toBeDefined();
});

test('help shows every command in a group, each with one line that says what it does', async () => {
  const { stdout } = await orion(['--help']);
  expect(await orion(['help'])).toEqual({ exitCode: 0, stdout, stderr: '' });
  for (const { path, isHidden } of commands) {
    if (isHidden === true) expect(stdout).not.toContain(`orion ${path}`);
    else expect(stdout).toMatch(new RegExp(`^  orion ${path}\\b.*\\n?.*[.:]$`, 'm'));
  }
});

const onTerminal = async (...args: string[]): Promise<string> =>
  (await orion(args, {}, {}, { isTerminal: true, columns: 80 })).stdout;

test('a terminal gets the short help unless it asks for all, where apps and cluster init precede queues', async () => {
  const [short, full] = [(await orion([])).stdout, (await orion(['--help'])).stdout];
  for (const word of ['--help', '-h', 'help']) expect(await onTerminal(word)).toBe(short);
  expect((await orion(['help', '--all'])).stdout).toBe(full);
  expect((await onTerminal('help', '--all')).split(/\s+/)).toEqual(full.split(/\s+/));
  expect(full).toMatch(/orion start [^]*orion cluster init [^]*orion queue push /);
});

test('the topics that the short help names have each command once, in lines that fit the terminal', async () => {
  const names = (await orion([])).stdout.split('TOPIC:')[1]?.match(/\w+/g) ?? [];
  const lines = (await Promise.all(names.map((name) => onTerminal('help', name)))).join('').split('\n');
  const listed = lines.flatMap((line) =>
    line.startsWith('  orion ') ? (findCommand(line.split(' ').slice(3))?.path ?? line) : [],
  );
  expect(listed.sort()).toEqual(commands.flatMap(({ path, isHidden }) => (isHidden ? [] : path)).sort());
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
});

test.each([
  ['ps -a', 'get apps'],
  ['ps photos', 'why photos'],
  ['up -d', 'start compose.yaml'],
  ['up -d photos', 'start photos'],
  ['-f stack/photos.yml up -d', 'start stack/photos.yml'],
  ['compose --file=a;b.yml up', "start 'a;b.yml'"],
  ['down -t 5 photos', 'stop photos'],
  ['docker compose -p photos down -v', 'delete app photos'],
  ['rm -f photos', 'stop photos'],
  ['pull', 'update --check'],
  ['pull photos', 'update photos'],
  ['pull redis:7', 'update APP'],
  ['stats', 'top'],
  ['volume rm db', 'delete volume db'],
  ['volume list', 'get volumes'],
  ['help ps', 'get apps'],
])('orion %s fails, and names orion %s', async (typed, meant) => {
  const { exitCode, stdout, stderr } = await orion(typed.split(' '));
  expect({ exitCode, stdout }).toEqual({ exitCode: 2, stdout: '' });
  const hints = Array.from(stderr.matchAll(/^ {2}orion (.+?) +#/gm), ([, command = '']) => command);
  expect(hints).toContain(meant);
  expect(hints.filter((hint) => findCommand(hint.split(' ')) === undefined)).toEqual([]);
});

test('the help of get lists every kind with its short names', async () => {
  const help = (await orion(['get', '--help'])).stdout.replaceAll(/\s+/g, ' ');
  const listed = /Kinds: ([^.]+)\./.exec(help)?.[1]?.match(/\w+/g);
  expect(listed).toEqual(kinds.flatMap(({ plural, short }) => [plural].concat(short)));
});

test('a word with commands below it shows those', async () => {
  const { stdout, exitCode } = await orion(['cluster', '--help']);
  expect(exitCode).toBe(0);
  expect(stdout).toMatch(/^ +orion cluster status +Show the peers/m);
  expect(stdout).not.toContain('orion get');
  expect((await orion(['help', 'volume'])).stdout).toBe((await orion(['volume', '--help'])).stdout);
});

test.each(commands.filter(({ isHidden }) => isHidden !== true).map(({ path }) => path))(
  'orion %s --help says what it is for, and names the values of its options',
  async (path) => {
    const { stdout, exitCode } = await orion([...path.split(' '), '--help']);
    expect(exitCode).toBe(0);
    expect(stdout).toMatch(/^[A-Z`].*\n/);
    expect(stdout).toContain(`$ orion ${path}`);
    expect(stdout).not.toMatch(/#\d|undocumented/);
  },
);

test.each([
  [['gte', 'services'], /"orion gte" .*command.*did you mean "get"\?/],
  [['cluster', 'statsu'], /"orion cluster statsu" .*command.*did you mean "cluster status"\?/],
  [['clustr', 'status'], /"orion clustr" .*command.*did you mean "cluster"\?/],
  [['scale', 'hello'], 'error: N is missing\n'],
  [['scale', '--timeout', '5s'], 'error: NAME and N are missing\n'],
  [['scale', 'hello', '1', '2'], 'error: "2" is an unexpected argument\n'],
  [['scale', 'hello', '-1'], 'error: unknown option -1\n'],
  [['get', 'svc', 'a', 'b'], 'error: "b" is an unexpected argument\n'],
  [['setting', 'set', 'a', 'b', 'c'], 'error: "c" is an unexpected argument\n'],
  [['logs', 'hello', '--tail'], 'error: --tail needs a value\n'],
  [['logs', 'hello', '--tail', '-f'], 'error: --tail needs a value\n'],
  [['wait', 'svc', 'a', '--for'], 'error: --for needs a value\n'],
  [['get', 'svc', '--watch=yes'], 'error: --watch takes no value\n'],
  [['rollout', 'status'], 'error: NAME is missing\n'],
  [['help', 'queus'], /"queus" .*did you mean "queues?"\?\nTopics: apps, /],
  [['constructor'], '"orion constructor" is not a command.'],
  [['frobnicate'], '"orion frobnicate" is not a command.'],
  [['cluster'], 'orion cluster needs a subcommand'],
  [['get', 'servces'], 'unknown kind "servces"; did you mean "services"?'],
  [['get', 'svc', '-o', 'jsn'], 'not "jsn"; did you mean "json"?'],
  [['get', 'svc', '--no-header'], 'unknown option --no-header; did you mean "--no-headers"?'],
  [['get', 'svc', '--hlp'], 'unknown option --hlp; did you mean "--help"?'],
  [['--hlp'], /first argument.* "--hlp".*did you mean "--help"\?/],
  [['--peers', 'http://pi-1:6060', 'get', 'svc'], /first argument.* "--peers"\./],
  [
    ['--peers', 'http://pi-1:6060', 'get', 'svc'],
    'Options follow the command: orion get --peers http://pi-1:6060 svc\n',
  ],
  [['cluster', '--yes', 'remove', 'pi-3'], 'Options follow the command: orion cluster remove --yes pi-3\n'],
  [['--', '__complete', 'get'], 'Options follow the command: orion __complete -- get\n'],
  [['get', 'svc', '--frobnicate'], 'error: unknown option --frobnicate\n'],
  [['get', 'svc', '-wo'], 'error: -o needs a value\n'],
  [['logs', 'hello', '--tail', '-5'], 'error: --tail needs a value\n'],
  [['cluster', '--yes'], 'error: orion cluster needs a subcommand\n'],
  [['logs', 'hello', '-fz'], 'error: unknown option -z\n'],
  [['get', 'svc', '--output=a=b', '--x=1'], 'error: unknown option --x\n'],
])('%j is told what may have been meant', async (args, message) => {
  const { stderr, exitCode } = await orion(args);
  expect(exitCode).toBe(2);
  expect(stderr).toMatch(/^error: /);
  expect(stderr).toMatch(message);
});

test.each(commands.filter(({ isHidden }) => isHidden !== true).map(({ path }) => path))(
  'orion %s names an option that it does not know, wherever that stands, and those that it takes',
  async (path) => {
    const help = (await orion([...path.split(' '), '--help'])).stdout;
    const taken = [...help.matchAll(/^ +(-\S+)/gm)].map(([, names]) => names);
    const positionals = help.match(/ (<[^>]+>|\[[^\]]+\])/g) ?? [];
    const line = [...path.split(' '), ...positionals.map((_, i) => `word-${i}`)];
    for (let at = 0; at <= line.length; at += 1) {
      const { stderr, exitCode } = await orion(line.toSpliced(at, 0, '--frobnicate'));
      const [error, , usage] = stderr.split('\n');
      expect({ error, exitCode }).toEqual({ error: 'error: unknown option --frobnicate', exitCode: 2 });
      expect(usage).toContain(`$ orion ${path}`);
      for (const names of taken) expect(usage).toContain(names);
    }
  },
);

test.each([
  [['-ojson'], ['-o', 'json']],
  [['-wojson'], ['-w', '-o', 'json']],
  [
    ['-wo', 'json'],
    ['-w', '-o', 'json'],
  ],
  [
    ['-o=json', '-l', 'a=b'],
    ['-o=json', '-l', 'a=b'],
  ],
  [['-wx'], ['-wx']],
  [
    ['--', '-wojson'],
    ['--', '-wojson'],
  ],
])('letters behind one dash are options as getopt has them: %j', (typed, words) => {
  const cli = new OrionCli();
  cli.register(GetCommand);
  expect(cli.separated(['get', 'svc', ...typed])).toEqual(['get', 'svc', ...words]);
});

test('what is nearest is fewest edits away, and nothing is meant by something else altogether', () => {
  const words = ['get', 'services', 'delete'];
  expect(nearest('sevrices', words)).toBe('services');
  expect(nearest('SERVICE', words)).toBe('services');
  expect(nearest('gt', words)).toBe('get');
  expect(nearest('del', words)).toBe('delete');
  expect(nearest('unicorns', words)).toBeUndefined();
});
