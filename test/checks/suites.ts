// Every suite of the checks: those of the landing tier, and the six groups. See docs/internals/testing.md.

import {
  allCores,
  filesIn,
  type Group,
  needing,
  program,
  search,
  staticCheck,
  type Suite,
  tests,
  withCores,
  withSizes,
} from './suite.ts';

/** The searches run in both places: briefly in the landing tier, and at length in their group. */
const sim = (seeds: number) => search('sim', `sim/main.js --fresh --seeds ${seeds}`);
const simWhole = (seeds: number) =>
  search('sim-whole', `sim/whole/main.js --seeds ${seeds} --from $ORION_TEST_SEED`);
const simVolumes = (seeds: number | string) =>
  search('sim-volumes', `sim/whole/volumes/main.js --seeds ${seeds}`);
const simLeases = (seeds: number) =>
  search('sim-leases', `sim/whole/volumes/main.js --leases --seeds ${seeds}`);
const simMirrors = (seeds: number) => search('sim-mirrors', `sim/whole/mirrors/main.js --seeds ${seeds}`);
const simLife = (size: string) => search('sim-life', `life/main.js ${size} --from $ORION_TEST_SEED`);
const crash = (size: string) => search('crash', `crash/main.js ${size} --seed $ORION_TEST_SEED`);

/** The seed is arbitrary, but the same in every run: a change must not fail to land because a search found an unrelated bug. */
const brief = (suite: Suite): Suite => ({ ...suite, name: `brief-${suite.name}`, seed: 2_830_216_581 });

const journey = (name: string): Suite => ({
  ...withCores(1, tests(`journey-${name}`, filesIn('journeys', name))),
  repeatsFailure: true,
});

/** vitest runs three files at once, and some tests of real processes fail without CPU time. */
const npmTests = (name: string, script: string, budgetMinutes: number): Suite => ({
  name,
  cores: allCores,
  report: 'vitest',
  command: `npm ${script} --`,
  budgetMinutes,
});

/** With `npm ci`, the build and the installation of programs. */
export const landingBudgetMinutes = 20;

/** In the order of the queue. A new feature adds a step to a journey, not a suite. */
export const landingTier: readonly Suite[] = [
  needing('acme promtool', npmTests('short', 'test', 3)),
  needing('acme delay podman promtool runtimes venv', npmTests('integration', 'run test:integration', 5)),
  needing('podman restic', { ...program('upgrade', 'upgrade/main.js', allCores), repeatsFailure: true }),
  needing('podman postgres restic', journey('data')),
  needing('chromium podman', journey('delivery')),
  journey('control'),
  staticCheck('lint', 'npm run -s lint'),
  staticCheck('types', 'npm run -s types'),
  staticCheck('dead-code', 'npm run -s dead'),
  staticCheck('format', 'npm run -s format:check'),
  ...[
    simVolumes(50),
    simLeases(6),
    simMirrors(6),
    simWhole(6),
    simLife('--seeds 10'),
    sim(150),
    crash('--scripts 1 --cuts 20'),
  ].map(brief),
];

const group = (name: string, suites: readonly Suite[]): Group => ({ name, suites });

/** These suites share the folder in which released data is unpacked (test/released/home.ts). */
const withFixtures = (suite: Suite): Suite => ({ ...suite, lock: 'released' });

/** These suites share the disks of their machines. */
const onMachines = (suite: Suite) =>
  needing('debootstrap podman postgres redis restic', {
    ...suite,
    lock: 'machines',
    usesRegistry: true,
  });

const machines = (name: string, scenarios: string, cores = 1) =>
  onMachines(program(name, `machines/main.js ${scenarios}`, cores));

/** An emulated machine, whose nodes count as down if it gets no CPU for a few seconds. */
const onDebianKernel = (name: string, options = ''): Suite =>
  needing('debian-kernel podman', {
    ...program(name, `debian/main.js ${name} ${options}`.trim(), allCores),
    timeout: '75m',
  });

/** Repeats tests of Podman's suites, to which their files belong, on another engine (test/apps/engine-name.ts). */
function onEngine(engine: string, name: string, files: readonly string[], workers = 1): Suite {
  const suite = tests(`${name}-${engine}`, [...files, ...filesIn('apps', 'engine')], workers);
  return { ...suite, command: `env ORION_TEST_ENGINE=${engine} ${suite.command}`, files: [] };
}

