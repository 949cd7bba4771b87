// The programs that orion starts as processes or threads, and the modules that it preloads into services.
// They always run from the build, even if the caller runs from source: any version of Node must be able to load them.

import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Relative to dist/. When one moves, its released path must keep working (src/tooling/released-paths.ts). */
export const helperPrograms = {
  acmeOrder: 'src/features/certificates/ordering-main.js',
  bodyWorker: 'src/server/api/body-worker.js',
  certificateIssuer: 'src/platform/pki/issuing-main.js',
  containerSecrets: 'agent/runtimes/containers/secret-call-main.js',
  crashProbe: 'src/server/storage/crash-probe-main.js',
  lagRecorder: 'agent/runtimes/process/lag-recorder.cjs',
  nameLookup: 'src/platform/resolver/lookup-main.js',
  notifier: 'src/features/plugins/notify/main.js',
  proxy: 'src/proxy/main.js',
  proxyCourier: 'src/proxy/courier-main.js',
  secretMasker: 'agent/secrets/masker-main.js',
  secretOpener: 'agent/secrets/opener-main.js',
  sentRecorder: 'agent/runtimes/process/sent-recorder.cjs',
  staticSite: 'agent/runtimes/static/main.js',
  terminal: 'agent/tunnels/terminal-main.js',
  typescriptLoader: 'agent/runtimes/typescript/loader.js',
  userFiles: 'agent/users/user-files-main.js',
  wasm: 'agent/runtimes/wasm/main.js',
} as const;

export type HelperProgram = keyof typeof helperPrograms;

const dist = new URL(extname(import.meta.url) === '.ts' ? '../../dist/' : '../../', import.meta.url);

/** The absolute path of a file or directory of the build. */
export const builtPath = (path: string): string => fileURLToPath(new URL(path, dist));

export const helperPath = (name: HelperProgram): string => builtPath(helperPrograms[name]);
