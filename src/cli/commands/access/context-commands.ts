// `orion context ls|use|add|rm`: manages named clusters.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import type { Contexts } from '../../../platform/config/contexts.ts';
import { parseUrls } from '../../arguments.ts';
import { readContexts, writeContexts } from '../../connection/context-file.ts';
import { keepCredentials } from '../../connection/credentials.ts';
import { absentContext } from '../../connection/find-peers.ts';
import { objectName } from '../../kinds.ts';
import { OrionCommand } from '../../orion-command.ts';
import { outputOption, parseOutputFormat, rendered, type Views } from '../../output/output.ts';
import { type Column, renderTable } from '../../output/table.ts';

const category = 'Shell';

interface ContextRow {
  readonly name: string;
  readonly isCurrent: boolean;
  readonly peers: readonly string[];
}

const columns: readonly Column<ContextRow>[] = [
  { title: 'CURRENT', cell: ({ isCurrent }) => (isCurrent ? '*' : ' '), tone: () => 'good' },
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'PEERS', cell: ({ peers }) => peers.join(','), isCut: true },
];

abstract class ContextCommand extends OrionCommand {
  output = outputOption();

  /** Validates `-o` first, then computes and prints `value`. */
  protected async show<T>(value: () => T, views: Views<T>): Promise<void> {
    const format = parseOutputFormat(this.output);
    this.print(await rendered(format, value(), views, this.tableStyle(format)));
  }
}

export class ContextListCommand extends ContextCommand {
  static override paths = [['context', 'ls']];
  static override usage = {
    category,
    description: 'List contexts (named clusters).',
  };

  protected override async run(): Promise<void> {
    const { current, peers } = readContexts(this.context.env);
    const items = [...peers].map(([name, urls]) => ({ name, isCurrent: name === current, peers: urls }));
    const views: Views<{ readonly items: readonly ContextRow[] }> = {
      table: (value, style) => renderTable(columns, value.items, style),
      names: (value) => value.items.map(({ name }) => objectName('context', name)),
    };
    await this.show(() => ({ items }), views);
  }
}

/** Base class of the commands that modify the context file. */
abstract class ContextChange extends ContextCommand {
  name = Option.String({ name: 'NAME' });

  /** Returns the contexts after the change; throws if it is invalid. */
  protected abstract changed(contexts: Contexts): Contexts;
  protected abstract readonly action: string;

  protected override async run(): Promise<void> {
    const change = (): object => {
      writeContexts(this.context.env, this.changed(readContexts(this.context.env)));
      return { kind: 'Context', name: this.name, action: this.action };
    };
    const name = objectName('context', this.name);
    await this.show(change, { table: () => `${name} ${this.action}\n`, names: () => [name] });
  }
}

export class ContextUseCommand extends ContextChange {
  static override paths = [['context', 'use']];
  static override usage = {
    category,
    description: 'Make a cluster the default for all commands.',
    details:
      'The `orion dev` of the current directory overrides the context; --peers, --context and ORION_PEERS override both.',
    examples: [['Switch to the context home', '$0 context use home']] as [string, string][],
  };

  protected override readonly action = 'in use';

  protected override changed(contexts: Contexts): Contexts {
    if (!contexts.peers.has(this.name)) throw absentContext(this.name, [...contexts.peers.keys()]);
    return { ...contexts, current: this.name };
  }
}

export class ContextAddCommand extends ContextChange {
  static override paths = [['context', 'add']];
  static override usage = {
    category,
    description: 'Add a context for a cluster. The first one becomes the default.',
    details: 'One peer is enough. Each command that uses the context updates its list of peers.',
    examples: [
      ['Add a cluster by one of its peers', '$0 context add home http://pi-1:6060'],
      [
        'Update a context after all peers changed address',
        '$0 context add home http://10.0.0.7:6060 --replace',
      ],
    ] as [string, string][],
  };

  peers = Option.String({ name: 'URL,URL' });
  mayReplace = Option.Boolean('--replace', false, {
    description: 'Replace the peers of an existing context, and keep its token',
  });

  protected override readonly action = 'added';

  protected override changed(contexts: Contexts): Contexts {
    if (contexts.peers.has(this.name) && !this.mayReplace) {
      const message = `context ${this.name} already exists: --replace replaces its peers`;
      throw new OrionError('CONFLICT', message);
    }
    const peers = new Map([...contexts.peers, [this.name, parseUrls(this.peers, 'URL,URL')]]);
    return { current: contexts.current ?? this.name, peers };
  }
}

export class ContextRemoveCommand extends ContextChange {
  static override paths = [['context', 'rm']];
  static override usage = {
    category,
    description: 'Remove a context. The cluster itself does not change.',
  };

  protected override readonly action = 'removed';

  protected override changed({ current, peers }: Contexts): Contexts {
    if (!peers.has(this.name)) throw absentContext(this.name, [...peers.keys()]);
    keepCredentials(this.name, undefined, this.context.env);
    const left = new Map([...peers].filter(([name]) => name !== this.name));
    return { current: current === this.name ? undefined : current, peers: left };
  }
}
