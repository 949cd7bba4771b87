// Every suite of the checks: what it runs, and which changed paths select it. See docs/internals/testing.md.

export interface Suite {
  readonly name: string;
  /** When the landing tier runs it: always, never, or after a change below one of these paths or in one of `files`. */
  readonly landing: 'always' | 'never' | readonly string[];
  /** How many of the runner's slots it occupies. A `background` suite takes none, and must not depend on time. */
  readonly slots: number | 'background';
  /** The source of its counts: the exit status, vitest's JSON report, or a printed line `N passed, N failed`. */
  readonly report: 'status' | 'vitest' | 'printed';
  /** A shell command. `$ORION_TEST_SEED` is the seed of the run. */
  readonly command: string;
  /** The files and directories of vitest's project `long` that it runs. */
  readonly files?: readonly string[];
  /** A shell command that starts with the run, and must finish before the suite starts. */
  readonly prepare?: string;
  /** Replaces the runner's time limit, in the format of timeout(1). */
  readonly timeout?: string | undefined;
  /** Keeps NODE_EXTRA_CA_CERTS, which slows every start of Node (test/authorities.ts). */
  readonly usesRegistry?: true;
}

/** Real clusters wait for up to half of their time, so four at once keep two cores busy. */
export const slotsMax = 4;
/** The test files of one suite that run at once. */
const workersMax = 3;

/** A change to one of these selects every suite that has paths. */
export const sharedPaths: readonly string[] = ['package-lock.json', 'tsconfig.json', 'test/vitest.config.ts'];

type Landing = Suite['landing'];

function staticCheck(name: string, script: string): Suite {
  return { name, landing: 'always', slots: 1, report: 'status', command: `npm run -s ${script}` };
}

function tests(name: string, landing: Landing, files: readonly string[], slots = 1): Suite {
  // The flag --maxWorkers does not override the setting of a project.
  const workers = `env VITEST_MAX_WORKERS=${Math.min(slots, workersMax)}`;
  const vitest = `${workers} node_modules/.bin/vitest run --config test/vitest.config.ts --project long`;
  return { name, landing, slots, report: 'vitest', command: `${vitest} ${files.join(' ')}`, files };
}

function withVariable(variable: string, suite: Suite): Suite {
  return { ...suite, command: `env ${variable} ${suite.command}` };
}

function program(name: string, landing: Landing, main: string, slots: Suite['slots'] = 1): Suite {
  return { name, landing, slots, report: 'printed', command: `node dist/test/${main}` };
}

function search(name: string, landing: Landing, main: string): Suite {
  return program(name, landing, main, 'background');
}

/** The test files of one directory, from their names separated by white space. */
function filesIn(directory: string, names: string): string[] {
  return names.split(/\s+/).map((name) => `test/${directory}/${name}.test.ts`);
}

const consensus = ['raft/', 'src/server/peer/'];
const storage = ['src/server/storage/'];
const network = ['src/server/transport/', 'src/platform/discovery/', 'src/platform/net/'];
const wholePeer = [...consensus, ...storage, 'src/server/state/', 'src/server/control/', 'test/sim/'];
const installer = ['src/cli/install/'];

