// Replicas as the machine sees them: processes that bear the mark of an assignment, whatever agents and peers say of them.

import { readdirSync, readFileSync } from 'node:fs';
import { agentVariable, assignmentVariable } from '../../agent/runtimes/process/process-table.ts';

export interface Copy {
  readonly pid: number;
  readonly assignment: string;
  /** As `web-0`. */
  readonly replica: string;
}

/** The first process of each running replica of these agents; whatever it started in turn is left out. */
export function copiesOf(agentIds: ReadonlySet<string>): readonly Copy[] {
  const marked = new Map<number, Copy & { readonly parent: number }>();
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    const environment = environmentOf(pid);
    const assignment = environment.get(assignmentVariable);
    if (assignment === undefined || !agentIds.has(environment.get(agentVariable) ?? '')) continue;
    const parent = parentOf(pid);
    if (parent === undefined) continue; // a zombie, or gone
    marked.set(pid, { pid, assignment, replica: environment.get('ORION_REPLICA_ID') ?? '', parent });
  }
  return [...marked.values()].filter(
    ({ parent, assignment }) => marked.get(parent)?.assignment !== assignment,
  );
}

/** The groups of copies that share a key. */
export function doubled(copies: readonly Copy[], by: (copy: Copy) => string): readonly (readonly Copy[])[] {
  const found = new Map<string, Copy[]>();
  for (const copy of copies) found.set(by(copy), [...(found.get(by(copy)) ?? []), copy]);
  return [...found.values()].filter((all) => all.length > 1);
}

function environmentOf(pid: number): ReadonlyMap<string, string> {
  try {
    const entries = readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0');
    return new Map(entries.map((entry) => splitAt(entry, entry.indexOf('='))));
  } catch {
    return new Map(); // it has ended, or is none of ours
  }
}

const splitAt = (entry: string, at: number): [string, string] => [entry.slice(0, at), entry.slice(at + 1)];

function parentOf(pid: number): number | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const [state, parent] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return state === 'Z' || state === 'X' ? undefined : Number(parent);
  } catch {
    return undefined;
  }
}
