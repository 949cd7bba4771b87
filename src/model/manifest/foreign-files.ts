// Recognises the files of other tools, so that the error names the format instead of listing unknown keys.

import { isRaw, type Raw } from '../documents/raw.ts';
import { namePattern } from '../names.ts';

/**
 * The kind of the document `value` if it is not a manifest, such as `a Compose file`. Undefined if it may be
 * one.
 */
export function foreignKind(value: unknown): string | undefined {
  if (!isRaw(value)) return undefined;
  const { apiVersion, kind, metadata, status, services, apps, spec } = value;
  if (typeof apiVersion === 'string' && typeof kind === 'string' && !apiVersion.startsWith('orion')) {
    if (kind === 'Config') return isRaw(spec) ? undefined : 'a configuration of kubectl';
    return `a Kubernetes ${kind}`;
  }
  if (apiVersion !== undefined) return undefined;
  if (isRaw(metadata) && status !== undefined) return 'an object as orion get prints it';
  if (kind !== undefined || metadata !== undefined || spec !== undefined) return undefined;
  if (isRaw(services) && Object.values(services).every(isRaw)) return 'a Compose file';
  const [app] = Array.isArray(apps) ? apps : [apps];
  if (isRaw(app) && ('script' in app || 'exec_mode' in app)) return 'an ecosystem file of PM2';
  return isProcfile(value) ? 'a Procfile' : undefined;
}

/** `web: node server.js`, a line for each process. */
function isProcfile(value: Raw): boolean {
  return ['web', 'worker', 'release'].some((name) => name in value) && Object.entries(value).every(isProcess);
}

const isProcess = ([name, command]: [string, unknown]): boolean =>
  /^[A-Za-z][\w-]*$/.test(name) && typeof command === 'string' && /^\S+\s+\S/.test(command);

/** The kind of `text` if it is a configuration program rather than YAML or JSON. */
export function foreignProgram(text: string): string | undefined {
  const isModule = /^[ \t]*(?:module\.exports|export\s+default|exports\.\w+)\b/m.test(text);
  return isModule && /\bapps\b\s*:/.test(text) ? 'an ecosystem file of PM2' : undefined;
}

/** The kinds that `orion import` converts to manifests. */
const importable = new Set(['a Compose file', 'an ecosystem file of PM2', 'a Procfile']);

/**
 * A hint for a file of `kind`: the form that orion reads, with the name of the first service in `value` if it
 * has one.
 */
export function formFor(kind: string, value?: unknown): string {
  if (importable.has(kind)) {
    return `This is ${kind}. Convert it to a manifest: orion import FILE > orion.yaml`;
  }
  return `This is ${kind}. orion has its own manifest format; orion init writes one, and each service looks like this:
  apiVersion: orion/v1
  kind: Config
  metadata: { name: my-app }
  spec:
    services:
      - name: ${firstName(value)}
        runtime: command
        command: node server.js
        ports: [8080]
        env: { KEY: value }`;
}

function firstName(value: unknown): string {
  if (!isRaw(value)) return 'web';
  const { metadata } = value;
  const name = isRaw(metadata) ? metadata['name'] : undefined;
  return typeof name === 'string' && namePattern.test(name) ? name : 'web';
}
