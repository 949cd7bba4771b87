// `orion __complete -- WORD…`: prints completions for the last word. Called by the shell scripts.
//
// P1. It always returns quickly and never fails: if no peer responds, it offers no names.

import { Option } from 'clipanion';
import type { OrionClient } from '../client/index.ts';
import { builtInNames } from '../model/alerts/names.ts';
import { appNameOf, appNamesOf } from '../model/apps.ts';
import { collectionOf } from '../model/kinds.ts';
import type { KindName } from '../views/model/refs.ts';
import { printable } from '../views/text.ts';
import { VolumeNames } from '../views/volumes/volume-names.ts';
import { commands, commandsOf, type CommandEntry, findCommand, type Word } from './commands.ts';
import { shells } from './completion.ts';
import { readContexts } from './connection/context-file.ts';
import { findPeers } from './connection/find-peers.ts';
import { openClient } from './connection/open-client.ts';
import { kinds, parseKind } from './kinds.ts';
import { type CommandOption, OrionCli } from './orion-cli.ts';
import { OrionCommand } from './orion-command.ts';
import { outputFormats } from './output/output.ts';
import { volumePosition } from './two-word-names.ts';
import { givenNameIn } from './volume-argument.ts';

interface Candidate {
  readonly value: string;
  readonly description?: string;
}

/** Timeout for fetching names. */
const timeoutMs = 700;
/** The most names to offer. */
const namesMax = 500;

const files: readonly Candidate[] = [{ value: ':files' }];

export class CompleteCommand extends OrionCommand {
  static override paths = [['__complete']];

  words = Option.Proxy();

  protected override async run(): Promise<void> {
    const words = this.words[0] === '--' ? this.words.slice(1) : this.words;
    const typed = words.at(-1) ?? '';
    const found = await this.#candidates(words.slice(0, -1), typed).catch(() => []); // P1
    const fitting = found.filter(({ value }) => value.startsWith(typed) || value === ':files');
    const lines = fitting.map(({ value, description = '' }) =>
      value === ':files' ? value : `${value}\t${printable(description).trim()}`,
    );
    this.print(lines.map((line) => `${line}\n`).join(''));
  }

