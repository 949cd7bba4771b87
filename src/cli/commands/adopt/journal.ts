// Records a conversion before it touches the originals, so that the same command can continue it, or restore them.
// The containers are those of this machine, so the user's configuration directory has the records. They can contain variables.

import { readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { makeDirectories, namesIn } from '../../../platform/fs/directories.ts';
import { writeDurably } from '../../../platform/fs/durable-file.ts';
import { contextFileOf, type Environment } from '../../connection/context-file.ts';
import type { HostProject } from './host/projects.ts';

export type Original = Pick<
  HostProject['containers'][number],
  'id' | 'name' | 'service' | 'isRunning' | 'restart' | 'startedAt' | 'addressOn'
> & {
  /** The services that it depends on. */
  readonly needs: readonly string[];
};

export interface Begun {
  readonly input: Pick<HostProject, 'name' | 'source' | 'directory' | 'paths' | 'options'>;
  /** As they were before, each with its last start before the conversion. */
  readonly originals: readonly Original[];
  /** The other apps that are adopted together with it (B2 of groups.ts). Its originals must not run without theirs. */
  readonly bound?: readonly string[];
}

/** The originals that the engine still has. */
export const presentIn = ({ containers }: HostProject, { originals }: Begun): readonly Original[] =>
  originals.filter(({ id }) => containers.some((one) => one.id === id));

const suffix = '.json';

export class Journal {
  readonly #directory: string;

  constructor(env: Environment, name = 'adopting') {
    this.#directory = join(dirname(contextFileOf(env)), name);
  }

  /** By app. Throws MALFORMED. */
  read(): ReadonlyMap<string, Begun> {
    const files = namesIn(this.#directory).filter((file) => file.endsWith(suffix));
    return new Map(
      files.map((file) => [file.slice(0, -suffix.length), begunIn(join(this.#directory, file))]),
    );
  }

  begin(
    app: string,
    { name, source, directory, paths, options, containers }: HostProject,
    bound: readonly string[] = [],
  ): Begun {
    const originals = containers.map(
      ({ id, name: title, service, isRunning, restart, startedAt, labels, networkMode, addressOn = {} }) => {
        const needs = [
          ...(labels['com.docker.compose.depends_on'] ?? '').split(',').map((one) => one.replace(/:.*/, '')),
          ...containers.filter((one) => networkMode === `container:${one.id}`).map((one) => one.service),
        ];
        return { id, name: title, service, isRunning, restart, startedAt, needs, addressOn };
      },
    );
    const env = Object.fromEntries(Object.entries(options.env).filter(([key]) => !key.startsWith('ORION_')));
    const input = {
      name: containers.length > 0 ? name : app,
      source,
      directory,
      paths,
      options: { ...options, env },
    };
    const begun = { input, originals, bound };
    this.write(app, begun);
    return begun;
  }

  write(app: string, begun: Begun): void {
    makeDirectories(this.#directory, 0o700);
    writeDurably(join(this.#directory, app + suffix), JSON.stringify(begun));
  }

  end(app: string): void {
    rmSync(join(this.#directory, app + suffix), { force: true });
  }
}

function begunIn(file: string): Begun {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as Begun;
  } catch (error) {
    throw new OrionError('MALFORMED', `${file} cannot be read: ${messageOf(error)}`);
  }
}
