// Loads orion's nftables tables, and corrects those that a saved ruleset brings back.
//
// Users save their firewall with `nft list ruleset`, and load that text at a boot or a reload. It has orion's tables, too.
//
// T1. Whatever nft prints of a table must load on a machine that has nothing of orion's yet, or the user's firewall stays empty.
//     So a rule has no index of an interface, and a chain no device. test/agent/saved-rules.test.ts checks every table.
// T2. Each table has a stamp: an empty chain that is named after the boot and the rules. A table with the stamp of another boot is deleted,
//     and one that differs from what this process has loaded is replaced.

import { hash128 } from '../../src/lib/hash.ts';
import { splitTables } from '../../src/platform/net/iptables.ts';
import { bootTag } from '../boot.ts';
import { agentLimits } from '../limits.ts';
import { configure, outputOf } from './tools.ts';

/** The bodies by the names of their tables, which include the family. Undefined: there is no such table. */
export type TableBodies = Readonly<Record<string, string | undefined>>;

const loaded = new Map<string, string | undefined>();
/** A correction must not undo a later load. */
let turn: Promise<unknown> = Promise.resolve();

function inTurn(work: () => Promise<void>): Promise<void> {
  const done = turn.then(work);
  turn = done.catch(() => {});
  return done;
}

const stampOf = (body: string): string => `loaded_${bootTag()}_${hash128(body).slice(0, 8)}`;

/** Declaring a table first lets its deletion succeed. */
const scriptOf = (tables: TableBodies): string =>
  Object.entries(tables)
    .map(([table, body]) => {
      const creation = body === undefined ? '' : `table ${table} {\n${body}\nchain ${stampOf(body)} {}\n}\n`;
      return `table ${table}\ndelete table ${table}\n${creation}`;
    })
    .join('');

const load = (tables: TableBodies, ...flags: readonly string[]): Promise<void> =>
  configure('nft', [...flags, '-f', '-'], { input: scriptOf(tables) });

/** In one transaction. Rejects with a message for the user. */
export const replaceTables = (tables: TableBodies): Promise<void> =>
  inTurn(async () => {
    await load(tables);
    for (const [table, body] of Object.entries(tables)) loaded.set(table, body);
  });

/** Without `body`, only deletes it. */
export const replaceTable = (table: string, body?: string): Promise<void> => replaceTables({ [table]: body });

/** Rejects if the kernel would refuse them. */
export const checkTables = (tables: TableBodies): Promise<void> => load(tables, '--check');

/** T2. The owner of a table restores it if it is missing. */
export const correctTables = (): Promise<void> =>
  inTurn(async () => {
    const listed = splitTables(await outputOf('nft', 'list', 'chains'), /^table (.+) \{/m);
    const stale = Object.keys(listed).filter((table) => {
      const stamps = String(listed[table]).match(/\bloaded_\w+/g) ?? [];
      if (!loaded.has(table))
        return table.includes(' orion') && stamps.some((one) => !one.startsWith(`loaded_${bootTag()}`));
      const body = loaded.get(table);
      return body === undefined || String(stamps) !== stampOf(body);
    });
    if (stale.length > 0) await load(Object.fromEntries(stale.map((table) => [table, loaded.get(table)])));
  });

/** The owners of tables report an nft that fails. */
const correct = (): void => void correctTables().catch(() => {});

/** Corrects them now, and then periodically once this process has loaded any. Returns the function that ends this. */
export function watchTables(): () => void {
  const timer = setInterval(() => loaded.size > 0 && correct(), agentLimits.dataPathCheckMs).unref();
  correct();
  return () => clearInterval(timer);
}
