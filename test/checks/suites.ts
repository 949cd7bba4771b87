// Every suite of the checks: the stages of the landing tier, and the six groups. See docs/internals/testing.md.

import {
  filesIn,
  needing,
  program,
  search,
  slotsMax,
  staticCheck,
  type Stage,
  tests,
  withSizes,
} from './suite.ts';

/** The searches run in both places: briefly in the landing tier, and at length in their group. */
const sim = (seeds: number) => search('sim', `sim/main.js --fresh --seeds ${seeds}`);
const simWhole = (seeds: number) =>
  search('sim-whole', `sim/whole/main.js --seeds ${seeds} --from $ORION_TEST_SEED`);
const simVolumes = (seeds: number | string) =>
  search('sim-volumes', `sim/whole/volumes/main.js --seeds ${seeds}`);
const simMirrors = (seeds: number) => search('sim-mirrors', `sim/whole/mirrors/main.js --seeds ${seeds}`);
const crash = (size: string) => search('crash', `crash/main.js ${size} --seed $ORION_TEST_SEED`);

/** Two run at once. */
const journey = (name: string) => tests(`journey-${name}`, filesIn('journeys', name), slotsMax / 2);

/** The budget of `.ci/run` for `npm ci`, the build and the programs of the landing tier. */
export const installBudgetMinutes = 3;

/** One stage starts when the one before it has ended. A new feature adds a step to a journey, not a suite. */
export const landingTier: readonly Stage[] = [
  {
    name: 'static',
    budgetMinutes: 2,
    suites: [
      staticCheck('lint', 'lint'),
      staticCheck('types', 'types'),
      staticCheck('dead-code', 'dead'),
      staticCheck('format', 'format:check'),
    ],
  },
  {
    name: 'npm test',
    budgetMinutes: 5,
    suites: [
      needing('acme delay podman promtool runtimes venv', {
        name: 'short',
        slots: slotsMax,
        report: 'vitest',
        command: 'npm test --',
      }),
    ],
  },
  {
    name: 'searches',
    budgetMinutes: 2,
    suites: [simVolumes(50), simMirrors(6), simWhole(6), sim(150), crash('--scripts 1 --cuts 20')],
  },
  {
    name: 'journeys',
    budgetMinutes: 5,
    repeatsFailures: true,
    suites: [
      needing('podman postgres restic', journey('data')),
      journey('control'),
      needing('chromium podman', journey('delivery')),
    ],
  },
  {
    name: 'upgrade',
    budgetMinutes: 3,
    repeatsFailures: true,
    suites: [needing('podman restic', program('upgrade', 'upgrade/main.js', slotsMax))],
  },
];

const group = (name: string, suites: Stage['suites']): Stage => ({ name, budgetMinutes: 25, suites });

const machines = (name: string, scenarios: string) =>
  needing('debootstrap podman postgres redis restic', {
    ...program(name, `machines/main.js ${scenarios}`, slotsMax),
    prepare: 'test/machines/machines.sh build',
    usesRegistry: true,
  });

/** Repeats a directory on Docker (test/apps/engine-name.ts), without the file that starts no container. Its files belong to Podman's suite. */
function onDocker(engine: string, directory: string, slots: number) {
  // The flag --exclude does not override the setting of a project.
  const files = `$(ls test/${directory}/*.test.ts test/apps/engine.test.ts | grep -v /processes)`;
  const suite = tests(`${directory}-${engine}`, [files], slots);
  return { ...suite, command: `env ORION_TEST_ENGINE=${engine} ${suite.command}`, files: [] };
}

