// The last step of `orion adopt`: converts the directories that the apps of this machine still mount, since they share them, or
// only read them (B1 of groups.ts). The apps run during the copy, and all change in one step. It needs no Compose file, so it
// also completes an adoption that was interrupted, or that release 0.5.0 has made.

import type { OrionClient } from '../../../client/index.ts';
import type { Neighbours } from '../../../importing/other-users.ts';
import { planRunning } from '../../../importing/protect-running.ts';
import type { Row } from '../../../importing/protection.ts';
import { isOrionError } from '../../../lib/errors.ts';
import type { DataFacts } from '../../../model/data-facts.ts';
import { appsOf } from '../../../model/volumes/conversion.ts';
import { formatBytes, printable } from '../../../views/text.ts';
import type { Terminal } from '../../output/terminal.ts';
import { followConversion } from '../services/protect/progress.ts';
import { Detached, readCluster } from '../services/start-compose.ts';
import { protectServed } from './access/apply.ts';
import { holdsProjects } from './candidates.ts';

export interface Scope {
  readonly node: string;
  /** The apps whose directories it converts. Undefined: all that were adopted on `node`. */
  readonly apps: readonly string[] | undefined;
  /** The apps that must stay as they are. */
  readonly skipped: readonly string[];
  /** The projects that stay under Compose. */
  readonly neighbours: Neighbours;
}

/** Writers come first, so that a volume is named after one. */
function appsIn({ services }: DataFacts, { node, apps, skipped }: Scope): readonly string[] {
  const own = services
    .filter(({ adoptedOn, appNode, isProtected }) => adoptedOn === node && appNode === node && isProtected)
    .filter(({ app }) => (apps?.includes(app) ?? true) && !skipped.includes(app));
  const writers = own.filter(({ mounts }) => mounts.some(({ readOnly }) => readOnly !== true));
  return [...new Set([...writers, ...own].map(({ app }) => app))];
}

const lineOf = (app: string, { title, bytes, result }: Row): string =>
  printable(`${app}: ${title}${bytes === undefined ? '' : ` (${formatBytes(bytes)})`}: ${result}`);

export class SharedData {
  readonly #client: OrionClient;
  readonly #scope: Scope;
  readonly #terminal: Terminal;

  constructor(client: OrionClient, scope: Scope, terminal: Terminal) {
    [this.#client, this.#scope, this.#terminal] = [client, scope, terminal];
  }

  /** A line for each directory that it would convert now. It changes nothing. */
  async plan(): Promise<readonly string[]> {
    const facts = await this.#readFacts();
    const lines = new Map<string, string>();
    for (const app of appsIn(facts, this.#scope))
      for (const row of await this.#rowsOf(app, facts, []))
        if (!lines.has(row.title)) lines.set(row.title, lineOf(app, row));
    return [...lines.values()];
  }

  /**
   * Returns the apps that have changed, and whether a conversion has failed, which leaves its apps on the original. `expected`: by app,
   * the paths that the plan has promised. Throws Detached.
   */
  async convert(
    expected: ReadonlyMap<string, readonly string[]>,
  ): Promise<{ readonly apps: readonly string[]; readonly hasFailed: boolean }> {
    const [client, { node }, { say }] = [this.#client, this.#scope, this.#terminal];
    await this.#awaitBegun();
    const [changed, tried] = [new Set<string>(), new Set<string>()];
    let hasFailed = false;
    let facts = await this.#readFacts();
    const apps = appsIn(facts, this.#scope);
    for (const app of apps) {
      const rows = (await this.#rowsOf(app, facts, expected.get(app) ?? [])).filter(
        ({ title }) => !tried.has(title),
      );
      for (const row of rows) say(lineOf(app, row));
      for (const { title } of rows) tried.add(title);
      const volumes = rows.flatMap(({ conversion }) => conversion ?? []);
      if (volumes.length === 0) continue;
      try {
        const { id } = await client.convert(app, { node, volumes });
        await this.#follow(
          id,
          volumes.map(({ volume }) => volume),
        );
        for (const one of volumes.flatMap(({ sharedWith }) => appsOf({ app, sharedWith }))) changed.add(one);
        facts = await this.#readFacts();
      } catch (error) {
        if (!isOrionError(error)) throw error;
        say(printable(`error: ${app}: ${error.message}`));
        hasFailed = true;
      }
    }
    // Also after a command that was interrupted before this step. One app may have waited for another, such as its proxy.
    const hasConverted = facts.volumes.some(
      ({ original }) => original?.path !== undefined && apps.includes(original.app),
    );
    for (let isDue = hasConverted; isDue;) {
      const automatic = await protectServed(client, apps);
      for (const one of automatic) changed.add(one);
      isDue = automatic.length > 0;
    }
    return { apps: [...changed].sort(), hasFailed };
  }

  /** An interrupted command may have begun one. If that fails, this command tries it again. */
  async #awaitBegun(): Promise<void> {
    for (const { metadata, status } of (await this.#client.listAll('volumes')).items) {
      if (status.operation?.conversion === undefined || status.operation.to !== this.#scope.node) continue;
      await this.#follow(status.operation.id, [metadata.name]).catch((error: unknown) => {
        if (!isOrionError(error, 'CONFLICT')) throw error;
      });
    }
  }

  async #follow(id: string, volumes: readonly string[]): Promise<void> {
    if (!(await followConversion(this.#client, { id, volumes }, this.#terminal))) throw new Detached();
  }

  /** It has no apps while a peer of an earlier release could not convert their directories. */
  async #readFacts(): Promise<DataFacts> {
    const { cluster, mayShowPaths } = await readCluster(this.#client);
    return (mayShowPaths ? cluster.data : undefined) ?? { keepsQuorum: false, services: [], volumes: [] };
  }

  /** The paths that it converts, and those of `expected` that stay. */
  async #rowsOf(app: string, facts: DataFacts, expected: readonly string[]): Promise<readonly Row[]> {
    const { node, skipped, neighbours } = this.#scope;
    const reach = { isAsked: true, skipped, holdsProjects };
    try {
      const { rows } = await planRunning(this.#client, { app, facts, node, neighbours, reach });
      return rows.filter(({ title, conversion, note }) =>
        conversion === undefined
          ? note !== undefined && expected.includes(title)
          : conversion.source.kind === 'path',
      );
    } catch (error) {
      if (!isOrionError(error, 'CONFLICT')) throw error;
      return expected.slice(0, 1).map((title) => ({ title, result: `stays: ${error.message}` }));
    }
  }
}
