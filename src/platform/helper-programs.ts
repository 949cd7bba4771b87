// The programs that orion starts as processes or threads, and the modules that it preloads into services.
// They always run from the build, even if the caller runs from source: any version of Node must be able to load them.

import { existsSync } from 'node:fs';
import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Relative to dist/. The previous release starts them by these paths, so one that moves must stay at its old path for a release. */
export const helperPrograms = {
  acmeOrder: 'src/features/certificates/ordering-main.js',
  bodyWorker: 'src/server/api/body-worker.js',
  certificateIssuer: 'src/platform/pki/issuing-main.js',
  commitPlanner: 'src/project/plan-main.js',
  containerSecrets: 'agent/runtimes/containers/secret-call-main.js',
  copier: 'agent/volumes/replication/main.js',
  crashProbe: 'src/server/storage/crash-probe-main.js',
  gitRemote: 'agent/git/remote-main.js',
  hostPaths: 'agent/volumes/host-paths/main.js',
  imageBuilder: 'agent/builds/build-main.js',
  lagRecorder: 'agent/runtimes/process/lag-recorder.cjs',
  mirrorTunnel: 'agent/volumes/devices/tunnel-main.js',
  nameLookup: 'src/platform/resolver/lookup-main.js',
  networkProbe: 'agent/network/data-path/probe-main.js',
  notifier: 'src/features/plugins/notify/main.js',
  originalMarks: 'agent/volumes/conversion/marks-main.js',
  portProbe: 'agent/volume-backups/probe-main.js',
  proxy: 'src/proxy/main.js',
  proxyCourier: 'src/proxy/courier-main.js',
  registryCheck: 'agent/updates/registry-main.js',
  releaseSwitch: 'agent/upgrades/switch-main.js',
  restic: 'agent/volume-backups/restic-main.js',
  secretMasker: 'agent/secrets/masker-main.js',
  secretOpener: 'agent/secrets/opener-main.js',
  sentRecorder: 'agent/runtimes/process/sent-recorder.cjs',
  shareCall: 'agent/shares/apart-main.js',
  shareDeputy: 'agent/shares/deputy-main.js',
  staticHost: 'agent/runtimes/static/host-main.js',
  staticSite: 'agent/runtimes/static/main.js',
  terminal: 'agent/tunnels/terminal-main.js',
  treeRemover: 'src/platform/fs/remove-tree-main.js',
  typescriptLoader: 'agent/runtimes/typescript/loader.js',
  userFiles: 'agent/users/user-files-main.js',
  volumeFiles: 'agent/volumes/files/main.js',
  wasm: 'agent/runtimes/wasm/main.js',
  wasmServer: 'agent/runtimes/wasm/http/main.js',
  wasmShimExtension: 'agent/runtimes/wasm/http/shim-extension.js',
  wasmTranspiler: 'agent/runtimes/wasm/http/transpiler-main.js',
  wasmWorker: 'agent/runtimes/wasm/http/worker-main.js',
} as const;

export type HelperProgram = keyof typeof helperPrograms;

/** Those that a replica or a user waits for, and that have many modules. Each has a bundle (src/tooling/bundle-programs.ts). */
export const bundledHelpers: readonly HelperProgram[] = [
  'containerSecrets',
  'hostPaths',
  'registryCheck',
  'restic',
  'secretOpener',
  'volumeFiles',
];

/** The commands of the package, and their files in dist/src. */
export const binaries = { orion: 'main.js', 'git-remote-orion': 'git-remote-orion.js' } as const;

const dist = new URL(extname(import.meta.url) === '.ts' ? '../../dist/' : '../../', import.meta.url);

/** The absolute path of a file or directory of the build. */
export const builtPath = (path: string): string => fileURLToPath(new URL(path, dist));

/** The packed VS Code extension. */
export const extensionFile = builtPath('bundle/orion.vsix');

/** The copies of the build that tests patch have no bundle. */
export function helperPath(name: HelperProgram): string {
  const bundle = builtPath(`bundle/${name}.js`);
  return bundledHelpers.includes(name) && existsSync(bundle) ? bundle : builtPath(helperPrograms[name]);
}
