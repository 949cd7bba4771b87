// The house rules, as a test: who may import whom, and what no
// file here ever contains. A failure says which line, and what to do instead.

import { readFileSync, readdirSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { findImported, findShortestCycle, type ImportGraph } from './import-graph.ts';
import { importProblem, ruledAs } from './layers.ts';

const root = resolve(import.meta.dirname, '..');
const sourceFolders = ['src', 'raft', 'agent', 'tui', 'vscode', 'web', 'bench', 'test'];

function filesUnder(directory: string): string[] {
  const entries = readdirSync(join(root, directory), { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => entry.isFile() && /\.tsx?$/.test(entry.name))
    .map((entry) => relative(root, join(entry.parentPath, entry.name)))
    .toSorted();
}

const present = readdirSync(root);
const files = sourceFolders
  .filter((directory) => present.includes(directory))
  .flatMap((directory) => filesUnder(directory));
const textOf = (file: string): string => readFileSync(join(root, file), 'utf8');

/** Every specifier of a static or dynamic import or re-export, with its line. */
function importsOf(text: string): { readonly specifier: string; readonly line: number }[] {
  const pattern =
    /(?:^|\n)[ \t]*(?:import|export)\b[^'"`;]*?from\s*['"]([^'"]+)['"]|(?<!['"])\bimport\s*\(?\s*['"]([^'"\n]+)['"]/g;
  return [...text.matchAll(pattern)].map((match) => ({
    specifier: match[1] ?? match[2] ?? '',
    line: text.slice(0, match.index + match[0].length).split('\n').length,
  }));
}

test('imports go one way', () => {
  const broken = files.flatMap((file) =>
    importsOf(textOf(file)).flatMap(({ specifier, line }) => {
      const why = importProblem(file, specifier);
      return why === undefined ? [] : [`${file}:${line} imports ${specifier}. ${why}`];
    }),
  );
  expect(broken).toEqual([]);
});

test.each([
  ['raft/raft.ts', 'node:fs', /no I\/O/],
  ['raft/raft.ts', '../src/lib/clock.ts', /deterministic/],
  ['src/lib/clock.ts', './assert', /ends in \.ts/],
  ['src/model/objects.ts', '../protocol/backup.ts', /layers/],
  ['src/project/plan.ts', '../cli/context.ts', /layers/],
  ['src/cli/run.ts', '../server/main.ts', /layers/],
  ['src/server/state/state.ts', '../storage/codec.ts', /deterministic/],
  ['src/server/state/state.ts', '../../platform/build.ts', /deterministic/],
  ['src/server/control/control.ts', 'node:fs', /no I\/O/],
  ['src/views/text.ts', '../platform/build.ts', /browser/],
  ['src/features/queues/apply.ts', './timers.ts', /deterministic/],
  ['src/features/queues/schema.ts', '../../server/state/view.ts', /layers/],
  ['src/features/queues/view.ts', './apply.ts', /registry/],
  ['src/features/queues/view.ts', 'node:fs', /no I\/O/],
  ['src/features/queues/cli.ts', '../../server/main.ts', /layers/],
  ['src/features/volumes/control/orders.ts', '../feed.ts', /simulator/],
  ['src/features/volumes/control/orders.ts', 'node:fs', /no I\/O/],
  ['src/features/volumes/state/deletion.ts', '../control/groups.ts', /deterministic/],
  ['src/features/volumes/view-actions.ts', './control/groups.ts', /browser/],
  ['src/server/metrics.ts', '../features/queues/timers.ts', /no feature/],
  ['src/server/control/drains.ts', '../../features/volumes/control/groups.ts', /no feature/],
  ['src/server/state/queues.ts', '../../features/queues/limits.ts', /no feature/],
  ['src/model/reserved-settings.ts', '../features/git/schema.ts', /no feature/],
  ['src/proxy/proxy.ts', '../features/queues/timers.ts', /layers/],
  ['src/new/file.ts', '../lib/assert.ts', /no layer/],
])('%s may not import %s', (file, specifier, reason) => {
  expect(importProblem(file, specifier)).toMatch(reason);
});

test('every form of import is found', () => {
  expect(
    importsOf(
      "import { a } from 'x';\nconst b = await import('./y.ts');\nexport { c } from './z.ts';\nimport 'w';",
    ),
  ).toEqual([
    { specifier: 'x', line: 1 },
    { specifier: './y.ts', line: 2 },
    { specifier: './z.ts', line: 3 },
    { specifier: 'w', line: 4 },
  ]);
});

const graph: ImportGraph = new Map(
  files
    .filter((file) => !file.startsWith('test/'))
    .map((file) => [
      file,
      importsOf(textOf(file))
        .filter(({ specifier }) => specifier.startsWith('.'))
        .map(({ specifier }) => join(dirname(file), specifier)),
    ]),
);

test('no files import each other in a cycle', () => {
  const cycle = findShortestCycle(graph);
  expect(cycle, `${cycle}. Move a type to its owner, declare a port, or pass the value in`).toBeUndefined();
});

test.each<[Record<string, string[]>, string | undefined]>([
  [{ a: ['b', 'c'], b: ['d'], c: ['d'] }, undefined],
  [{ a: ['a'] }, 'a → a'],
  [{ a: ['b'], b: ['c'], c: ['d'], d: ['b'] }, 'b → c → d → b'],
  [{ a: ['b'], b: ['c'], c: ['a', 'd'], d: ['c'] }, 'c → d → c'],
])('the shortest cycle of %j is %s', (imports, cycle) => {
  expect(findShortestCycle(new Map(Object.entries(imports)))).toBe(cycle);
});

test('the core of the client needs nothing of Node, however far it imports', () => {
  const core = new Map([['src/client/client.ts', ''], ...findImported(graph, 'src/client/client.ts')]);
  const forNode = new Set(['src/client/index.ts', 'src/client/assistant.ts']);
  const own = filesUnder('src/client').filter((file) => !forNode.has(file));
  expect(own.filter((file) => !core.has(file))).toEqual([]);
  const found = [...core].flatMap(([file, importer]) =>
    importsOf(textOf(file))
      .filter(({ specifier }) => isBuiltin(specifier))
      .map(({ specifier, line }) => `${file}:${line} imports ${specifier}, and ${importer} imports it`),
  );
  expect(found).toEqual([]);
  const nodeGlobal = /\bBuffer\b|\bNodeJS\.|\bprocess\.\w|\bsetImmediate\b/;
  expect([...core.keys()].filter((file) => nodeGlobal.test(textOf(file)))).toEqual([]);
  expect([...findImported(graph, 'src/client/index.ts').keys()]).toContain('src/platform/net/node-http.ts');
});

interface Ban {
  readonly where: (file: string) => boolean;
  readonly pattern: RegExp;
  readonly instead: string;
}

const replicated = (file: string): boolean => /^(raft|src\/server\/state)\//.test(ruledAs(file));
const product = (file: string): boolean => !/^(test|bench)\//.test(file);
/** The dashboard and its transport run in a browser, which secures connections itself. */
const runsInNode = (file: string): boolean => product(file) && !/^(web\/|src\/lib\/http\.ts)/.test(file);

/** Files that rename for another purpose than replacing a small file. */
const renamers = [
  'src/platform/fs/durable-file.ts',
  'src/server/storage/', // has its own Disk port, which the simulator replaces
  'src/server/offline/keep-directory.ts', // a directory
  // These stream more than fits in memory.
  'src/platform/fs/backup-file.ts',
  'src/platform/fs/partial-file.ts',
  'src/cli/install/command-link.ts',
  'src/platform/fs/installed-releases.ts',
  // These rotate logs, or move directories, links and existing files.
  'agent/directory.ts',
  'agent/file-systems/',
  'agent/logs/file.ts',
  'agent/logs/marks.ts',
  'agent/runtimes/containers/gate.ts',
  'agent/secrets/secret-files.ts',
  'agent/users/change-owner.ts',
  'agent/sources/versions.ts',
  'agent/users/memory-directory.ts',
  'agent/volume-backups/repository.ts',
  'agent/volumes/',
  'src/cli/install/accounts.ts',
  'src/cli/install/machine.ts',
  'src/cli/install/program.ts',
  'src/cli/install/rejoin.ts',
  'src/server/offline/restore.ts',
];

/** Files that start a process for another purpose than its result. */
const spawners = new Set([
  'agent/network/strict/held-table.ts',
  'src/platform/process/run.ts',
  // These supervise a process that stays, or that outlives them.
  'agent/network/proxy-process.ts',
  'agent/runtimes/static/host.ts',
  'agent/runtimes/wasm/http/wasmtime.ts',
  'agent/shares/deputy.ts',
  'agent/shares/sentinel.ts',
  'agent/upgrades/switch-main.ts',
  'agent/volumes/copier/tracking/inotify.ts',
  'agent/volumes/devices/tunnel.ts',
  'agent/volumes/host-paths/expiry.ts',
  'agent/volumes/orders/copier-process.ts',
  'src/cli/commands/inspect/ui.ts',
  'src/cli/dev/child.ts',
  'src/features/plugins/process.ts',
  'src/platform/resolver/lookup-process.ts',
  'src/proxy/courier-main.ts',
  'src/proxy/replacement.ts',
  // These run the programs of users, in process groups of their own.
  'agent/hooks/command.ts',
  'agent/runtimes/process/process.ts',
  'agent/runtimes/process/program.ts',
  'agent/runtimes/process/repeated-program.ts',
  'agent/tunnels/program.ts',
  'agent/tunnels/terminal.ts',
  // These start guards, or processes that watch a pipe or channel in order to end with their parent.
  'agent/builds/build-process.ts',
  'agent/git/sandbox.ts',
  'agent/replicas/lease-guard.ts',
  'agent/runtimes/process/sandbox.ts',
  'agent/volume-backups/restic-main.ts',
  'agent/volume-backups/restic.ts',
  'agent/volumes/files/helper.ts',
  'agent/volumes/pausing/guard.ts',
  'src/features/certificates/order.ts',
  'src/platform/process/watchdog.ts',
  'src/server/storage/crash-probe.ts',
  // These hand the terminal to an editor, a shell or sudo.
  'src/cli/commands/services/edit.ts',
  'src/cli/install/system.ts',
  'tui/main.ts',
]);

/** It uses only a Unix socket. */
const localConnector = 'agent/volumes/devices/tunnel.ts';

/** The build, and scripts that remove their own temporary directory before orion is installed. */
const beforeOrion = /^src\/(tooling\/|features\/releases\/install-script\.ts)/;

/** Files that call rmdir: the one that removes trees, and those that remove a single, empty directory. */
const directoryRemovers = new Set([
  'src/platform/fs/remove-tree.ts',
  'src/platform/tar/mounted-archive.ts',
  'agent/runtimes/process/cgroups.ts',
  'agent/sources/linking.ts',
  'agent/trials/overlays.ts',
  'agent/volumes/files/install.ts',
  'agent/volumes/host-paths/covering.ts',
  'agent/volumes/layout.ts',
  'agent/volumes/seeding.ts',
  'src/cli/install/services.ts',
  'src/cli/install/uninstall-command.ts',
]);

const recursiveRemoval =
  /\brm(dir)?(Sync)?\((?:[^;()]|\((?:[^()]|\([^()]*\))*\))*\brecursive\b|[[(]\s*'rm',\s*['.]|(?<!sudo )\brm( -\S+)* (-[a-z]*[rR]|--recursive)|(?<!'[bc]', '\)', ')(?<=[ '])-delete\b|\brsync\b.*--delete/;

test('only one function removes trees, so that none is removed across a mount', () => {
  const found = files
    .filter((file) => product(file) && !beforeOrion.test(file))
    .filter(
      (file) =>
        recursiveRemoval.test(textOf(file)) ||
        (/\brmdir(Sync)?\(/.test(textOf(file)) && !directoryRemovers.has(file)),
    );
  expect(found, 'use src/platform/fs/remove-tree.ts').toEqual([]);
});

test.each([
  'fs.rmSync(join(a, b()), {\n  force: true,\n  recursive: true,\n});',
  'await rm(path, { recursive: true });',
  "run(['rm', '-rf', path]);",
  "system.run(\n  'rm',\n  '-r',\n);",
  'podman unshare rm -f -r "$1"',
  'find . -mindepth 1 -delete',
])('%j removes a tree', (text) => {
  expect(text).toMatch(recursiveRemoval);
});

/** These change a device that orion has formatted, or rename within a directory that a service may change. */
const directCallers = /^agent\/volumes\/(devices\/|copier\/applier|files\/install|conversion\/originals)/;

/** A doc comment that has nothing but the numbers of rules. */
const bareLabel = /\/\*\*\s*([A-Z]{1,2}\d+[a-z]?([,.;:\s]|and|to)*)+\*\//;

test.each([
  ['/** U1. */', true],
  ['  /** A3 */', true],
  ['/** S4, S5. */', true],
  ['/** O2 to O4. */', true],
  ['/** Leaves a slot for a restore (S4). */', false],
  ['/** R2. The first failure ends the other starts. */', false],
])('%j is a bare label: %j', (line, isBare) => {
  expect(bareLabel.test(line)).toBe(isBare);
});

const bans: readonly Ban[] = [
  {
    where: (file) => file !== 'test/tidy.test.ts',
    pattern: bareLabel,
    instead: 'say what it is or does, and cite the rule after that',
  },
  {
    where: (file) => /^agent\/(mounts|paths|volumes\/(orders\/|space|places\/named-disks))/.test(file),
    pattern: /\breadDiskSpace(Sync)?\(/,
    instead: 'the path may be on a share that hangs: use `spaceOf` of agent/shares/shares.ts',
  },
  {
    where: (file) =>
      /^agent\/(checks|hooks|mounts|replicas|runtimes|usage)\//.test(file) &&
      file !== 'agent/mounts/guard.ts',
    pattern: /(Sync|promises\.\w+)\((\w+\.)*(workload\.path|mount\.source)\b/,
    instead: "a user's path may be on a share that hangs: see agent/shares/shares.ts",
  },
  {
    where: (file) => /^agent\/(volumes|volume-backups|trials)\//.test(file) && !directCallers.test(file),
    pattern: /'sync', '(-f|--file-system)'|\b(fsyncDirectorySync|writeDurably|renameSync|linkSync)\(/,
    instead: 'use agent/file-systems/operations.ts, which also works on pools',
  },
  {
    where: (file) => /^(src|agent|tui)\//.test(file) && !spawners.has(file),
    pattern: /['"](node:)?child_process['"]/,
    instead: 'run it with src/platform/process/run.ts, or add a supervisor to `spawners`',
  },
  {
    where: (file) => product(file) && !renamers.some((path) => file.startsWith(path)),
    pattern: /\brename(Sync)?\(/,
    instead: 'replace a file with src/platform/fs/durable-file.ts, or add a real rename to `renamers`',
  },
  {
    where: (file) => replicated(file) || /^src\/server\/(control|peer)\//.test(ruledAs(file)),
    pattern: /\bDate\.now\(|\bMath\.random\(|\bperformance\.|\bsetTimeout\(|\bsetInterval\(|\bsetImmediate\(/,
    instead: 'time and chance are passed in (src/lib/clock.ts, src/lib/prng.ts)',
  },
  {
    where: (file) => /^(tui\/model|src\/views\/(model|pages))\//.test(file),
    pattern: /\bDate\.now\(|\bperformance\.|\bsetTimeout\(|\bsetInterval\(|\bsetImmediate\(|\bawait\b/,
    instead: 'time is passed in with each input, and effects are answered (tui/model/model.ts)',
  },
  {
    where: replicated,
    pattern: /\.localeCompare\(|\bIntl\.|\btoLocale/,
    instead: 'compare by code units: every machine must agree',
  },
  {
    where: (file) => replicated(file) || /^src\/server\/(control|peer)\//.test(ruledAs(file)),
    pattern: /\bawait (sleep|until)\((?!.*\bclock\b).*\);/,
    instead: 'pass the clock, or the simulator waits in real time',
  },
  {
    where: product,
    pattern: /\bnew Promise(<void>)?\(\(?\w+\)? => (void )?(setTimeout|[\w.#]+\.after)\(/,
    instead: 'use `sleep` or `until` of src/lib/until.ts, or src/client/pause.ts in a browser',
  },
  { where: product, pattern: /\bMath\.random\(/, instead: 'take a generator as an argument' },
  {
    where: (file) => runsInNode(file) && !/^src\/(platform|proxy)\//.test(file) && file !== localConnector,
    pattern:
      /(?<![.#\w]|async )(fetch|connect|createConnection)\(|\bnew WebSocket\(|\b(net|tls|https?|http2)\.(connect|createConnection|get|request)\(|\b(connect|get|request|ClientRequest)\b.* from 'node:(net|tls|https?|http2)'/,
    instead: 'use request.ts, sockets.ts or peer-sockets.ts in src/platform/net/',
  },
  {
    where: (file) => file.startsWith('web/'),
    pattern: /(?<![.#\w])fetch\(/,
    instead: 'send it to its endpoint (src/lib/http.ts)',
  },
  {
    where: (file) => product(file) && file !== 'src/platform/pki/key-pairs.ts',
    pattern: /\bgenerateKey(Pair)?(Sync)?\b/,
    instead: 'use src/platform/pki/key-pairs.ts: a freshly generated KeyObject can deadlock the thread',
  },
  {
    where: (file) => product(file) && file !== 'src/platform/fs/disk-space.ts',
    pattern: /\bstatfs(Sync)?\(/,
    instead: 'use src/platform/fs/disk-space.ts',
  },
  {
    where: product,
    pattern: /\bengine\.ask\(/,
    instead: 'name the type of the response, or use `perform` if it is not needed: it may not be JSON',
  },
  {
    where: (file) => /^src\/(features|server\/api\/(resources|dashboard))\//.test(file),
    pattern: /\bsocket\.setTimeout\b/,
    instead: 'declare the deadline of the route in src/protocol/api/deadlines.ts',
  },
  {
    where: (file) => file.startsWith('src/features/'),
    pattern: /\b(letResume|suspendingVolume|isHeldByUpdate|awaitsUpdate)\b/,
    instead: 'ask src/model/holds/, and stop or start an app with src/server/state/apply/suspension.ts',
  },
  { where: () => true, pattern: /\b(TODO|FIXME|XXX)\b/, instead: 'do it, or open an issue' },
  { where: () => true, pattern: /@ts-(ignore|nocheck|expect-error)/, instead: 'make the types say it' },
  {
    where: (file) => file.startsWith('test/'),
    pattern: /\b(test|it|describe)\.only\(/,
    instead: 'run them all',
  },
  { where: product, pattern: /shell:\s*true/, instead: 'spawn with an argument vector' },
  { where: product, pattern: /\bconsole\.(log|error|warn)\(/, instead: 'write to a given stream or logger' },
];

test('no file holds what the house forbids', () => {
  const found = files
    .filter((file) => file !== 'test/tidy.test.ts')
    .flatMap((file) =>
      textOf(file)
        .split('\n')
        .flatMap((line, index) =>
          bans
            .filter((ban) => ban.where(file) && ban.pattern.test(line))
            .map((ban) => `${file}:${index + 1} ${line.trim()} — instead: ${ban.instead}`),
        ),
    );
  expect(found).toEqual([]);
});

/** Imports and calls that can connect to a host by its name. */
const opensConnections =
  /import \{[^}]*\b(connect|createConnection)\b[^}]*\} from 'node:(net|tls|http2)'|\b(net|tls)\.connect\(|\bnew (WebSocket|http\.ClientRequest)\(|getBuiltinModule\('node:https'\)|from '(acme-client|nodemailer|undici)'/;
/** These connect only to Unix sockets, or add TLS to a connection that is open. */
const withoutHostNames = new Set([
  localConnector,
  'src/platform/engine/engine.ts',
  'src/platform/grpc/grpc.ts',
  'src/platform/net/sole-socket.ts',
  'src/proxy/dialler.ts',
]);

test('every file that opens connections gives distant servers the time to accept', () => {
  const diallers = files.filter((file) => runsInNode(file) && opensConnections.test(textOf(file)));
  expect(diallers).toEqual(expect.arrayContaining([...withoutHostNames, 'src/platform/net/request.ts']));
  const hasImport = (file: string): boolean =>
    /^import '[./\w]+\/address-attempts\.ts';$/m.test(textOf(file));
  expect(diallers.filter((file) => !withoutHostNames.has(file) && !hasImport(file))).toEqual([]);
});

/** The variables that an `afterEach` uses, although no `beforeEach` or `beforeAll` assigns them. It relies on the formatter's indentation. */
function leftToAfterEach(text: string): string[] {
  const callsOf = (hook: string): string =>
    text.match(new RegExp(`^( *)${hook}\\(.*(\\n(\\1 .*)?)*`, 'gm'))?.join('\n') ?? '';
  const [before, after] = [callsOf('before(?:Each|All)'), callsOf('afterEach')];
  return [...new Set(text.match(/(?<=\blet )\w+(?=:| =|;)/g))].filter(
    (name) =>
      new RegExp(`(?<![.\\w])${name}\\b`).test(after) &&
      !new RegExp(`\\b${name}\\b.* = `).test(before) &&
      !after.includes(`let ${name}`),
  );
}

test('a test releases what it has made itself', () => {
  const found = files
    .filter((file) => file.startsWith('test/') && file !== 'test/tidy.test.ts')
    .flatMap((file) => leftToAfterEach(textOf(file)).map((name) => `${file}: ${name}`));
  expect(found, 'afterEach would meet the value of an earlier test, or none. Use onTestFinished').toEqual([]);
});

test.each([
  ['let rig: Rig;\nafterEach(() => rig.stop());\ntest("a", () => {\n  rig = new Rig();\n});', ['rig']],
  ['  let rig;\n  afterEach(() => {\n    clear();\n\n    rig?.stop();\n  });', ['rig']],
  ['let rig: Rig;\nbeforeEach(() => {\n  rig = new Rig();\n});\nafterEach(() => rig.stop());', []],
  ['let rig: Rig;\nafterEach(clear);\ntest("a", () => {\n  rig = new Rig();\n});', []],
])('%j leaves %j to afterEach', (text, names) => {
  expect(leftToAfterEach(text)).toEqual(names);
});

test('a file begins with why it exists', () => {
  const bad: string[] = [];
  for (const file of files) {
    const lines = textOf(file).split('\n');
    const first = lines[0]?.startsWith('#!') === true ? lines[1] : lines[0];
    if (product(file) && first?.startsWith('//') !== true) {
      bad.push(`${file} has no header that says why it exists`);
    }
    if (/[A-Z_]/.test(file)) bad.push(`${file}: names of files are kebab-case`);
  }
  expect(bad).toEqual([]);
});

test('the lock file holds no addresses', () => {
  expect(textOf('package-lock.json')).not.toMatch(/"resolved"/);
});

test('every example is run by a test', () => {
  const tests = files.filter((file) => file.endsWith('.test.ts') && file !== 'test/tidy.test.ts').map(textOf);
  const examples = readdirSync(join(root, 'examples'));
  expect(examples.length).toBeGreaterThan(0);
  expect(examples.filter((name) => !tests.some((text) => text.includes(`examples/${name}`)))).toEqual([]);
});

test('no pattern crosses line breaks from the start of each line, which takes quadratic time on blank lines', () => {
  const pattern = /\^(?:\((?:\?:)?)?\\s[*+](?:\\.|[^/\\\n])*\/[a-z]*m/;
  const sources = files.filter((file) => !/^(?:test|bench)\//.test(file));
  expect(sources.filter((file) => pattern.test(textOf(file)))).toEqual([]);
  expect(pattern.test(String(/a|^\s*(b|c)\/:/im))).toBe(true);
});
