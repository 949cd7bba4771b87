// Base classes of commands. A failure becomes a message on standard error and an exit code, never a stack
// trace. Commands that talk to a cluster share the options for the cluster and the output format.

import { Command, Option } from 'clipanion';
import type { OrionClient } from '../client/index.ts';
import { isOrionError, messageOf, OrionError } from '../lib/errors.ts';
import { collectionOf, type ObjectKind } from '../model/kinds.ts';
import { version } from '../model/version.ts';
import { ProblemError } from '../protocol/api/problem.ts';
import type { NamedCluster } from '../views/federation/clusters.ts';
import type { VolumeNames } from '../views/volumes/volume-names.ts';
import { ClusterAccess } from './connection/cluster-access.ts';
import { olderClusterError } from './connection/older-cluster.ts';
import type { Context } from './context.ts';
import { exitCodeOf, exitOk } from './exit.ts';
import { isTerminal } from './is-terminal.ts';
import { objectName } from './kinds.ts';
import { aroundPaint, escapedAroundPaint, type Paint, paintFor } from './output/colour.ts';
import { terminalSize } from './output/fit.ts';
import { LiveLines } from './output/live-lines.ts';
import { type OutputFormat, outputOption, parseOutputFormat, rendered, type Views } from './output/output.ts';
import { describeError } from './output/report.ts';
import { remarkLines, type TableStyle } from './output/table.ts';

export abstract class OrionCommand extends Command<Context> {
  /** A quiet command overrides it with `verboseOption`. */
  verbose = true;
  /** What the process exits with when `run` resolves. */
  protected exitCode = exitOk;
  /** Once set, a terminal shows volumes by the names that users gave them. */
  protected volumeNames: VolumeNames | undefined;

  /** The command itself; a throw becomes its exit code by the table in exit.ts. */
  protected abstract run(): Promise<void>;

  override async execute(): Promise<number> {
    try {
      await this.prepare();
      await this.run();
      this.finish();
      return this.exitCode;
    } catch (caught) {
      const error = await this.explainFailure(caught);
      this.reportError(error);
      return this.codeOf(error);
    }
  }

  /** Prints a failure and its hint. */
  protected reportError(error: unknown): void {
    const paint = paintFor(this.context.stderr, this.context.env);
    this.say(describeError(error).replace(/^error:/, (word) => paint(word, 'bad')));
    const advice = this.advise(error);
    if (advice !== undefined) this.say(advice);
  }

  /** What the process exits with after a failure. */
  protected codeOf(error: unknown): number {
    return exitCodeOf(error);
  }

  /** A hint to print below the error message. */
  protected advise(_error: unknown): string | undefined {
    return undefined;
  }

  /** Runs before `run`. */
  protected async prepare(): Promise<void> {}

  /** Returns the error to print for a failure. Never rejects. */
  protected async explainFailure(error: unknown): Promise<unknown> {
    return error;
  }

  /** Runs after `run` has resolved. */
  protected finish(): void {}

  /** Writes one line for the user to standard error. */
  protected say(text: string): void {
    this.context.stderr.write(`${escapedAroundPaint(this.named(text))}\n`);
  }

  /** As `say`, for a line that the user can do without. */
  protected detail(text: string): void {
    if (this.verbose) this.say(text);
  }

  /** Shows progress on standard error. */
  protected liveLines(): LiveLines {
    const { stderr, env } = this.context;
    return new LiveLines(stderr, paintFor(stderr, env), { isQuiet: !this.verbose });
  }

  /** Data: standard output. A file or a pipe gets it unchanged. */
  protected print(text: string): void {
    const { stdout } = this.context;
    stdout.write(isTerminal(stdout) ? escapedAroundPaint(text) : text);
  }

  /** `text` as `stream` shows it. */
  protected named(text: string, stream = this.context.stderr): string {
    const names = isTerminal(stream) ? this.volumeNames : undefined;
    return names === undefined ? text : aroundPaint(text, (part) => names.inText(part));
  }

  /** Colours for standard output, where a person reads it. */
  protected get paint(): Paint {
    return paintFor(this.context.stdout, this.context.env);
  }