  async #candidates(before: readonly string[], typed: string): Promise<readonly Candidate[]> {
    const entry = findCommand(before);
    if (entry === undefined) return commandWords(before);
    const cli = new OrionCli();
    cli.register(await entry.load());
    const line = readLine(before.slice(entry.path.split(' ').length), cli.options());
    if (line.open !== undefined) return this.#valuesOf(line.open, line);
    if (typed.startsWith('-')) return optionCandidates(cli.options(), before);
    const lists = await Promise.all([
      this.#positional(entry, line, typed).catch(() => []),
      entry.takesApps === true ? this.#apps(entry, line, typed).catch(() => []) : [],
    ]);
    return lists.flat();
  }

  async #apps({ path, words = [] }: CommandEntry, line: Line, typed: string): Promise<readonly Candidate[]> {
    const [first, ...others] = line.positionals;
    const takesKind = words[0] === 'kind';
    if (takesKind && first === undefined && !typed.includes('/'))
      return path === 'get' ? [] : [{ value: 'app' }];
    const isAfterKind = takesKind && others.length === 0 && /^apps?$/.test(first ?? '');
    if (!isAfterKind && (first !== undefined || !'app/'.startsWith(typed.slice(0, 'app/'.length)))) return [];
    const { items } = await this.#client(line).list('services', { limit: namesMax, consistency: 'stale' });
    // A service that is its own app is offered already.
    const offered =
      isAfterKind || typed.includes('/')
        ? items
        : items.filter((one) => appNameOf(one) !== one.metadata.name);
    return asCandidates(appNamesOf(offered).map((name) => (isAfterKind ? name : `app/${name}`)));
  }

  async #positional(entry: CommandEntry, line: Line, typed: string): Promise<readonly Candidate[]> {
    const { positionals } = line;
    const position = volumePosition(entry, positionals);
    if (position !== undefined) return this.#aroundVolume(entry, line, { position, typed });
    const word = entry.words?.[positionals.length];
    const slash = typed.indexOf('/');
    if ((word === 'kind' || word === 'workload' || word === 'run') && slash > 0) {
      const kind = typed.slice(0, slash);
      const names = await this.#names(parseKind(kind).name, line);
      return names.map((name) => ({ value: `${kind}/${name}` }));
    }
    if (word === 'name') {
      return asCandidates(await this.#names(parseKind(positionals.at(-1) ?? '').name, line));
    }
    if (entry.path === 'get' && word === 'kind')
      return [{ value: 'apps' }, { value: 'models' }, ...(await this.#named(word, line))];
    return word === undefined ? [] : this.#named(word, line);
  }

  /** For a command whose argument at `position` is a volume, in one word or two. */
  async #aroundVolume(
    { words = [] }: CommandEntry,
    line: Line,
    { position, typed }: { readonly position: number; readonly typed: string },
  ): Promise<readonly Candidate[]> {
    const { items } = await this.#client(line).list('volumes', { limit: namesMax, consistency: 'stale' });
    const stored = items.map(({ metadata }) => metadata.name);
    const names = new VolumeNames(items);
    const [app, title, ...later] = line.positionals.slice(position);
    if (app === undefined) {
      const given = stored.map((name) => oneWordOf(name, names));
      return asCandidates(given.some((one) => one.startsWith(typed)) ? given : stored);
    }
    const takesNode = words[position + 1] === 'node' && later.length === 0;
    const isNodeNext = takesNode && (title === undefined || names.matching(app, title).length > 0);
    const titles =
      title === undefined
        ? names.matching(app, undefined).map((name) => names.givenOf(name)?.title ?? '')
        : [];
    return [
      ...asCandidates(titles.filter(isPlainWord)),
      ...(isNodeNext ? await this.#named('node', line) : []),
    ];
  }

  async #named(word: Exclude<Word, 'name'>, line: Line): Promise<readonly Candidate[]> {
    switch (word) {
      case 'kind':
        return kinds.map(({ plural, short }) => ({ value: plural, description: short.join(', ') }));
      case 'service':
        return asCandidates(await this.#names('Service', line));
      case 'target':
        return asCandidates(await this.#names('BackupTarget', line));
      case 'job':
        return asCandidates(await this.#names('Job', line));
      case 'run':
        return asCandidates(await this.#names('Run', line));
      case 'workload': {
        const [services, jobs] = await Promise.all([this.#names('Service', line), this.#names('Job', line)]);
        return asCandidates([...services, ...jobs.map((name) => `job/${name}`)]);
      }
      case 'node':
        return asCandidates(await this.#names('Node', line));
      case 'assignment':
        return asCandidates(await this.#names('Assignment', line));
      case 'setting':
        return asCandidates(await this.#names('Setting', line));
      case 'token':
        return asCandidates(await this.#names('Token', line));
      case 'certificate':
        return asCandidates(await this.#names('Certificate', line));
      case 'alert':
        return asCandidates([...new Set([...(await this.#names('Alert', line)), ...builtInNames])]);
      case 'channel':
        return asCandidates(await this.#names('Channel', line));
      case 'secret':
        return asCandidates(await this.#names('Secret', line));
      case 'queue':
        return asCandidates(await this.#names('Queue', line));
      case 'peer':
        return asCandidates(await this.#names('Peer', line));
      case 'cluster':
        return asCandidates(await this.#names('Cluster', { ...line, cluster: undefined }));
      case 'context':
        return asCandidates([...readContexts(this.context.env).peers.keys()]);
      case 'shell':
        return asCandidates(shells);
      case 'file':
        return files;
      default:
        return [];
    }
  }

  /** Completions for the value of an option. */
  async #valuesOf({ names }: CommandOption, line: Line): Promise<readonly Candidate[]> {
    if (names.includes('--output')) return asCandidates(outputFormats);
    if (names.includes('--context')) return this.#named('context', line);
    if (names.includes('--cluster')) return this.#named('cluster', line);
    if (names.some((name) => /^--(file|config|data-dir|dir|apply)$/.test(name))) return files;
    return [];
  }

  #client(line: Line): OrionClient {
    const { peers, credentials } = findPeers({
      peers: line.peers,
      context: line.context,
      env: this.context.env,
    });
    return openClient(peers, {
      ...credentials,
      cluster: line.cluster,
      timeoutMs,
      deadlineMs: timeoutMs,
    });
  }

  async #names(kind: KindName | 'Queue', line: Line): Promise<readonly string[]> {
    const client = this.#client(line);
    if (kind === 'Queue') return (await client.queues()).map(({ name }) => name);
    if (kind === 'Peer') return (await client.cluster()).peers.map(({ id }) => id);
    const list = await client.list(collectionOf(kind), { limit: namesMax, consistency: 'stale' });
    return list.items.map(({ metadata }) => metadata.name);
  }
}

/** The arguments typed so far, after the command. */
interface Line {
  readonly positionals: readonly string[];
  /** The option whose value comes next. */
  readonly open: CommandOption | undefined;
  readonly peers: string | undefined;
  readonly context: string | undefined;
  readonly cluster: string | undefined;
}

function readLine(words: readonly string[], options: readonly CommandOption[]): Line {
  const positionals: string[] = [];
  const values = new Map<string, string>();
  let open: CommandOption | undefined;
  for (const word of words) {
    if (open !== undefined) {
      values.set(open.names.at(-1) ?? '', word);
      open = undefined;
    } else if (word.startsWith('-') && word !== '-') {
      const [name = '', value] = word.split('=');
      if (value !== undefined) values.set(name, value);
      else open = options.find(({ names, takesValue }) => takesValue && names.includes(name));
    } else positionals.push(word);
  }
  return {
    positionals,
    open,
    peers: values.get('--peers'),
    context: values.get('--context'),
    cluster: values.get('--cluster'),
  };
}

/** The next word of the commands that begin with `before`. */
function commandWords(before: readonly string[]): readonly Candidate[] {
  const fitting = before.length === 0 ? commands : commandsOf(before.join(' '));
  const words = fitting
    .filter((entry) => entry.isHidden !== true)
    .map(({ path }) => path.split(' ')[before.length] ?? path);
  return asCandidates([...new Set(words)]);
}

/** The options that have not been used yet. */
function optionCandidates(
  options: readonly CommandOption[],
  before: readonly string[],
): readonly Candidate[] {
  return options
    .filter(({ names }) => !names.some((name) => before.includes(name)))
    .map(({ names, description }) => ({ value: names.at(-1) ?? '', description }));
}

/** The scripts do not quote, and bash splits a word at a colon. */
const isPlainWord = (word: string): boolean => /^[\w./-]+$/.test(word);

/** Such as `photos/library`, if that means only the volume that is stored as `name`. */
function oneWordOf(name: string, names: VolumeNames): string {
  const given = names.givenOf(name);
  const word = `${given?.app}/${given?.title.replace(/^\.?\//, '')}`;
  const read = given && isPlainWord(word) ? givenNameIn(word) : undefined;
  const found = read === undefined || read.app !== given?.app ? [] : names.matching(read.app, read.title);
  return found.length === 1 && found[0] === name ? word : name;
}

const asCandidates = (values: readonly string[]): readonly Candidate[] => values.map((value) => ({ value }));