/** Suites start in this order, so long ones come before short ones of the same size. */
export const suites: readonly Suite[] = [
  staticCheck('types', 'types'),
  staticCheck('lint', 'lint'),
  staticCheck('dead-code', 'dead'),
  staticCheck('format', 'format:check'),
  { name: 'short', landing: 'always', slots: slotsMax, report: 'vitest', command: 'npm test --' },
  tests(
    'features',
    'always',
    [
      ...filesIn(
        'e2e',
        `access apps certificates cli-reading disaster git-follow health hooks idle jobs joining locked main-job members metrics names releases
         nodes pipelines plugins released-installed restored-machine rollouts scale-to-zero secrets settings snapshots start-compose triggers tui tunnels upgrades`,
      ),
      ...filesIn('hosts', 'traffic'),
      ...filesIn('web', 'bundle open'),
      'test/web/units/',
    ],
    slotsMax,
  ),

  program(
    'upgrade',
    [
      'src/model/',
      'src/protocol/',
      'src/server/state/',
      'src/server/transport/',
      ...storage,
      'src/platform/helper-programs.ts',
      'agent/replicas/',
      'agent/session/',
      'test/released/',
      'test/upgrade/',
    ],
    'upgrade/main.js --pairs 0',
    slotsMax, // beside other suites, an agent may need over 10 s to restart, and loses its replicas
  ),
  {
    // It takes no slot: the other suites are its load.
    ...program(
      'soak',
      'never',
      'hosts/soak-main.js --minutes ${SOAK_MINUTES:-60} --seed $ORION_TEST_SEED',
      0,
    ),
    timeout: '75m',
  },
  tests(
    'apps',
    [
      'agent/',
      'src/cli/project/',
      'src/importing/',
      'src/features/volumes/',
      'src/proxy/',
      'examples/homelab/',
    ],
    ['test/apps/'],
    2,
  ),
  tests(
    'builds',
    ['agent/builds/', 'agent/images/', 'src/features/builds/', 'src/platform/engine/'],
    ['test/builds/'],
  ),
  program('chaos-broken', 'never', 'chaos/main.js --broken all'),
  program('chaos-address', 'never', 'chaos/main.js --scenario shared-address'),
  program('chaos-alerts', 'never', 'chaos/main.js --scenario alerts'),
  program('chaos-volumes', 'never', 'chaos/main.js --scenario volumes'),
  program(
    'chaos-volumes-brief',
    ['agent/volumes/', 'src/features/volumes/', 'src/server/control/volumes/', 'test/chaos/'],
    'chaos/main.js --scenario volumes-brief',
  ),
  program('events', 'never', 'events/main.js --events 400'),
  program('chaos', [...consensus, 'src/server/transport/', 'test/chaos/'], 'chaos/main.js --seconds 240'),
  {
    ...program(
      'package',
      [
        'package.json',
        'tsconfig.client.json',
        'src/tooling/',
        'src/platform/helper-programs.ts',
        'test/package/',
      ],
      'package/main.js',
    ),
    usesRegistry: true,
  },
  tests(
    'recovery',
    [...consensus, ...storage, 'src/server/offline/', 'src/server/main.ts', 'src/platform/logging/'],
    filesIn('e2e', 'damaged-log differing disk-faults old-copy own-log quorum rehearse rotten-bits watchdog'),
  ),
  program('fuzz', 'never', 'fuzz/main.js --runs 500'),
  tests('simulators', wholePeer, [
    ...filesIn('raft', 'members-chaos mending-chaos snapshot-chaos'),
    ...filesIn('sim', 'exhaustive mutations sim'),
    ...filesIn('sim/whole', 'alerts failover mutations schedules survival whole'),
  ]),
  tests(
    'dashboard',
    ['web/', 'src/views/', 'src/proxy/http/upstreams/', 'test/web/'],
    filesIn('web', 'dashboard route session volumes'),
  ),
  tests(
    'clusters',
    ['src/features/federation/', 'src/client/', 'src/cli/', 'src/views/', 'tui/', 'web/'],
    filesIn('web', 'clusters'),
  ),
  tests(
    'dashboard-tasks',
    ['web/', 'src/views/', 'src/importing/', 'src/features/git/', 'test/web/'],
    ['test/web/tasks/'],
  ),
  withVariable('ROLLOUTS=5', tests('hosts-rollouts', 'never', filesIn('hosts', 'rollouts'))),
  { ...withVariable('COPIES=200', tests('copies-200', 'never', ['test/pausing/copies.test.ts'])), files: [] },
  {
    ...withVariable('COPIER_RUNS=150 CRASH_STRIDE=1', tests('copier-all', 'never', ['test/copier/'])),
    files: [],
  },
  { ...withVariable('FILE_MIB=1024', tests('files-1gb', 'never', ['test/models/files.test.ts'])), files: [] },
  tests('postgres-backup', 'never', filesIn('hosts', 'postgres-backup')),
  withVariable('CHANGES=1', tests('hosts-changes', 'never', filesIn('hosts', 'changes'))),
  tests(
    'api',
    ['src/server/api/', 'src/protocol/', 'src/features/', 'src/client/', 'src/lib/'],
    ['test/contract/', 'test/fuzz/', ...filesIn('e2e', 'refusals register-load')],
  ),
  tests('install', installer, filesIn('hosts', 'install'), 2), // four machines boot at once
  {
    ...tests('release', ['src/tooling/', 'test/release/'], filesIn('release', 'files')),
    usesRegistry: true,
  },
  {
    ...tests('release-platforms', 'never', filesIn('release', 'arm64 containers kube-apiserver')),
    usesRegistry: true,
  },
  tests(
    'compose',
    ['src/cli/project/', 'src/importing/', 'src/model/', 'test/importing/'],
    ['test/compose/'],
  ),
  tests('security', ['src/server/security/', 'src/platform/pki/'], filesIn('e2e', 'lock')),
  tests(
    'network',
    [...network, 'src/platform/resolver/', 'src/features/address/', 'agent/network/', 'test/hosts/'],
    [
      ...filesIn('e2e', 'addresses host-names'),
      ...filesIn('hosts', 'addresses hosts published-ports shared-address'),
    ],
  ),
  tests(
    'pausing',
    ['agent/volumes/', 'agent/runtimes/', 'agent/checks/', 'test/pausing/'],
    ['test/pausing/'],
  ),
  tests(
    'gitea',
    [
      'agent/git/',
      'src/cli/commands/git/',
      'src/cli/deploy/',
      'src/features/git/',
      'src/platform/git/',
      'test/gitea/',
    ],
    ['test/gitea/'],
  ),
  tests(
    'volumes',
    ['agent/', 'src/features/', 'src/model/volumes/', 'src/server/', 'test/volumes/'],
    ['test/volumes/'],
  ),
  tests(
    'copier',
    ['agent/volumes/copier/', 'agent/volumes/directories.ts', 'test/copier/'],
    ['test/copier/'],
  ),
  tests(
    'monitoring',
    ['agent/', 'examples/grafana/', 'src/features/', 'src/proxy/', 'src/server/', 'test/monitoring/'],
    ['test/monitoring/'],
  ),
  tests(
    'models',
    ['agent/', 'src/cli/', 'src/features/', 'src/proxy/', 'src/server/', 'examples/models/', 'test/models/'],
    ['test/models/'],
  ),
  tests(
    'vscode',
    ['vscode/', 'src/cli/', 'src/client/', 'src/platform/net/', 'src/tooling/', 'src/views/', 'test/vscode/'],
    filesIn('vscode', 'editor'),
    2,
  ),
  tests('wasm', ['agent/runtimes/', 'examples/wasm/', 'src/tooling/', 'test/wasm/'], ['test/wasm/'], 2),
  tests(
    'federation',
    ['src/features/federation/', 'src/server/api/', 'src/platform/pki/', 'src/client/', 'test/federation/'],
    filesIn('hosts', 'federation'),
    2,
  ),
  tests('proxy', ['src/proxy/', 'agent/network/'], filesIn('e2e', 'proxy-takeover')),
  tests(
    'cli',
    ['src/cli/', 'src/views/', 'tui/'],
    filesIn('e2e', 'cli-edit cli-env cli-jobs cli-members git-push tui-failures'),
  ),
  tests(
    'agent',
    ['agent/', 'src/server/dispatcher/', 'src/platform/process/'],
    filesIn('e2e', 'agents run-as'),
  ),
  tests(
    'git-fetch',
    ['agent/git/', 'src/platform/git/', 'src/platform/tar/', 'test/agent/git/'],
    filesIn('e2e', 'git-agent git-sources'),
  ),
  tests(
    'storage',
    [...storage, 'src/platform/fs/'],
    ['test/bitflip/', 'test/crash/', ...filesIn('storage', 'state-crash state-damage')],
  ),
  {
    ...program(
      'machines',
      [
        ...installer,
        'agent/runtimes/containers/',
        'agent/users/',
        'src/features/releases/',
        'src/features/upgrades/',
        'agent/upgrades/',
        'test/machines/',
      ],
      'machines/main.js fresh upgrade release',
      slotsMax,
    ),
    prepare: 'test/machines/machines.sh build',
    usesRegistry: true,
  },
  {
    ...program('getting-started', 'never', 'machines/main.js getting-started', slotsMax),
    prepare: 'test/machines/machines.sh build',
    usesRegistry: true,
  },

  search('mutants-whole-1', 'never', 'sim/gate-main.js --only whole: --shard 1/2'),
  search('mutants-whole-2', 'never', 'sim/gate-main.js --only whole: --shard 2/2'),
  search('mutants-core', 'never', 'sim/gate-main.js --without whole:'),
  search('bitflip', [...storage, 'test/bitflip/'], 'bitflip/main.js --seed $ORION_TEST_SEED'),
  search('sim', ['raft/', 'test/sim/'], 'sim/main.js --fresh --seeds 500'),
  search(
    'crash',
    [...storage, 'test/crash/'],
    'crash/main.js --scripts 2 --cuts 100 --seed $ORION_TEST_SEED',
  ),
  search('sim-volumes-long', 'never', 'sim/whole/volumes/main.js --seeds 216 --from 109'),
  search(
    'sim-volumes',
    ['src/model/volumes/', 'src/features/volumes/', 'src/server/control/volumes/', 'test/sim/whole/'],
    'sim/whole/volumes/main.js',
  ),
  search('sim-whole', wholePeer, 'sim/whole/main.js --seeds 20 --from $ORION_TEST_SEED'),
];
