import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig, type Plugin, type TestProjectInlineConfiguration } from 'vitest/config';
import { withoutAuthorities } from './authorities.ts';
import { seedOr } from './seed.ts';

const root = fileURLToPath(new URL('..', import.meta.url));

/** The tests of the groups and journeys: those that start clusters, and searches through many seeds, cuts or damaged files. */
const long = [
  'test/{apps,bitflip,builds,compose,contract,copier,crash,e2e,fuzz,gitea,hosts,journeys,life/real,models,monitoring,pausing,release,volumes,web}/**/*.test.ts',
  'test/raft/*-chaos.test.ts',
  'test/wasm/*.test.ts',
  'test/sim/{exhaustive,mutations,sim}.test.ts',
  'test/sim/whole/{alerts,apps,failover,mutations,schedules,survival,takeover,whole}.test.ts',
  'test/storage/state-{crash,damage}.test.ts',
  'test/vscode/editor.test.ts',
];

/** Tests that start engines, runtimes, agents or servers. They run in the landing tier, but not in `npm test`. */
const integration = [
  'test/{agent,archives,chaos,checks,client,install,offline,package,plugins,proxy,released,security,transport}/**/*.test.ts',
  'test/cli/{exit,files,sources}.test.ts',
  'test/platform/{request,run}.test.ts',
  'test/tui/feed.test.ts',
];

const ignored = ['dist/**', 'node_modules/**'];

/** Tests share their processes, since loading the sources takes longer than most tests. These replace modules or change their process. */
const isolated = {
  short: [
    'test/cli/{contexts,dev}.test.ts',
    'test/peer/{driver-ticks,endings}.test.ts',
    'test/sim/whole/*.test.ts',
    'test/state/{hash-portions,new-feature,stored}.test.ts',
  ],
  integration: [
    'test/agent/{backup-turns,gpus,image-cleanup,runtimes,saved-rules,share-probe,workloads}.test.ts',
    'test/agent/containers/*.test.ts',
    'test/cli/{files,sources}.test.ts',
    'test/install/*.test.ts',
    'test/proxy/http/{routes,slow-clients}.test.ts',
    'test/released/apply-log.test.ts',
  ],
};

/**
 * Leads imports to the build. Node then loads those modules itself: vitest would transform them, and turn every use of an import into a
 * call of a getter, which slows the simulators.
 */
const importBuild: Plugin = {
  name: 'import-build',
  enforce: 'pre',
  resolveId(source, importer) {
    if (importer === undefined || !source.startsWith('.') || !source.endsWith('.ts')) return undefined;
    const file = join(root, 'dist', relative(root, join(dirname(importer), source))).replace(/ts$/, 'js');
    return existsSync(file) ? file : undefined;
  },
};

const nodeLoadsBuild = { deps: { external: [/\/dist\/(?:src|raft|agent|tui|bench|test)\//] } };

/** These scripts have just built. A single test that is run by hand imports the sources, and needs no build. */
const isBuilt = ['test', 'test:integration'].includes(process.env['npm_lifecycle_event'] ?? '');

/** The projects NAME and NAME-isolated, which together have the files of `include` without those of `exclude`. */
function projectsOf(
  name: keyof typeof isolated,
  include: string[],
  exclude: string[],
): TestProjectInlineConfiguration[] {
  const leftOut = [...ignored, ...exclude];
  return [
    {
      extends: true,
      plugins: isBuilt ? [importBuild] : [],
      test: {
        name,
        include,
        exclude: [...leftOut, ...isolated[name]],
        isolate: false,
        server: nodeLoadsBuild,
      },
    },
    { extends: true, test: { name: `${name}-isolated`, include: isolated[name], exclude: leftOut } },
  ];
}

/** The same in each `npm test`, so that its result does not depend on the day. `.ci/run` draws a new one. */
const seed = seedOr(1_798_972_719);

// Every test belongs to exactly one project. Without `--project`, vitest finds a file in any of them.
export default defineConfig({
  root,
  test: {
    projects: [
      ...projectsOf('short', ['test/**/*.test.ts'], [...long, ...integration]),
      ...projectsOf('integration', integration, long),
      {
        extends: true,
        plugins: [importBuild],
        test: {
          name: 'long',
          include: long,
          exclude: ignored,
          server: nodeLoadsBuild,
        },
      },
    ],
    env: {
      ...withoutAuthorities,
      ORION_TEST_SEED: String(seed),
      // Golden screens and other expected output show local times.
      TZ: 'UTC',
      // Root agents leave the routes, firewall and hosts file of this machine alone.
      ORION_NAMES: 'off',
      // Agents of tests never find the containers of this machine: a test that needs an engine starts one.
      CONTAINER_HOST: `unix://${join(tmpdir(), 'orion-tests', 'no-engine.sock')}`,
    },
    // No test may depend on the one before it, except in a journey (test/journey.ts).
    sequence: { shuffle: { tests: true }, seed },
    setupFiles: ['test/seed-properties.ts'],
    // These end a test that hangs. They say nothing about how long one may take, since other work may share the machine.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 120_000 } },
    // Real clusters wait for a third of their time, so three files at once keep two cores busy.
    maxWorkers: 3,
    // clipanion's ES module build imports a folder, which only a bundler resolves.
    server: { deps: { inline: ['clipanion'] } },
  },
});
