// The import rules, which tidy.test.ts applies to every source file.

import { dirname, join } from 'node:path';

/** From the bottom up. A file may import its own directory and all lower layers, but not its neighbours in a layer. */
const layers = [
  ['src/lib/'],
  ['src/model/', 'raft/'],
  ['src/protocol/'],
  ['src/platform/'],
  ['src/client/'],
  ['src/views/'],
  ['src/importing/'],
  ['src/project/'],
  ['src/server/', 'src/proxy/', 'src/cli/', 'src/tooling/', 'agent/', 'tui/', 'vscode/', 'web/'],
  ['src/features/'],
  ['src/programs.ts'],
  ['src/main.ts'],
  ['src/git-remote-orion.ts'],
];

/** Imports against the layers. */
const exceptions = [
  { from: /^vscode\//, to: /^src\/cli\/(connection\/|dev\/dev-state)/ }, // it finds clusters as the CLI does
  { from: /^src\/cli\/install\//, to: /^agent\// }, // `doctor` and `upgrade` inspect the installed agent
  { from: /^src\/server\/features\.ts/, to: /^src\/features\/[^/]+\/feature\.ts/ }, // the registry
];

/** The core imports features only in these files. */
const importersOfFeatures = new Set([
  'src/model/features.ts',
  'src/server/features.ts',
  'src/server/state/features.ts',
  // These build on the schema or the limits of one feature, for programs that do not load the feature.
  'src/model/alerts/incident.ts',
  'src/model/alerts/rule-schema.ts',
  'src/model/command.ts',
  'src/model/services/usage-counts.ts',
  'src/protocol/agent/masked-logs.ts',
  'src/protocol/agent/network.ts',
  'src/protocol/agent/proxy-link.ts',
]);

/** Narrower rules for code that must run in a simulator or a browser. */
const restrictions = [
  {
    from: /^raft\//,
    files: /^(raft\/|src\/lib\/(assert|brand|prng)\.ts)/,
    why: 'the Raft core is deterministic',
  },
  {
    from: /^src\/server\/state\//,
    files: /^src\/(lib|model|protocol|server\/state)\//,
    why: 'apply is deterministic',
  },
  {
    from: /^src\/server\/(control|peer)\//,
    files: /^(raft|src\/(lib|model|protocol|views|server\/(state|control|peer)))\//,
    why: 'the simulator runs this code',
  },
  {
    from: /^(src\/(views|importing)|web)\//,
    files: /^(web|src\/(lib|model|protocol|client|views|importing))\//,
    why: 'this code runs in a browser',
  },
];

/** Code without I/O. It imports no Node module, and only these packages. */
const pure = [
  {
    from: /^src\/(model|protocol|importing)\//,
    packages: ['zod', 'yaml', 'smol-toml', 'croner', 'jsonc-parser'],
  },
  { from: /^src\/lib\//, packages: ['node:crypto', 'node:perf_hooks', 'msgpackr'] },
  { from: /^src\/views\//, packages: ['fastest-levenshtein'] },
  { from: /^(raft|src\/(client|server\/(state|control|peer))|tui\/model)\//, packages: [] },
];

/** These parts of a feature follow the rules of another directory. `apply-*.ts` and `view-*.ts` count as `apply.ts` and `view.ts`. */
const featureFiles: Readonly<Record<string, string>> = {
  'schema.ts': 'src/model/',
  'limits.ts': 'src/model/',
  'apply.ts': 'src/server/state/',
  'state/': 'src/server/state/',
  'control/': 'src/server/control/',
  'view.ts': 'src/views/',
  'cli.ts': 'src/cli/',
};

/** The path by which rules apply to `file`. */
export function ruledAs(file: string): string {
  const name = /^src\/features\/[^/]+\/([^/]+\/?)/.exec(file)?.[1] ?? '';
  const home = featureFiles[name.replace(/^(apply|view)-.*/, '$1.ts')];
  return home === undefined ? file : file.replace('src/', home);
}

function placeOf(file: string): { readonly height: number; readonly home: string } | undefined {
  for (const [height, layer] of layers.entries()) {
    const home = layer.find((prefix) => file.startsWith(prefix));
    if (home !== undefined) return { height, home };
  }
  return undefined;
}

/** Why `path` may not import `specifier`, or undefined if it may. */
export function importProblem(path: string, specifier: string): string | undefined {
  const file = ruledAs(path);
  const isRelative = specifier.startsWith('.');
  if (isRelative && !/\.(tsx?|css|svg)$/.test(specifier)) return 'A relative import ends in .ts';
  if (/^(test|bench)\//.test(file)) return undefined;
  const own = placeOf(file);
  if (own === undefined) return 'This file is in no layer (test/layers.ts)';
  if (!isRelative) {
    const packages: readonly string[] | undefined = pure.find(({ from }) => from.test(file))?.packages;
    return packages?.includes(specifier) === false ? 'This code does no I/O: pass it a port' : undefined;
  }
  const imported = join(dirname(path), specifier);
  const isCore = /^src\/(model|protocol|server)\//.test(path);
  if (isCore && imported.startsWith('src/features/') && !importersOfFeatures.has(path))
    return 'The core imports no feature: declare a port (src/server/ports.ts), or move the concept to src/model';
  const target = ruledAs(imported);
  const isApply = /\/state\/features\/[^/]+\/apply/.test(target);
  // A plan applies changes to a sandbox.
  const mayApply = file === 'src/server/state/features.ts' || path.startsWith('src/features/plans/');
  if (isApply && !mayApply && dirname(file) !== dirname(target))
    return 'Only the registry and the plans import apply.ts';
  if (exceptions.some(({ from, to }) => from.test(file) && to.test(target))) return undefined;
  const restriction = restrictions.find(({ from, files }) => from.test(file) && !files.test(target));
  if (restriction !== undefined) return `Pass the value as an argument: ${restriction.why}`;
  const other = placeOf(target);
  const isAllowed = other !== undefined && (other.home === own.home || other.height < own.height);
  return isAllowed
    ? undefined
    : 'This runs against the layers (test/layers.ts): move the code down, or pass it in';
}