/** Generated projects, with Compose as their oracle. */
function oracle(engine: string, seeds: readonly [number, number]): Suite {
  const suite = program(
    `oracle-${engine}`,
    'oracle/main.js --seeds $SEEDS --from $ORION_TEST_SEED',
    allCores,
  );
  const command = `env ORION_TEST_ENGINE=${engine} ${suite.command}`;
  return needing(`compose podman ${engine}`, { ...suite, command, sizes: { SEEDS: seeds }, timeout: '180m' });
}

const appPrograms = 'caddy compose gitea haproxy nginx podman postgres redis registry restic traefik';

export const groups: readonly Group[] = [
  group('consensus', [
    needing('delay', program('chaos-broken', 'chaos/main.js --broken all')),
    needing('delay', program('chaos', 'chaos/main.js --seconds 240')),
    tests(
      'recovery',
      filesIn(
        'e2e',
        'damaged-log differing disaster disk-faults old-copy own-log quorum rehearse rotten-bits takeover watchdog',
      ),
    ),
    tests('peers', filesIn('e2e', 'failover idle joining members restored-machine snapshots')),
    withCores(
      1,
      tests('simulators', [
        ...filesIn('raft', 'members-chaos mending-chaos snapshot-chaos'),
        ...filesIn('sim', 'exhaustive mutations sim'),
        ...filesIn('sim/whole', 'alerts apps failover mutations schedules survival takeover whole'),
      ]),
    ),
    search('mutants-whole', 'sim/gate-main.js --only whole:'),
    search('mutants-core', 'sim/gate-main.js --without whole: --without life:'),
    sim(500),
    simWhole(20),
  ]),

  group('data', [
    needing(
      'drbd podman postgres restic restic-current uml',
      program('sync', 'sync/main.js --life', allCores),
    ),
    needing('drbd podman postgres uml', {
      ...withSizes(
        { FAULTS: [13, 52] },
        program('sync-faults', 'sync/main.js --faults $FAULTS --seed $ORION_TEST_SEED', allCores),
      ),
      timeout: '75m',
    }),
    needing('drbd podman postgres uml', program('sync-upgrade', 'sync/main.js --upgrade', allCores)),
    needing('drbd uml', program('sync-released', 'sync/released-main.js 0.4.0', allCores)),
    ...['ext4 --upgrade --outages', 'xfs', 'btrfs'].map((words) =>
      needing(
        'drbd file-systems uml',
        program(`sync-cuts-${words.split(' ')[0]}`, `sync/cuts-main.js ${words}`, allCores),
      ),
    ),
    ...['zfs-cloning', 'zfs-plain'].map((name) =>
      withSizes({ CUTS: [2, 12] }, onDebianKernel(name, '--cuts $CUTS --seed $ORION_TEST_SEED')),
    ),
    onDebianKernel('shares'),
    program('chaos-volumes', 'chaos/main.js --scenario volumes'),
    needing(
      'file-systems',
      withSizes({ COPIER_RUNS: [16, 150], CRASH_STRIDE: [20, 1] }, tests('copier', ['test/copier/'])),
    ),
    needing(
      'file-systems podman postgres',
      withSizes({ COPIES: [24, 200] }, tests('pausing', ['test/pausing/'])),
    ),
    needing('file-systems rest-server restic restic-current', tests('volumes', ['test/volumes/'], 2)),
    needing('podman postgres restic', tests('postgres-backup', filesIn('hosts', 'postgres-backup'))),
    withCores(
      1,
      withFixtures(
        tests('storage', ['test/bitflip/', 'test/crash/', ...filesIn('storage', 'state-crash state-damage')]),
      ),
    ),
    withSizes({ SEEDS: [275, 675] }, simVolumes('$SEEDS')),
    simLeases(120),
    simMirrors(100),
    search('bitflip', 'bitflip/main.js --seed $ORION_TEST_SEED'),
    crash('--scripts 2 --cuts 100'),
  ]),

  group('apps', [
    // Five apps start, pause and recover at once.
    needing(
      'compose docker real-apps registry',
      onMachines(program('real-apps', 'real-apps/main.js compose journey', allCores)),
    ),
    needing(
      'compose docker real-apps registry restic-current traefik',
      onMachines({
        ...program('house', 'real-apps/main.js house getting-started', allCores),
        timeout: '75m',
      }),
    ),
    needing(appPrograms, { ...tests('apps-podman', ['test/apps/'], 2), timeout: '75m' }),
    ...['podman-5', 'docker'].map((engine) =>
      needing(`${engine} ${appPrograms}`, {
        // Without the file that starts no container. The flag --exclude does not override the setting of a project.
        ...onEngine(engine, 'apps', ['$(ls test/apps/*.test.ts | grep -v /processes)'], 2),
        timeout: '75m',
      }),
    ),
    // Docker's second image store differs only in how it keeps images.
    needing(
      `docker ${appPrograms}`,
      onEngine(
        'docker-containerd',
        'images',
        filesIn('apps', 'adopt git-push pushed-images revisions unused-images updates'),
      ),
    ),
    needing('podman', tests('builds-podman', ['test/builds/'])),
    ...['docker', 'docker-containerd'].map((engine) =>
      needing('docker podman', onEngine(engine, 'builds', ['test/builds/'])),
    ),
    needing('podman runtimes', program('events', 'events/main.js --events 400')),
    needing(
      'chromium file-systems podman venv',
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
    withSizes({ SEEDS: [200, 1_000] }, simLife('--seeds $SEEDS')),
    search('mutants-life', 'sim/gate-main.js --only life:'),
    needing('podman registry restic compose', {
      ...withSizes({ LIVES: [2, 8] }, tests('life', filesIn('life/real', 'lives'))),
      timeout: `${120 + Number(process.env['LIFE_MINUTES'] ?? 0)}m`,
    }),
    needing('compose', tests('compose', ['test/compose/'])),
    oracle('docker', [20, 200]),
    oracle('podman-5', [10, 50]),
  ]),

  group('network', [
    // It counts as no core: the other suites are its load.
    {
      ...program('soak', 'hosts/soak-main.js --minutes $SOAK_MINUTES --seed $ORION_TEST_SEED', 0),
      sizes: { SOAK_MINUTES: [5, 60] },
      timeout: '75m',
    },
    program('chaos-alerts', 'chaos/main.js --scenario alerts', 0.25),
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
        ...filesIn('web', 'bundle dashboard devices open route session volumes'),
        'test/web/recorded/',
        'test/web/units/',
      ]),
    ),
    needing('chromium podman registry restic', tests('dashboard-tasks', ['test/web/tasks/'])),
    tests(
      'cli',
      filesIn(
        'e2e',
        'cli-edit cli-env cli-jobs cli-members cli-reading cli-terminal cli-writes dev output tui tui-failures',
      ),
    ),
    needing('chromium llama', withSizes({ FILE_MIB: [64, 1024] }, tests('models', ['test/models/']))),
    needing(
      'chromium git-lfs gitea',
      tests('git', ['test/gitea/', ...filesIn('e2e', 'git-agent git-follow git-push git-sources')]),
    ),
    tests('api', ['test/contract/', 'test/fuzz/', ...filesIn('e2e', 'oidc refusals register-load')]),
    program('fuzz', 'fuzz/main.js --runs 500'),
    needing('chromium', tests('clusters', filesIn('web', 'clusters'))),
    needing('chromium code-server', tests('vscode', filesIn('vscode', 'editor'), 2)),
    needing('actionlint', staticCheck('workflow', '"$ORION_TEST_PROGRAMS/actionlint/bin/actionlint"')),
    needing('jco', tests('wasm', ['test/wasm/'], 2)),
  ]),

  group('installed', [
    { ...program('package', 'package/main.js'), usesRegistry: true },
    { ...tests('release', filesIn('release', 'files')), usesRegistry: true },
    tests('install', filesIn('hosts', 'install'), 2), // four machines boot at once
    tests('takeover', filesIn('hosts', 'takeover'), 2),
    needing('arm64 compose kubernetes podman', {
      ...tests('release-platforms', filesIn('release', 'arm64 containers kube-apiserver')),
      usesRegistry: true,
    }),
    needing(
      'restic',
      withFixtures(tests('releases', filesIn('e2e', 'released-installed releases upgrades'))),
    ),
    // Alone: next to other suites, an agent may need over 10 s to restart, and loses its replicas.
    needing('podman restic', {
      ...program('upgrade-older', 'upgrade/main.js --older', allCores),
      usesRegistry: true,
    }),
    machines('machines', 'fresh upgrade'),
    machines('machines-release', 'release'),
    // This one and `kernel` fail if an agent gets no CPU for a few seconds.
    machines('machines-previous', 'previous', allCores),
    machines('machines-older', 'older', allCores),
    needing('compose docker', machines('machines-protect', 'protect protect-podman')),
    needing('docker', machines('machines-everyday', 'everyday firewalls')),
    machines('machines-networks', 'networks'),
    machines('machines-access', 'access'),
    needing('compose docker registry', machines('machines-ports', 'ports', allCores)),
    needing('chromium compose docker registry', machines('machines-dashboard', 'dashboard')),
    needing('debootstrap docker postgres uml', machines('kernel', 'kernel', allCores)),
  ]),
];
