// Records a conversion before it touches the originals, so that the same command can continue it, or restore them.
// The containers are those of this machine, so the user's configuration directory has the records. They can contain variables.

import { existsSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { OrionError } from '../../../lib/errors.ts';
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

/** What to do about a record that cannot be read. */
export const damageText = (app: string, file: string): string =>
  `${file} records an unfinished adoption of ${app}, and cannot be read. Unless \`orion get apps\` lists that app, start its containers, and check their restart policy. Then remove the file.`;

export class Journal {
  readonly #directory: string;

  constructor(env: Environment, name = 'adopting') {
    this.#directory = join(dirname(contextFileOf(env)), name);
  }

  /** By app. Throws MALFORMED. */
  read(): ReadonlyMap<string, Begun> {
    const { intact, damaged } = this.survey();
    const [first] = damaged;
    if (first !== undefined) throw new OrionError('MALFORMED', damageText(...first));
    return intact;
  }

  /** By app: the records, and the files that cannot be read. */
  survey(): { readonly intact: ReadonlyMap<string, Begun>; readonly damaged: ReadonlyMap<string, string> } {
    const [intact, damaged] = [new Map<string, Begun>(), new Map<string, string>()];
    for (const name of namesIn(this.#directory).filter((one) => one.endsWith(suffix))) {
      const [app, file] = [name.slice(0, -suffix.length), join(this.#directory, name)];
      const begun = begunIn(file);
      if (begun !== undefined) intact.set(app, begun);
      else if (existsSync(file)) damaged.set(app, file); // A running adoption may have ended meanwhile.
    }
    return { intact, damaged };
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

function begunIn(file: string): Begun | undefined {
  try {
    const begun = JSON.parse(readFileSync(file, 'utf8')) as Begun;
    return begun.originals.every(({ id }) => typeof id === 'string') ? begun : undefined;
  } catch {
    return undefined;
  }
}