  /** How tables are drawn here, in `format`. */
  protected tableStyle(format: OutputFormat): TableStyle {
    const isWide = format === 'wide';
    const cells = isWide ? undefined : terminalSize(this.context.stdout, 'columns');
    const volumeNames = format === 'table' && isTerminal(this.context.stdout) ? this.volumeNames : undefined;
    return { isWide, hasTitles: true, paint: this.paint, cells, volumeNames };
  }
}

/** Such as `back: orion rollout undo web`. */
const suggestedCommand = /(?:^ +|: +|[`(]|\b(?:see|use|run|with) )orion [a-z]/m;

export abstract class ClientCommand extends OrionCommand {
  peers = Option.String('--peers', {
    description:
      'Comma-separated peer URLs (default: ORION_PEERS, the `orion dev` of this directory, the current context, http://127.0.0.1:6060)',
  });
  contextName = Option.String('--context', { description: 'Context to use (see orion context ls)' });
  /** A command that must not act through a link overrides it with undefined. */
  cluster = Option.String('--cluster', {
    description: 'Cluster of the federation to use (see orion get clusters)',
  });
  /** Whether `--cluster` takes a list. */
  protected readonly takesClusters: boolean = false;
  /** Those that `--cluster` names. */
  protected clusters: readonly NamedCluster[] = [];
  /** Set by commands that deploy, whose traces start at this time. */
  protected readonly startedMs: number | undefined;
  /** The audit records it. A command that acts for another program names that. */
  protected readonly userAgent: string = `orion/${version}`;
  #access: ClusterAccess | undefined;
  #hasSuggested = false;

  override async execute(): Promise<number> {
    const code = await super.execute();
    // A suggested command would act on the hub if the user pasted it.
    if (this.#hasSuggested && this.clusters.some(({ member }) => member !== undefined))
      this.say(
        `note: add --cluster ${this.clusters.length > 1 ? 'NAME' : this.member} to the commands above`,
      );
    return code;
  }

  protected override async prepare(): Promise<void> {
    if (this.cluster === undefined) return;
    if (this.cluster.includes(',') && !this.takesClusters)
      throw new OrionError('USAGE', '--cluster takes one name here; only orion apply takes several');
    const { findClusters } = await import('./connection/federation.ts');
    this.clusters = await findClusters(this.access().client, this.cluster);
  }

  /** The member that `--cluster` names. */
  protected get member(): string | undefined {
    return this.clusters[0]?.member;
  }

  protected override say(text: string): void {
    this.noteSuggestions(text);
    super.say(text);
  }

  protected async readVolumeNames(): Promise<void> {
    const { stdout, stderr } = this.context;
    if (this.volumeNames !== undefined || !(isTerminal(stdout) || isTerminal(stderr))) return;
    const { VolumeNames } = await import('../views/volumes/volume-names.ts');
    const { listItems } = await import('./connection/endpoints.ts');
    this.volumeNames = new VolumeNames(await listItems(this.client(), 'volumes', { consistency: 'stale' }));
  }

  /** Reads the names if `text` may need them. It is the result of the command, so a failure only leaves the stored names. */
  protected async readNamesFor(text: string): Promise<void> {
    if (/volume/i.test(text)) await this.readVolumeNames().catch(() => undefined);
  }

  protected override async explainFailure(error: unknown): Promise<unknown> {
    if (!(error instanceof ProblemError)) return error;
    await this.readNamesFor(error.detail);
    // An older cluster lacks routes and fields, and does not say that its release is the cause.
    if (!isOrionError(error, 'NOT_FOUND', 'INVALID', 'MALFORMED', 'LEVEL_TOO_LOW')) return error;
    return (
      (await this.client()
        .cluster()
        .then(olderClusterError, () => undefined)) ?? error
    );
  }

  protected noteSuggestions(text: string): void {
    this.#hasSuggested ||= this.cluster !== undefined && suggestedCommand.test(text);
  }

  protected access(): ClusterAccess {
    const { peers, contextName, context, startedMs, userAgent } = this;
    this.#access ??= new ClusterAccess(
      { peers, context: contextName, env: context.env },
      { startedMs, userAgent },
    );
    return this.#access;
  }

  protected client(): OrionClient {
    return this.access().clientOf(this.member);
  }

  protected override advise(error: unknown): string | undefined {
    const [, missing] = /^There is no (?=.*volume)\D*?"([^" /]+)"/i.exec(messageOf(error)) ?? [];
    const meant = missing === undefined ? [] : (this.volumeNames?.matching(undefined, missing) ?? []);
    if (meant.length === 0) return this.#access?.advise(error);
    return `Did you mean ${meant.map((name) => this.volumeNames?.of(name)).join(', or ')}?`;
  }

  protected override finish(): void {
    const problem = this.#access?.refresh();
    if (problem !== undefined) this.say(`warning: ${problem}`);
  }
}

export abstract class OutputCommand extends ClientCommand {
  output = outputOption();
  /** Whether its output has users' own text, such as a value or a diff, in which no volume may be renamed. */
  protected showsData = false;

  protected override async prepare(): Promise<void> {
    await super.prepare();
    parseOutputFormat(this.output); // An invalid one must fail before any change.
  }

  protected get format(): OutputFormat {
    return parseOutputFormat(this.output);
  }

  protected get showsTable(): boolean {
    return this.format === 'table' || this.format === 'wide';
  }

  /** Prints `value` in the requested format. */
  protected async show<T>(value: T, views: Views<T>): Promise<void> {
    const isForUser = this.format === 'table' && isTerminal(this.context.stdout);
    const text = isForUser
      ? await this.#forTerminal(value, views)
      : await rendered(this.format, value, views, this.tableStyle(this.format));
    if (this.showsTable) this.noteSuggestions(text);
    this.print(text);
  }

  async #forTerminal<T>(value: T, { table }: Views<T>): Promise<string> {
    if (!this.showsData) await this.readNamesFor(table(value, this.tableStyle('table')));
    const hidden = new Set<string>();
    const style = { ...this.tableStyle('table'), onHidden: (title: string) => hidden.add(title) };
    const text = table(value, style);
    const hint =
      hidden.size > 0 && style.hasTitles
        ? `Hidden or cut: ${[...hidden].join(', ')}. \`-o wide\` shows all.`
        : '';
    return this.named(text, this.context.stdout) + remarkLines(hint, style);
  }

  /** Prints the result of a change. Its table has a line for each of `objects`, such as `node/pi-1 labelled`. */
  protected showOutcome(value: unknown, objects: readonly string[], outcome: string): Promise<void> {
    const table = (): string => objects.map((object) => `${object} ${outcome}\n`).join('');
    return this.show(value, { table, names: () => objects });
  }

  /** Deletes an object and reports it with the verb `action`. */
  protected async deleteObject(kind: ObjectKind, name: string, action = 'deleted'): Promise<void> {
    await this.client().delete(collectionOf(kind), name);
    await this.showOutcome({ kind, name, action }, [objectName(kind, name)], action);
  }
}

/** Base class of the commands that list objects and can watch them. */
export abstract class ListCommand extends OutputCommand {
  selector = Option.String('-l,--selector', {
    description: 'Select by labels: a=b,c!=d,e in (x,y),!f',
  });
  fieldSelector = Option.String('--field-selector', {
    description: 'Select by fields: spec.node=pi-1,status.state!=running',
  });
  watch = Option.Boolean('-w,--watch', false, { description: 'Also print each change until interrupted' });
  noHeaders = Option.Boolean('--no-headers', false, { description: 'Omit table headers' });

  protected override tableStyle(format: OutputFormat): TableStyle {
    return { ...super.tableStyle(format), hasTitles: !this.noHeaders };
  }

  /** The values of `-l` and `--field-selector`, as client options. */
  protected selectors(): { readonly labelSelector?: string; readonly fieldSelector?: string } {
    return {
      ...(this.selector === undefined ? {} : { labelSelector: this.selector }),
      ...(this.fieldSelector === undefined ? {} : { fieldSelector: this.fieldSelector }),
    };
  }
}
