// The house rules, as a test: who may import whom, and what no
// file here ever contains. A failure says which line, and what to do instead.

import { readFileSync, readdirSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { expect, test } from 'vitest';

const root = resolve(import.meta.dirname, '..');
const sourceFolders = ['src', 'raft', 'agent', 'tui', 'web', 'bench', 'test'];

interface Rule {
  /** Files it speaks of: the first rule whose prefix fits decides. */
  readonly from: string;
  /** Prefixes of files that may be imported. */
  readonly may: readonly string[];
  /** Packages and `node:` modules that may be imported; `node:*` stands for every node: module. */
  readonly packages: readonly string[];
}

const pureLib = ['src/lib/assert.ts', 'src/lib/brand.ts', 'src/lib/prng.ts'];
const raftTypes = ['raft/types.ts', 'raft/config.ts'];
const everything = ['src/', 'raft/', 'agent/', 'tui/', 'web/', 'bench/', 'test/'];

const rules: readonly Rule[] = [
  { from: 'src/platform/build.ts', may: [], packages: ['node:fs', 'node:path'] },
  { from: 'src/tooling/bundle-web.ts', may: [], packages: ['node:*', 'vite'] },
  { from: 'src/tooling/bundle-programs.ts', may: ['src/platform/build.ts'], packages: ['node:*', 'vite'] },
  { from: 'src/tooling/stamp.ts', may: ['src/platform/build.ts'], packages: ['node:*'] },
  { from: 'src/platform/fs/bound-log.ts', may: [], packages: ['node:fs'] },
  { from: 'src/lib/clock.ts', may: ['src/lib/'], packages: ['node:perf_hooks'] },
  { from: 'src/platform/fs/durable-file.ts', may: [], packages: ['node:fs', 'node:path'] },
  { from: 'src/platform/fs/directories.ts', may: ['src/lib/'], packages: ['node:fs', 'node:path'] },
  { from: 'src/lib/hash.ts', may: ['src/lib/'], packages: ['node:crypto'] },
  { from: 'src/lib/packing.ts', may: ['src/lib/'], packages: ['msgpackr'] },
  {
    from: 'src/platform/net/node-http.ts',
    may: ['src/lib/', 'src/security/'],
    packages: ['node:http', 'node:https'],
  },
  { from: 'src/platform/net/lines.ts', may: [], packages: ['node:net'] },
  {
    from: 'src/platform/process/watchdog.ts',
    may: ['src/lib/'],
    packages: ['node:child_process', 'node:net'],
  },
  { from: 'src/platform/process/proc-files.ts', may: [], packages: ['node:fs'] },
  { from: 'src/platform/fs/relay-port-file.ts', may: [], packages: ['node:fs'] },
  {
    from: 'src/platform/net/sole-socket.ts',
    may: ['src/lib/'],
    packages: ['node:fs', 'node:net', 'node:path'],
  },
  { from: 'src/platform/net/sockets.ts', may: ['src/lib/', 'src/security/'], packages: ['node:net', 'ws'] },
  { from: 'src/lib/', may: ['src/lib/'], packages: [] },
  {
    from: 'src/security/',
    may: [
      'src/lib/',
      'src/protocol/',
      'src/protocol/api/problem.ts',
      'src/server/peer/control-plane.ts',
      'src/server/state/view.ts',
      'src/security/',
    ],
    packages: [
      '@peculiar/x509',
      'jose',
      'node:child_process',
      'node:crypto',
      'node:events',
      'node:fs',
      'node:http',
      'node:net',
      'node:os',
      'node:path',
      'node:stream/consumers',
      'node:tls',
      'node:url',
      'reflect-metadata',
    ],
  },
  { from: 'src/protocol/', may: ['src/lib/', 'src/protocol/'], packages: ['zod', 'yaml', 'croner'] },
  {
    from: 'src/tunnels/',
    may: ['src/lib/', 'src/protocol/', 'src/tunnels/'],
    packages: ['ws', 'node:stream'],
  },
  { from: 'raft/', may: ['raft/', ...pureLib], packages: [] },
  { from: 'src/state/', may: ['src/lib/', 'src/protocol/', 'src/state/'], packages: [] },
  {
    from: 'src/control/',
    may: ['src/lib/', 'src/protocol/', 'src/control/', 'src/server/state/view.ts', 'src/server/state/row.ts'],
    packages: [],
  },
  { from: 'src/peer/', may: ['src/lib/', 'raft/', 'src/state/', 'src/protocol/', 'src/peer/'], packages: [] },
  {
    from: 'src/storage/',
    may: [
      'src/lib/',
      ...raftTypes,
      'src/server/peer/membership/address-book.ts',
      'src/server/peer/ports.ts',
      'src/server/peer/membership/saved-places.ts',
      'src/server/peer/membership/seen-runs.ts',
      'src/server/peer/snapshots/ports.ts',
      'src/storage/',
      'src/server/state/row.ts',
      'src/server/state/row-codec.ts',
      'src/server/state/state-hash.ts',
      'src/model/command.ts',
      'src/model/level.ts',
    ],
    packages: [
      'classic-level',
      'msgpackr',
      'node:child_process',
      'node:fs',
      'node:fs/promises',
      'node:path',
      'node:zlib',
    ],
  },
  {
    from: 'src/dns/',
    may: ['src/lib/', 'src/dns/'],
    packages: ['node:child_process', 'node:dns', 'node:net', 'node:path', 'node:timers/promises'],
  },
  {
    from: 'src/discovery/',
    may: ['src/lib/', 'src/discovery/'],
    packages: ['node:dgram', 'node:fs', 'node:net', 'node:os', 'node:timers/promises'],
  },
  {
    from: 'src/transport/',
    may: [
      'src/lib/',
      'src/security/',
      ...raftTypes,
      'src/server/peer/ports.ts',
      'src/model/level.ts',
      'src/transport/',
    ],
    packages: ['msgpackr', 'node:net', 'node:tls', 'node:zlib'],
  },
  {
    from: 'src/gateway/',
    may: [
      'src/lib/',
      'src/protocol/',
      'src/security/',
      'src/server/state/view.ts',
      'src/server/peer/control-plane.ts',
      'src/tunnels/',
      'src/gateway/',
    ],
    packages: ['ws', 'fastify', 'node:crypto'],
  },
  {
    from: 'src/archives/',
    may: [
      'src/lib/',
      'src/protocol/',
      'src/client/archives.ts',
      'src/server/state/view.ts',
      'src/server/peer/control-plane.ts',
      'src/server/peer/rate-limiter.ts',
      'src/archives/',
    ],
    packages: ['node:fs', 'node:path'],
  },
  { from: 'src/server/api/dashboard/files.ts', may: ['src/lib/'], packages: ['node:*'] },
  {
    from: 'src/api/',
    may: [
      'src/lib/',
      'src/protocol/',
      'src/server/state/view.ts',
      'src/server/state/authorization.ts',
      'src/server/peer/control-plane.ts',
      'src/tunnels/',
      'src/api/',
    ],
    packages: ['ws', 'fastify', 'tinypool', 'node:http', 'node:net', 'node:stream', 'node:zlib'],
  },
  {
    from: 'src/config/',
    may: ['src/lib/', 'src/protocol/', 'raft/config.ts', 'src/config/'],
    packages: ['zod', 'smol-toml', 'yaml', 'node:fs'],
  },
  {
    from: 'src/client/',
    may: ['src/lib/', 'src/protocol/', 'src/client/', 'src/platform/pki/secrets.ts', 'src/tunnels/'],
    packages: [],
  },
  { from: 'src/observe/', may: ['src/lib/', 'src/observe/'], packages: ['node:fs', 'pino', 'prom-client'] },
  {
    from: 'src/cli/',
    may: [
      'src/lib/',
      'src/protocol/',
      'src/config/',
      'src/client/',
      'src/cli/',
      'src/importing/',
      'src/install/',
      'src/observe/',
      'src/packing/',
      'src/starting/',
      'src/platform/pki/recovery-key.ts', // whose private half never leaves the command line
    ],
    packages: ['clipanion', 'yaml', 'node:*'],
  },
  {
    from: 'src/packing/',
    may: ['src/lib/', 'src/protocol/', 'src/packing/'],
    packages: ['ignore', 'node:*'],
  },
  {
    from: 'src/importing/',
    may: ['src/lib/', 'src/protocol/', 'src/cli/', 'src/starting/', 'src/importing/'],
    packages: ['yaml', 'node:*'],
  },
  {
    from: 'src/starting/',
    may: ['src/lib/', 'src/protocol/', 'src/cli/', 'src/cli/project/import/image-ports.ts', 'src/starting/'],
    packages: ['node:*'],
  },
  {
    from: 'src/install/',
    may: [
      'src/lib/',
      'src/protocol/',
      'src/config/',
      'src/cli/',
      'src/client/',
      'src/discovery/',
      'src/security/',
      'src/install/',
      'agent/runtimes/containers/engine-socket.ts',
      'agent/runtimes/containers/engine.ts',
      'agent/runtimes/process/cgroups.ts',
      'agent/lock.ts',
      'agent/runtimes/process/process-table.ts',
    ],
    packages: ['clipanion', 'node:*'],
  },
  {
    from: 'src/plugins/notify/',
    may: ['src/lib/', 'src/protocol/', 'src/platform/config/plugins.ts', 'src/plugins/notify/'],
    packages: ['nodemailer', 'node:*'],
  },
  {
    from: 'src/plugins/',
    may: [
      'src/lib/',
      'src/protocol/',
      'src/platform/config/plugins.ts',
      'src/server/state/view.ts',
      'src/server/state/row.ts',
      'src/plugins/',
    ],
    packages: ['node:*'],
  },
  {
    from: 'src/records/',
    may: [
      'src/lib/',
      'src/protocol/',
      'src/server/state/view.ts',
      'src/server/peer/control-plane.ts',
      'src/records/',
    ],
    packages: ['zod', 'node:*'],
  },
  {
    from: 'src/acme/',
    may: [
      'src/lib/',
      'src/protocol/',
      'src/security/',
      'src/records/',
      'src/server/state/view.ts',
      'src/server/peer/control-plane.ts',
      'src/acme/',
    ],
    packages: ['acme-client', '@peculiar/x509', 'reflect-metadata', 'node:*'],
  },
  {
    from: 'src/proxy/',
    may: ['src/lib/', 'src/protocol/', 'src/security/', 'src/dns/', 'src/proxy/'],
    packages: ['dns-packet', 'node:*'],
  },
  {
    from: 'agent/static/',
    may: ['src/lib/errors.ts', 'agent/files.ts', 'agent/runtimes/entries.ts', 'agent/static/'],
    packages: ['mrmime', 'node:*'],
  },
  {
    from: 'agent/typescript/',
    may: ['src/protocol/', 'agent/typescript/'],
    packages: ['@swc/wasm-typescript', 'node:*'],
  },
  {
    from: 'agent/',
    may: [
      'src/lib/',
      'src/packing/',
      'src/protocol/',
      'src/client/',
      'src/discovery/',
      'src/dns/',
      'src/security/',
      'src/tunnels/',
      'agent/',
    ],
    packages: ['ws', 'node:*'],
  },
  {
    from: 'tui/model/',
    may: ['src/lib/', 'src/protocol/', 'src/views/text.ts', 'src/views/gpu-text.ts', 'tui/model/'],
    packages: [],
  },
  {
    from: 'tui/',
    may: ['src/lib/', 'src/protocol/', 'src/client/', 'tui/'],
    packages: [
      'blessed/lib/program.js',
      'node:fs',
      'node:os',
      'node:path',
      'node:child_process',
      'node:events',
      'node:stream',
      'node:tty',
    ],
  },
  {
    from: 'src/offline/',
    may: ['src/', 'raft/'],
    packages: ['node:*'],
  },
  {
    from: 'src/server/metrics.ts',
    may: ['src/peer/', 'src/observe/', 'src/transport/'],
    packages: [],
  },
  {
    from: 'src/server/proxy-metrics.ts',
    may: ['src/gateway/', 'src/observe/', 'src/protocol/'],
    packages: [],
  },
  { from: 'src/server/api-listener.ts', may: ['src/lib/'], packages: ['fastify', 'node:net'] },
  {
    from: 'src/server/address-changes.ts',
    may: ['src/discovery/', 'src/lib/', 'src/server/peer/peer.ts', 'src/transport/', 'raft/types.ts'],
    packages: [],
  },
  { from: 'src/main.ts', may: ['src/programs.ts'], packages: ['node:fs', 'node:url'] },
  { from: 'src/server/main.ts', may: ['src/', 'raft/'], packages: ['node:*'] },
  { from: 'src/server/security/wiring.ts', may: ['src/'], packages: [] },
  { from: 'src/features/autoscaling/wiring.ts', may: ['src/'], packages: [] },
  { from: 'src/features/certificates/wiring.ts', may: ['src/'], packages: ['node:timers/promises'] },
  {
    from: 'src/programs.ts',
    may: ['src/cli/', 'src/lib/', 'src/server/main.ts', 'src/offline/', 'agent/', 'tui/main.ts'],
    packages: ['node:*', 'clipanion'],
  },
  {
    from: 'web/',
    may: [
      'src/lib/',
      'src/protocol/',
      'src/client/',
      'src/views/schema-path.ts',
      'src/views/text.ts',
      'src/views/gpu-text.ts',
      'tui/model/',
      'src/views/live/feed.ts',
      'src/views/live/failure-text.ts',
      'web/',
    ],
    packages: [
      'preact',
      'preact/hooks',
      'uplot',
      'uplot/dist/uPlot.min.css',
      'yaml',
      '@xterm/xterm',
      '@xterm/xterm/css/xterm.css',
      '@xterm/addon-fit',
    ],
  },
  { from: 'bench/', may: everything, packages: ['*'] },
  { from: 'test/', may: everything, packages: ['*'] },
];

function filesUnder(folder: string): string[] {
  const entries = readdirSync(join(root, folder), { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => entry.isFile() && /\.tsx?$/.test(entry.name))
    .map((entry) => relative(root, join(entry.parentPath, entry.name)))
    .toSorted();
}

const present = readdirSync(root);
const files = sourceFolders
  .filter((folder) => present.includes(folder))
  .flatMap((folder) => filesUnder(folder));
const textOf = (file: string): string => readFileSync(join(root, file), 'utf8');

/** Every specifier of a static or dynamic import or re-export, with its line. */
function importsOf(text: string): { readonly specifier: string; readonly line: number }[] {
  const pattern =
    /(?:^|\n)[ \t]*(?:import|export)\b[^'"`;]*?from\s*['"]([^'"]+)['"]|(?<!['"])\bimport\s*\(?\s*['"]([^'"]+)['"]/g;
  return [...text.matchAll(pattern)].map((match) => ({
    specifier: match[1] ?? match[2] ?? '',
    line: text.slice(0, match.index + match[0].length).split('\n').length,
  }));
}

function judgeImport(file: string, specifier: string): string | undefined {
  const rule = rules.find((candidate) => file.startsWith(candidate.from));
  if (rule === undefined) return 'no rule speaks of this file: add one to the table';
  if (specifier.startsWith('.')) {
    if (!/\.(tsx?|css|svg)$/.test(specifier)) return 'a relative import ends in .ts';
    const target = relative(root, resolve(root, dirname(file), specifier));
    if (rule.may.some((prefix) => target.startsWith(prefix))) return undefined;
    return `${rule.from} may import ${rule.may.join(', ')}: take the value as an argument, or move it down`;
  }
  const allowed = rule.packages.some(
    (name) => name === '*' || name === specifier || (name === 'node:*' && specifier.startsWith('node:')),
  );
  return allowed ? undefined : `${rule.from} may use [${rule.packages.join(', ')}]: put it behind a port`;
}

test('imports go one way', () => {
  const broken = files.flatMap((file) =>
    importsOf(textOf(file)).flatMap(({ specifier, line }) => {
      const why = judgeImport(file, specifier);
      return why === undefined ? [] : [`${file}:${line} imports ${specifier}. ${why}`];
    }),
  );
  expect(broken).toEqual([]);
});

test('the import rule finds what is forbidden', () => {
  expect(judgeImport('raft/raft.ts', 'node:fs')).toMatch(/port/);
  expect(judgeImport('raft/raft.ts', '../src/server/peer/driver.ts')).toMatch(/may import/);
  expect(judgeImport('src/server/state/state.ts', '../storage/codec.ts')).toMatch(/may import/);
  expect(judgeImport('src/lib/clock.ts', './assert')).toMatch(/ends in \.ts/);
  expect(judgeImport('raft/raft.ts', '../src/lib/prng.ts')).toBeUndefined();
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

/** `file` and all that it imports, types included, each with the file that imports it. */
function importedBy(file: string): ReadonlyMap<string, string> {
  const importers = new Map([[file, '']]);
  for (const importer of importers.keys()) {
    for (const { specifier } of importsOf(textOf(importer))) {
      if (!specifier.startsWith('.')) continue;
      const target = relative(root, resolve(root, dirname(importer), specifier));
      if (!importers.has(target)) importers.set(target, importer);
    }
  }
  return importers;
}

test('the core of the client needs nothing of Node, however far it imports', () => {
  const core = importedBy('src/client/client.ts');
  const own = filesUnder('src/client').filter((file) => file !== 'src/client/index.ts'); // the entry for Node
  expect(own.filter((file) => !core.has(file))).toEqual([]);
  const found = [...core].flatMap(([file, importer]) =>
    importsOf(textOf(file))
      .filter(({ specifier }) => isBuiltin(specifier))
      .map(({ specifier, line }) => `${file}:${line} imports ${specifier}, and ${importer} imports it`),
  );
  expect(found).toEqual([]);
  const nodeGlobal = /\bBuffer\b|\bNodeJS\.|\bprocess\.\w|\bsetImmediate\b/;
  expect([...core.keys()].filter((file) => nodeGlobal.test(textOf(file)))).toEqual([]);
  expect([...importedBy('src/client/index.ts').keys()]).toContain('src/platform/net/node-http.ts');
});

interface Ban {
  readonly where: (file: string) => boolean;
  readonly pattern: RegExp;
  readonly instead: string;
}

const replicated = (file: string): boolean => /^(raft|src\/state)\//.test(file);
const product = (file: string): boolean => !/^(test|bench)\//.test(file);

const bans: readonly Ban[] = [
  {
    where: (file) => replicated(file) || file.startsWith('src/control/') || file.startsWith('src/peer/'),
    pattern: /\bDate\.now\(|\bMath\.random\(|\bperformance\.|\bsetTimeout\(|\bsetInterval\(|\bsetImmediate\(/,
    instead: 'time and chance are passed in (src/lib/clock.ts, src/lib/prng.ts)',
  },
  {
    where: (file) => file.startsWith('tui/model/'),
    pattern: /\bDate\.now\(|\bperformance\.|\bsetTimeout\(|\bsetInterval\(|\bsetImmediate\(|\bawait\b/,
    instead: 'time is passed in with each input, and effects are answered (tui/model/model.ts)',
  },
  {
    where: replicated,
    pattern: /\.localeCompare\(|\bIntl\.|\btoLocale/,
    instead: 'compare by code units: every machine must agree',
  },
  { where: product, pattern: /\bMath\.random\(/, instead: 'take a generator as an argument' },
  {
    // Health checks, hooks, webhooks and proxies connect to the programs of users, containers have an engine on their machine, and a machine that joins
    // has nothing yet to prove who it is. A browser secures its WebSockets itself.
    where: (file) =>
      product(file) &&
      !/^(src\/lib\/(http|node-http|sockets)|src\/security\/(peer-call|dialling)|src\/proxy\/dialler|web\/session\/session|src\/plugins\/notify\/webhook|agent\/(checks\/loopback-probes|containers\/(engine|secret-call-main)|tunnels\/loopback|hooks\/request|network\/proxy-link))\.ts$/.test(
        file,
      ),
    pattern:
      /(?<![.#\w])(fetch|connect|createConnection)\(|\bnew WebSocket\(|\b(get|request)\b.* from 'node:https?'/,
    instead: 'open it by its endpoint (src/lib/endpoint.ts)',
  },
  {
    where: (file) => product(file) && file !== 'src/platform/pki/key-pairs.ts',
    pattern: /\bgenerateKey(Pair)?(Sync)?\b/,
    instead: 'use src/platform/pki/key-pairs.ts: a freshly generated KeyObject can deadlock the thread',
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