/** Suites start in this order, so long ones come before short ones of the same size. */
export const groups: readonly Stage[] = [
  group('consensus', [
    needing('delay', program('chaos-broken', 'chaos/main.js --broken all')),
    needing('delay', program('chaos', 'chaos/main.js --seconds 240')),
    tests(
      'recovery',
      filesIn(
        'e2e',
        'damaged-log differing disaster disk-faults old-copy own-log quorum rehearse rotten-bits watchdog',
      ),
    ),
    tests('peers', filesIn('e2e', 'failover idle joining members restored-machine snapshots')),
    tests('simulators', [
      ...filesIn('raft', 'members-chaos mending-chaos snapshot-chaos'),
      ...filesIn('sim', 'exhaustive mutations sim'),
      ...filesIn('sim/whole', 'alerts apps failover mutations schedules survival whole'),
    ]),
    search('mutants-whole', 'sim/gate-main.js --only whole:'),
    search('mutants-core', 'sim/gate-main.js --without whole:'),
    sim(500),
    simWhole(20),
  ]),

  group('data', [
    needing(
      'drbd podman postgres restic restic-current uml',
      program('sync', 'sync/main.js --life', slotsMax),
    ),
    needing('drbd podman postgres uml', {
      ...withSizes(
        { FAULTS: [13, 52] },
        program('sync-faults', 'sync/main.js --faults $FAULTS --seed $ORION_TEST_SEED', slotsMax),
      ),
      timeout: '75m',
    }),
    program('chaos-volumes', 'chaos/main.js --scenario volumes'),
    needing(
      'file-systems',
      withSizes({ COPIER_RUNS: [16, 150], CRASH_STRIDE: [10, 1] }, tests('copier', ['test/copier/'])),
    ),
    needing(
      'file-systems podman postgres',
      withSizes({ COPIES: [24, 200] }, tests('pausing', ['test/pausing/'])),
    ),
    needing('file-systems restic restic-current', tests('volumes', ['test/volumes/'], 2)),
    needing('podman postgres restic', tests('postgres-backup', filesIn('hosts', 'postgres-backup'))),
    tests('storage', ['test/bitflip/', 'test/crash/', ...filesIn('storage', 'state-crash state-damage')]),
    withSizes({ SEEDS: [275, 675] }, simVolumes('$SEEDS')),
    simMirrors(100),
    search('bitflip', 'bitflip/main.js --seed $ORION_TEST_SEED'),
    crash('--scripts 2 --cuts 100'),
  ]),

  group('apps', [
    needing('caddy compose gitea haproxy podman postgres redis registry restic traefik', {
      ...tests('apps-podman', ['test/apps/'], 2),
      timeout: '75m',
    }),
    ...['docker', 'docker-containerd'].map((engine) =>
      needing('caddy compose docker gitea haproxy podman postgres redis registry restic traefik', {
        ...onDocker(engine, 'apps', 2),
        timeout: '75m',
      }),
    ),
    needing('podman', tests('builds-podman', ['test/builds/'])),
    ...['docker', 'docker-containerd'].map((engine) =>
      needing('docker podman', onDocker(engine, 'builds', 1)),
    ),
    needing('podman runtimes', program('events', 'events/main.js --events 400')),
    needing(
      'chromium podman venv',
      tests(
        'workloads',
        filesIn(
          'e2e',
          `agents apps health hooks jobs main-job nodes pipelines plugins rollouts run-as scale-to-zero secrets settings
           start-compose triggers`,
        ),
        2,
      ),
    ),
    needing('compose', tests('compose', ['test/compose/'])),
  ]),

  group('network', [
    // It takes no slot: the other suites are its load.
    {
      ...program('soak', 'hosts/soak-main.js --minutes $SOAK_MINUTES --seed $ORION_TEST_SEED', 0),
      sizes: { SOAK_MINUTES: [5, 60] },
      timeout: '75m',
    },
    program('chaos-alerts', 'chaos/main.js --scenario alerts'),
    program('chaos-address', 'chaos/main.js --scenario shared-address'),
    withSizes({ ROLLOUTS: [2, 5] }, tests('hosts-rollouts', filesIn('hosts', 'rollouts'))),
    tests('hosts-changes', filesIn('hosts', 'changes')),
    needing(
      'delay podman',
      tests('hosts', [
        ...filesIn('e2e', 'addresses host-names'),
        ...filesIn('hosts', 'addresses hosts published-ports shared-address traffic'),
      ]),
    ),
    needing('acme', tests('security', filesIn('e2e', 'access certificates lock locked marks'))),
    tests('proxy', filesIn('e2e', 'names proxy-takeover tunnels')),
    tests('federation', filesIn('hosts', 'federation'), 2),
    needing(
      'otlp prometheus promtool',
      tests('monitoring', ['test/monitoring/', ...filesIn('e2e', 'metrics')]),
    ),
  ]),

  group('interfaces', [
    needing(
      'acme chromium zbar',
      tests('dashboard', [
        ...filesIn('web', 'bundle dashboard open route session volumes'),
        'test/web/units/',
      ]),
    ),
    needing('chromium podman registry restic', tests('dashboard-tasks', ['test/web/tasks/'])),
    tests(
      'cli',
      filesIn(
        'e2e',
        'cli-edit cli-env cli-jobs cli-members cli-reading cli-writes dev output tui tui-failures',
      ),
    ),
    needing('chromium llama', withSizes({ FILE_MIB: [64, 1024] }, tests('models', ['test/models/']))),
    needing(
      'git-lfs gitea',
      tests('git', ['test/gitea/', ...filesIn('e2e', 'git-agent git-follow git-push git-sources')]),
    ),
    tests('api', ['test/contract/', 'test/fuzz/', ...filesIn('e2e', 'refusals register-load')]),
    program('fuzz', 'fuzz/main.js --runs 500'),
    needing('chromium', tests('clusters', filesIn('web', 'clusters'))),
    needing('chromium code-server', tests('vscode', filesIn('vscode', 'editor'), 2)),
    needing('jco', tests('wasm', ['test/wasm/'], 2)),
  ]),

  group('installed', [
    { ...program('package', 'package/main.js'), usesRegistry: true },
    { ...tests('release', filesIn('release', 'files')), usesRegistry: true },
    tests('install', filesIn('hosts', 'install'), 2), // four machines boot at once
    needing('arm64 compose kubernetes podman', {
      ...tests('release-platforms', filesIn('release', 'arm64 containers kube-apiserver')),
      usesRegistry: true,
    }),
    needing('restic', tests('releases', filesIn('e2e', 'released-installed releases upgrades'))),
    // Alone: next to other suites, an agent may need over 10 s to restart, and loses its replicas.
    needing('podman', {
      ...program('upgrade-older', 'upgrade/main.js --older', slotsMax),
      usesRegistry: true,
    }),
    machines('machines', 'fresh upgrade'),
    machines('machines-release', 'release'),
    machines('machines-previous', 'previous'),
    needing('compose docker', machines('machines-protect', 'protect protect-podman')),
    needing('docker', machines('machines-everyday', 'everyday firewalls')),
    machines('machines-networks', 'networks'),
    machines('getting-started', 'getting-started'),
    needing('debootstrap docker postgres uml', machines('kernel', 'kernel')),
  ]),
];
