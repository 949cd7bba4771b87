// `orion adopt`: takes over the Compose projects and containers of this machine, one after the other.
//
// D1. The journal has a project before its originals change, and until it runs again, in orion or under Compose.
// D2. The originals run again only once the app has stopped, and unasked only if no client can have reached it.
// D3. The command never ends without naming a project that it has stopped. If it is killed, `orion status` does (unfinished.ts).
// D4. A conversion that cannot continue, and has left no app, is undone by the next command.
// D5. Every check of a start is made for the plan, and again just before the project stops (rehearsal.ts).
// D6. Bound projects (B2 of groups.ts) all stop before the first starts, keep their originals until all work, and return only together.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { validName } from '../../../importing/compose/translate/names.ts';
import { editsOf, type ManifestDraft } from '../../../importing/draft.ts';
import { groupedLines, type Note } from '../../../importing/grouping.ts';
import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { engineSocket } from '../../../platform/engine/engine-socket.ts';
import { Engine } from '../../../platform/engine/engine.ts';
import { survivalLine } from '../../../views/apps/survival-line.ts';
import { namesText } from '../../../views/explain/loss.ts';
import { printable } from '../../../views/text.ts';
import { agrees, confirm } from '../../confirm.ts';
import { exitFailed, exitInterrupted, exitOk } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { isTerminal } from '../../is-terminal.ts';
import { adoptionLock, exclusively } from '../../machine-lock.ts';
import { LiveLines } from '../../output/live-lines.ts';
import { readSafeguards } from '../apps/safeguards.ts';
import { ImportingCommand, type ImportRequest } from '../services/importing-command.ts';
import { restoreOriginals } from '../services/protect/paths.ts';
import { settledApp } from '../services/protect/progress.ts';
import { ComposeStart, Detached, readCluster } from '../services/start-compose.ts';
import { ownerOf, programsIn } from '../services/start-owner.ts';
import { deleteRoutes, protectServed, reloadProxies, routesInLabels, storeEntry } from './access/apply.ts';
import { arrange, type Arrangement } from './access/arrangement.ts';
import { directoriesBelow, isFrom, projectIn } from './candidates.ts';
import { commonChanges, notesOf, notesOfDraft } from './changes.ts';
import { dataOf } from './data.ts';
import { boundSetsOf, joins } from './groups.ts';
import { readProjects } from './host/projects.ts';
import { saveFile } from './host/written-file.ts';
import { type Begun, Journal, presentIn } from './journal.ts';
import { imagesOn, readMachine } from './machine.ts';
import { fenceNoteOf, readSurroundings } from './needs.ts';
import { stopAndWait, watchForClients } from './new-app.ts';
import { arePresent, awaitNames, commandsToRestore, restore, retire } from './originals.ts';
import { outcomeOf } from './outcome.ts';
import { becomesApp, type Item, type Machine, type Plan, planAdoption, type Step } from './plan.ts';
import { pushLocalImages } from './preparation.ts';
import { refusalsOf, type Rehearsal } from './rehearsal.ts';
import { isInCluster, sharedNetworksOf, staysOn, type Subject } from './relations.ts';
import { offersOf, type Post, Retirement, separate } from './replacement.ts';
import { SharedData } from './shared-data.ts';
import { assumedCluster, type Setting } from './subjects.ts';
import { planViews } from './table.ts';
import { despiteHangup } from './undisturbed.ts';

/** How the start of an app has failed. `refused`: before anything was sent to the cluster. `detached`: by Ctrl-C. */
type End = 'refused' | 'unready' | 'error' | 'detached';

type Result = 'adopted' | 'returned' | 'unfinished';

/** A project whose conversion has begun. Its entry lists only the originals that the engine still has. */
interface Member extends Step {
  readonly begun: Begun;
}

const titles = {
  returned: 'not adopted, and as before',
  unfinished: 'unfinished, and MAY NOT BE RUNNING',
  untouched: 'not begun',
};

/** How long the containers of an app may take to stop. */
const stopMs = 120_000;

const left = (one: Subject, reason: string): Subject => ({ ...one, obstacles: [reason] });

const requestOf = ({ begun }: Member): ImportRequest => ({
  paths: begun.input.paths,
  isNamed: false,
  prune: false,
  yes: true,
});

export class AdoptCommand extends ImportingCommand {
  static override paths = [['adopt']];
  static override usage = {
    category: 'Apps',
    description: 'Take over the Compose projects and containers of this machine, with their data.',
    details:
      'It plans what the engine runs, or the projects below each DIR, and asks. It then stops one project after the other, and starts it as `orion start` does. Once the app works, its containers take the names of the originals, whose volumes stay. After an interruption, the same command continues.',
    examples: [
      ['Show the plan; this needs no cluster', '$0 adopt --dry-run'],
      ['Take over all but one project', '$0 adopt --skip pihole'],
    ] as [string, string][],
  };

  directories = Option.Rest({ name: 'DIR' });
  dryRun = Option.Boolean('--dry-run', false, { description: 'Show the plan, and change nothing' });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask before the conversion' });
  skip = Option.Array('--skip', [], { description: 'Project to leave as it is; may be repeated' });
  override wait: boolean | undefined = true;
  override cluster = undefined;
  readonly #engine = new Engine(() => engineSocket(this.context.env));

  /** The notes that the user has seen, as JSON. */
  readonly #noted = new Set<string>();

  get #journal(): Journal {
    return new Journal(this.context.env);
  }

  get #retirement(): Retirement {
    const journal = new Journal(this.context.env, 'replacing');
    return new Retirement(this.#engine, journal, (text) => this.say(printable(text)));
  }

  protected override run(): Promise<void> {
    this.timeoutMs();
    const refusal = 'another orion adopt runs on this machine: wait for its end';
    return this.dryRun ? this.#adopt() : exclusively(adoptionLock, refusal, () => this.#adopt());
  }

  async #adopt(): Promise<void> {
    const directories = directoriesBelow(this.directories);
    const setting = { ...(await this.#readCluster()), begun: this.#journal.read() };
    const { subjects, unchosen, arrangement, posts } = await this.#findSubjects(directories, setting);

    const all = [...subjects, ...unchosen];
    const client = setting.cluster === assumedCluster ? undefined : this.client();
    const machine = {
      ...(await readMachine(all, client, setting.localNode)),
      isReplaceable: setting.isReplaceable,
      surroundings: readSurroundings(),
      posts,
    };
    const plan = await this.#plan(all, machine, setting, arrangement);
    const items = plan.steps
      .filter(({ subject }) => subjects.includes(subject))
      .filter(({ subject }) => !posts.some(({ project, parent }) => project === subject.project && parent))
      .map(({ item }) => item);
    const taken = plan.steps.filter(({ item }) => item.action === 'adopt');
    const steps = taken.filter(({ item }) => becomesApp(item));
    const retired = posts.filter(({ project }) => taken.some(({ subject }) => subject.project === project));
    const chosen = directories.length === 0 ? undefined : subjects.map(({ name }) => name);
    const sharedData = (): SharedData | undefined => this.#sharedData(plan, setting, chosen);
    const pending = (await sharedData()?.plan()) ?? [];
    const isFinal = this.dryRun || taken.length + pending.length === 0;
    const views = planViews(this.verbose);
    if (isFinal || this.showsTable) await this.show({ items }, views);
    else this.say(views.table({ items }, this.tableStyle('table')).trimEnd());
    this.warn(plan.warnings);
    const leftOver = plan.steps.flatMap(({ subject, item }) =>
      item.action === 'leave' && subjects.includes(subject) ? subject : [],
    );
    if (!this.dryRun)
      for (const subject of boundSetsOf(leftOver).flat()) await this.#maybeUndo(subject, leftOver, setting);
    for (const line of pending) this.say(line);
    if (!this.dryRun && retired.length === 0) await this.#retirement.restore();
    const adopted = new Set(taken.map(({ subject }) => subject.name));
    const details = [steps.length === 0 ? [] : commonChanges, fenceNoteOf(steps) ?? []];
    for (const detail of details.flat()) this.detail(`note: ${detail}`);
    this.#sayNew(steps.flatMap(({ subject }) => notesOf(subject)));
    for (const offer of posts.flatMap((one) => offersOf(one, adopted))) this.say(`note: ${printable(offer)}`);
    if (taken.length + pending.length === 0) this.say('there is nothing to adopt');
    const staying = plan.steps.flatMap(({ subject, item }) => (item.action === 'leave' ? subject : []));
    const store = (): Promise<void> =>
      storeEntry(this.client(), setting.localNode ?? '', arrangement.entryWith(staying));
    const gone = arrangement.gone.join(', ');
    if (gone !== '') this.say(`note: this machine no longer has ${gone}, so orion may take those ports`);
    if (gone !== '' && isFinal && !this.dryRun) {
      if (!this.yes) await confirm(this.context, `this removes ${gone} from the setting orion-hosts`);
      await store();
    }
    if (this.dryRun) return;
    if (isFinal) return this.#conclude(await this.#convertShared(sharedData(), []), items, setting);
    const names = steps.map(({ subject }) => subject.name);
    const effects = [
      ...(steps.length > 0 ? [`stops and converts ${namesText(names)}, one after the other`] : []),
      ...(retired.length > 0 ? [`replaces ${retired.map(({ name }) => name).join(', ')}`] : []),
      ...(pending.length > 0 ? ['turns those directories into volumes, for which their apps restart'] : []),
    ];
    if (!this.yes) await confirm(this.context, `this ${effects.join(', and ')}`);
    await store();
    const results = await despiteHangup(this.context, (signal) =>
      this.#retirement.around(retired, names, () => this.#convertAll(steps, setting, arrangement, signal)),
    );
    const apps = steps.map(({ subject }) => subject).filter(({ name }) => results.get(name) === 'adopted');
    this.#sayNew(
      apps
        .filter(({ project }) => project.source === 'containers')
        .map(({ name, project }) => ({
          subject: name,
          text: `To change it, edit and start ${project.paths[0]}.`,
        })),
    );
    if (this.exitCode !== exitInterrupted && ![...results.values()].includes('unfinished')) {
      const changed = await this.#convertShared(sharedData(), steps);
      await this.#conclude([...new Set([...apps.map(({ name }) => name), ...changed])], items, setting);
    }
    if (this.showsTable) return;
    await this.show(
      { items: items.map((item) => Object.assign({ result: results.get(item.project) }, item)) },
      views,
    );
  }

  /** Undefined if this user cannot convert anything here. An app whose adoption is unfinished may still return to its paths. */
  #sharedData(
    { staying }: Plan,
    { cluster, localNode: node }: Setting,
    apps: readonly string[] | undefined,
  ): SharedData | undefined {
    if (cluster === assumedCluster || node === undefined || cluster.stacks?.isAdmin === false)
      return undefined;
    const skipped = [...this.skip.map((name) => validName(name)), ...this.#journal.read().keys()];
    return new SharedData(this.client(), { node, apps, skipped, neighbours: staying }, this.terminal);
  }

  /** Returns the apps that have changed. */
  async #convertShared(
    sharedData: SharedData | undefined,
    steps: readonly Step[],
  ): Promise<readonly string[]> {
    const expected = new Map(
      steps.map(({ subject, neighbours }) => [subject.name, neighbours.deferred ?? []]),
    );
    try {
      const { apps = [], hasFailed = false } = (await sharedData?.convert(expected)) ?? {};
      if (hasFailed) this.exitCode = exitFailed;
      return apps;
    } catch (error) {
      if (!(error instanceof Detached)) throw error;
      this.say('the conversion continues: run the same command again to finish it');
      this.exitCode = exitInterrupted;
      return [];
    }
  }

  /** Waits for the first copies of the apps `names`, and says once for all whether they survive. The next step is a backup. */
  async #conclude(
    names: readonly string[],
    items: readonly Item[],
    { isReplaceable }: Pick<Machine, 'isReplaceable'>,
  ): Promise<void> {
    if (names.length === 0 || this.exitCode === exitInterrupted) return;
    const client = this.client();
    try {
      await interruptible(async ({ signal }) => {
        for (const name of names) if (!signal.aborted) await settledApp(client, name, this.terminal);
      });
      const apps = (await client.apps()).filter(({ metadata }) => names.includes(metadata.name));
      for (const app of apps) this.detail(printable(survivalLine(app)));
      for (const line of outcomeOf(apps, items, !isReplaceable)) this.say(printable(line));
      for (const app of apps) {
        const { backup } = await readSafeguards(client, app);
        if (backup?.needsAction === true) return this.say(printable(backup.text));
      }
    } catch (error) {
      // The adoption has succeeded.
      if (!isOrionError(error)) throw error;
      this.warn([`\`orion get apps\` failed: ${error.message}`]);
    }
  }

  /** Similar notes share a line, and none is repeated. */
  #sayNew(notes: readonly Note[]): void {
    const fresh = notes.filter((one) => !this.#noted.has(JSON.stringify(one)));
    for (const one of fresh) this.#noted.add(JSON.stringify(one));
    for (const line of groupedLines(fresh, { isUrgent: false })) this.say(`note: ${printable(line)}`);
  }

  /** The plan has shown most of them. */
  protected override sayNotes(draft: ManifestDraft): void {
    this.#sayNew(notesOfDraft(draft));
  }

  /** Each app gets one line with its links once it is adopted. */
  protected override async printUrls(): Promise<void> {}

  /** A failure to read the links must not end the adoption of the others. */
  async #sayAdopted({ name, draft }: Subject, width: number): Promise<void> {
    const services = (draft?.services ?? []).map((one) => one.name);
    const urls = await this.urlsOf(this.client(), services, { orReplica: false }).catch(() => []);
    const line = `adopted: ${[name.padEnd(width), ...urls].join('  ').trimEnd()}`;
    if (this.showsTable) this.print(`${line}\n`);
    else this.say(line);
  }

  /** D5. A project that is refused can hold back others, and changes what they may convert, so this repeats until none is. */
  async #plan(
    all: readonly Subject[],
    machine: Machine,
    setting: Setting,
    { hosts, imitationsOf }: Arrangement,
  ): Promise<Plan> {
    const { cluster, localNode: node } = setting;
    const refusals = new Map<Subject, readonly string[]>();
    for (;;) {
      const plan = planAdoption(all, { ...machine, refusals });
      if (cluster === assumedCluster || node === undefined || cluster.stacks?.isAdmin === false) return plan;
      const known = refusals.size;
      const checked = plan.steps
        .filter(({ subject, item }) => becomesApp(item) && !subject.isBegun)
        // The cluster would refuse the ports of a proxy while it has the routes that give way to it.
        .filter(({ subject }) => imitationsOf(subject.name).length === 0);
      await this.#counting('checking', async (count) => {
        for (const [at, { subject, neighbours }] of checked.entries()) {
          count(at, checked.length);
          const reasons = await refusalsOf(subject, neighbours, this.#rehearsal(node, hosts));
          if (reasons.length > 0) refusals.set(subject, reasons);
        }
      });
      if (refusals.size === known) return plan;
    }
  }

  /** Shows on a terminal how many projects `work` has done. */
  async #counting<T>(
    verb: string,
    work: (count: (done: number, all: number) => void) => Promise<T>,
  ): Promise<T> {
    const { stderr } = this.context;
    const lines = isTerminal(stderr) ? new LiveLines(stderr) : undefined;
    try {
      return await work((done, all) =>
        lines?.show([{ key: verb, text: `${verb} project ${done + 1} of ${all}` }]),
      );
    } finally {
      lines?.show([]);
    }
  }

  /** Shows the step of `work` on `project` while it lasts. */
  async #showing<T>(project: string, work: (show: (step: string) => void) => Promise<T>): Promise<T> {
    const lines = this.liveLines();
    try {
      return await work((step) => lines.show([{ key: project, text: `${project}: ${step}` }]));
    } finally {
      lines.show([]);
    }
  }

  #rehearsal(node: string, hosts: Rehearsal['hosts']): Rehearsal {
    return { client: this.client(), terminal: this.terminal, node, hosts };
  }

  /** `#conclude` says it for all apps. */
  protected override async saySurvival(): Promise<void> {}

  /** Standard output has only the plan and the adopted apps. */
  protected override async showApplied(): Promise<void> {}

  async #readCluster(): Promise<Omit<Setting, 'begun'> & Pick<Machine, 'isReplaceable'>> {
    try {
      const client = this.client();
      const [{ cluster, localNode, nodes }, { peers }] = await Promise.all([
        readCluster(client),
        client.cluster(),
      ]);
      const hasVote = peers.some(({ id, voter }) => voter && id === localNode);
      const isReplaceable = workersOf(nodes).length > 1 && (!hasVote || cluster.data?.keepsQuorum === true);
      if (this.dryRun) {
        if (localNode === undefined || cluster.stacks?.isAdmin === false)
          this.say('note: the plan of an admin on a node makes more checks, and may leave more projects');
        return { cluster, localNode, isReplaceable };
      }
      if (localNode === undefined)
        throw new OrionError(
          'CONFLICT',
          'this machine is not a node: join it first, with `orion cluster invite`',
        );
      if (cluster.stacks?.isAdmin === false)
        throw new OrionError('FORBIDDEN', 'orion adopt needs the role admin');
      return { cluster, localNode, isReplaceable };
    } catch (error) {
      if (!this.dryRun || !isOrionError(error, 'UNREACHABLE', 'UNAUTHENTICATED')) throw error;
      const cause = error.code === 'UNREACHABLE' ? 'no cluster responds' : 'you are not logged in';
      this.say(
        `note: ${cause}, so the plan assumes three machines like this one. On a node, it makes more checks`,
      );
      return { cluster: assumedCluster, localNode: 'this-machine', isReplaceable: true };
    }
  }

  /** `unchosen`: the engine's projects outside `directories`. The plan must not break them either. */
  async #findSubjects(
    directories: readonly string[],
    setting: Setting,
  ): Promise<
    Readonly<
      Record<'subjects' | 'unchosen', readonly Subject[]> & {
        arrangement: Arrangement;
        posts: readonly Post[];
      }
    >
  > {
    const { env } = this.context;
    const hasEngine = engineSocket(env) !== undefined;
    if (!hasEngine && directories.length === 0)
      throw new OrionError(
        'USAGE',
        'this machine has no socket of Docker or Podman: set DOCKER_HOST, or name directories with Compose files',
      );
    const running = hasEngine ? await this.#readEngine(setting) : [];
    const isChosen = (one: (typeof running)[number]): boolean =>
      directories.length === 0 || directories.some((directory) => isFrom(one, directory));
    // Their containers have been removed since, or they never had any.
    const begun = [...setting.begun.values()]
      .filter(({ input }) => running.every(({ name }) => name !== input.name))
      .map(({ input }) => Object.assign(projectIn('/', env), input));
    const known = [...running, ...begun];
    const files = directories
      .filter((directory) => !known.some((one) => isFrom(one, directory)))
      .map((directory) => projectIn(directory, env));
    const { projects, posts } = separate([...known, ...files], {
      isChosen,
      skipped: new Set(this.skip.map(validName)),
      begun: new Set(setting.begun.keys()),
      stopped: this.#retirement.stopped,
    });
    const inLabels = setting.cluster.stacks?.routes.length ? await routesInLabels(this.client()) : undefined;
    const arrangement = arrange(projects, setting, inLabels);
    const all = projects
      .filter(isChosen)
      .map(arrangement.subjectOf)
      // The file alone could start the app on other directories than those of the containers.
      .map((one) =>
        one.project.containers.length === 0 && running.some(({ name }) => validName(name) === one.name)
          ? left(one, 'its containers were started from another directory: run orion adopt without DIR')
          : one,
      );
    const names = new Set([
      ...all.map(({ name }) => name),
      ...(setting.cluster.data?.services.map(({ app }) => app) ?? []),
    ]);
    const unknown = this.skip.find((name) => !names.has(validName(name)));
    if (unknown !== undefined)
      throw new OrionError(
        'USAGE',
        `--skip ${unknown}: there is no such project; orion adopt --dry-run lists them`,
      );

    return {
      arrangement,
      posts,
      subjects: all.map((one) => (this.#isSkipped(one) ? left(one, '--skip names it') : one)),
      unchosen: projects
        .filter((one) => !isChosen(one))
        .map((one) => left(arrangement.subjectOf(one), 'it is in another directory')),
    };
  }

  #isSkipped(subject: Subject): boolean {
    return this.skip.some((name) => validName(name) === subject.name);
  }

  /** Undoes an earlier conversion that cannot continue and has left no app (D4, D6). */
  async #maybeUndo(
    subject: Subject,
    leftOver: readonly Subject[],
    { begun, cluster }: Setting,
  ): Promise<void> {
    const { name, project } = subject;
    const entry = begun.get(name);
    const isGivenUp = (one: string): boolean =>
      cluster.data?.services.every(({ app }) => app !== one) !== false &&
      (!begun.has(one) || leftOver.some((other) => other.name === one && !this.#isSkipped(other)));
    if (entry === undefined || ![name, ...(entry.bound ?? [])].every(isGivenUp)) return;
    if (!this.yes)
      await confirm(
        this.context,
        `the conversion of ${name} cannot continue, so this starts its containers again`,
      );
    if (cluster !== assumedCluster) await restoreOriginals(this.client(), name);
    const result = await this.#restore(name, presentIn(project, entry));
    this.say(`${titles[result]}: ${name}`);
    if (result === 'returned') this.#journal.end(name);
    else this.exitCode = exitFailed;
  }

  async #readEngine({ cluster, localNode }: Setting): ReturnType<typeof readProjects> {
    const onNode =
      cluster === assumedCluster || localNode === undefined ? undefined : imagesOn(this.client(), localNode);
    try {
      return await this.#counting('reading', (count) =>
        readProjects(this.#engine, this.context.env, onNode, count),
      );
    } catch (error) {
      if (isOrionError(error)) throw error;
      throw new OrionError(
        'CONFLICT',
        `the engine cannot be read: ${messageOf(error)}. Run this as a user who may use its socket`,
        { cause: error },
      );
    }
  }

  /** It ends early if a project may run nowhere, since the next one could fare the same. */
  async #convertAll(
    steps: readonly Step[],
    { begun, localNode = '' }: Setting,
    { hosts, servedBy, imitationsOf }: Arrangement,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, Result>> {
    const results = new Map<string, Result>();
    const guestsOf = ({ subject }: Step): readonly string[] =>
      steps
        .filter((other) => other.subject !== subject)
        .filter((other) => sharedNetworksOf(subject, other.subject).some((one) => !staysOn(subject, one)))
        .map((other) => other.subject.name);
    // Those that have begun are stopped, so they come first. A project follows those that use its own network, and its proxy, without
    // which it would not survive.
    const rankOf = (step: Step): number =>
      step.subject.isBegun
        ? -1
        : 2 * guestsOf(step).length + Number(servedBy(step.subject.name).length === 0);
    const ranked = steps.toSorted((a, b) => rankOf(a) - rankOf(b));
    const width = Math.max(...steps.map(({ subject }) => subject.name.length));
    for (const { bound } of ranked.filter(
      (step, at) => ranked.findLastIndex((one) => one.bound === step.bound) === at,
    )) {
      const set = bound.flatMap((subject) => steps.filter((one) => one.subject === subject));
      const names = bound.map(({ name }) => name);
      const isBegun = bound.some((one) => one.isBegun);
      const guest = set.flatMap(guestsOf).find((one) => results.get(one) === 'returned');
      if (guest !== undefined && !isBegun) {
        for (const name of names) {
          this.say(`${name} stays under Compose, because ${guest} would no longer reach it`);
          results.set(name, 'returned');
        }
        continue;
      }
      this.exitCode = exitOk;
      await deleteRoutes(
        this.client(),
        names.flatMap((name) => imitationsOf(name)),
      );
      const members = await this.#prepare(set, this.#rehearsal(localNode, hosts), begun);
      const untouched = isBegun ? 'unfinished' : 'returned';
      const result =
        members === undefined || signal.aborted ? untouched : await this.#convert(this.client(), members);
      for (const subject of bound) {
        const { name } = subject;
        results.set(name, result);
        const automatic = result === 'adopted' ? await protectServed(this.client(), servedBy(name)) : [];
        if (automatic.length > 0)
          this.detail(`${name} serves ${automatic.join(', ')}, which now fail over by themselves`);
        if (result === 'unfinished') continue;
        this.warn(await reloadProxies(this.#engine, subject));
        this.#journal.end(name);
        if (result === 'adopted') await this.#sayAdopted(subject, width);
      }
      if (result === 'unfinished' || signal.aborted) break;
    }
    const isComplete = [...results.values()].every((one) => one === 'adopted');
    this.exitCode = signal.aborted ? exitInterrupted : isComplete ? exitOk : exitFailed;
    for (const [result, title] of Object.entries(titles)) {
      const names = steps
        .map(({ subject }) => subject.name)
        .filter((one) => (results.get(one) ?? 'untouched') === result);
      if (names.length > 0) this.say(`${title}: ${names.join(', ')}`); // D3
    }
    return results;
  }

  /** Leaves the originals as they are. Returns undefined after an error. */
  async #prepare(
    set: readonly Step[],
    rehearsal: Rehearsal,
    earlier: Setting['begun'],
  ): Promise<readonly Member[] | undefined> {
    try {
      for (const { subject, neighbours } of set) {
        const { name, project, isBegun } = subject;
        const refusals = await refusalsOf(subject, neighbours, rehearsal); // D5
        if (refusals.length > 0) throw new OrionError('CONFLICT', `${name}: ${refusals.join('\n')}`);
        if (isBegun) continue;
        const { env } = this.context;
        this.warn(await this.#showing(name, (say) => pushLocalImages(this.client(), project, { env, say })));
        saveFile(project);
      }
      return set.map((step) => {
        const { name, project, isBegun } = step.subject;
        const bound = step.bound.flatMap((one) => (one.name === name ? [] : one.name));
        const begun = (isBegun ? earlier.get(name) : undefined) ?? this.#journal.begin(name, project, bound); // D1
        return { ...step, begun: { ...begun, originals: presentIn(project, begun) } };
      });
    } catch (error) {
      this.reportError(error);
      return undefined;
    }
  }

  /** `members`: one project, or all that are bound to each other. Once these cannot return, as many as possible are started. */
  async #convert(client: OrionClient, members: readonly Member[]): Promise<Result> {
    const names = members.map(({ subject }) => subject.name);
    const watch = new AbortController();
    const reached = names.map((name) => watchForClients(client, name, watch.signal));
    const wasReached = async (failed: Member): Promise<boolean> => {
      watch.abort();
      const results = await Promise.all(reached);
      // An earlier command may have run the app unobserved. Another member, such as a VPN, loses nothing without a volume.
      return members.some(
        (one, at) =>
          (one === failed || dataOf(one.subject).length > 0) &&
          (results[at] === true || isInCluster(one.subject)),
      );
    };
    const [started, failed] = [new Map<Member, ComposeStart>(), new Array<Member>()];
    try {
      for (const [at, member] of members.entries()) {
        const isStranded = failed.some(({ subject }) => joins(member.subject, subject));
        const end = isStranded ? 'refused' : await this.#start(client, member, members.slice(at + 1));
        if (typeof end === 'object') started.set(member, end);
        else if (
          failed.push(member) === 1 &&
          (await this.#withdraw(client, members, { member, end }, wasReached))
        )
          return await this.#restoreAll(members);
        if (end === 'detached') break;
      }
      if (failed.length === 0) {
        for (const [member, compose] of started)
          if (compose.isProvisional)
            await this.finishStart(client, member.subject.name, requestOf(member), compose);
        for (const { subject, begun } of members)
          if (begun.originals.length > 0) await this.#guardOriginals(client, subject);
        return 'adopted';
      }
    } catch (error) {
      this.reportError(error);
    } finally {
      watch.abort();
    }
    const skips = names.map((name) => `--skip ${name}`).join(' ');
    const down = (failed.length > 0 ? members.filter((one) => !started.has(one)) : members).map(
      ({ subject }) => subject.name,
    );
    this.say(
      `${down.join(', ')} may not be running. Run the same command again to continue, or add ${skips} for the others.`,
    );
    const originals = members.flatMap(({ begun }) => begun.originals);
    if (originals.length > 0 && (await arePresent(this.#engine, originals).catch(() => true))) {
      const deletions = names.toReversed().map((name) => `orion delete app ${name}`);
      const starts = members.map(({ begun }) => commandsToRestore(begun.originals));
      this.say(`To return to Compose instead: ${[...deletions, ...starts].filter(Boolean).join('; ')}`);
    }
    return 'unfinished';
  }

  /** Returns the start if the app works. `later`: the bound projects that have yet to start. They stop first (D6). */
  async #start(client: OrionClient, member: Member, later: readonly Member[]): Promise<ComposeStart | End> {
    const { subject, neighbours, bound } = member;
    const { input } = member.begun;
    const { paths, source } = input;
    let hasSent = false;
    this.exitCode = exitOk;
    try {
      const begun = await this.#showing(subject.name, async (show) => {
        show('stopping it. If this command is interrupted, run it again');
        for (const one of later.toReversed()) await this.#retire(one);
        return this.#retire(member);
      });
      // Once the cluster has the app, its originals may be gone, and the journal has their files.
      const { layers, obstacles = [] } =
        (isInCluster(subject) ? undefined : await subject.project.readLayers?.(source)) ?? {};
      if (obstacles.length > 0) throw new OrionError('CONFLICT', obstacles.join('\n'));
      const options = { ...input.options, layers: { ...input.options.layers, ...layers }, adapts: true };
      this.#journal.write(subject.name, { ...begun, input: { ...input, options } });
      const compose = await ComposeStart.read(
        client,
        {
          paths,
          options,
          protect: true,
          move: false,
          yes: true,
          neighbours,
          isProvisional: bound.length > 1,
        },
        this.terminal,
      );
      await compose.plan();
      const edits = editsOf(compose.draft);
      if (edits.length > 0) throw new OrionError('CONFLICT', edits.join('\n'));
      hasSent = true;
      await this.startImported(client, compose.draft, requestOf(member), compose);
      if (this.exitCode !== exitOk) return this.exitCode === exitInterrupted ? 'detached' : 'unready';
      return compose;
    } catch (error) {
      if (error instanceof Detached) return 'detached';
      this.reportError(error);
      return hasSent ? 'error' : 'refused';
    }
  }

  async #retire({ subject, begun }: Member): Promise<Begun> {
    const retired = { ...begun, originals: await retire(this.#engine, begun.originals) };
    this.#journal.write(subject.name, retired);
    return retired;
  }

  /** The agent cannot remove those of another engine, so they must not be able to write. */
  async #guardOriginals(client: OrionClient, subject: Subject): Promise<void> {
    if (await awaitNames(this.#engine, subject).catch(() => true)) return;
    await client.showPaths(subject.name, { view: 'read-only' });
    const why = "its original containers stay in an engine that is not the agent's";
    this.say(`warning: the directories of ${subject.name} are read-only on this machine, because ${why}`);
  }

  /** D2, D6. Stops the app that has failed. Returns whether the originals may run again, for which it deletes all apps of `members`. */
  async #withdraw(
    client: OrionClient,
    members: readonly Member[],
    { member: failed, end }: { readonly member: Member; readonly end: End },
    wasReached: (failed: Member) => Promise<boolean>,
  ): Promise<boolean> {
    const [app, names] = [failed.subject.name, members.map(({ subject }) => subject.name)];
    const isWhole = members.every(({ begun }) => (begun.bound ?? []).every((one) => names.includes(one)));
    // This needs no cluster, whose failure may have been the cause.
    if (end === 'refused' && failed === members[0] && !members.some(({ subject }) => isInCluster(subject))) {
      // An earlier command may have converted its paths.
      if (isWhole) await restoreOriginals(client, app).catch(() => {});
      return isWhole;
    }
    const owners = new Set((await programsIn(client)).map(ownerOf));
    // After an error of this command, an app that exists may well be working.
    if (owners.has(app) ? end !== 'unready' : end === 'detached') return false;
    if (owners.has(app)) {
      await stopAndWait(client, app, stopMs);
      this.say(`app/${app} has not become ready, and is stopped. It keeps its volumes.`);
    }
    const apps = members.filter(({ subject }) => owners.has(subject.name)).toReversed();
    for (const { begun } of apps)
      if (begun.originals.length === 0 || !(await arePresent(this.#engine, begun.originals))) return false;
    if (
      !isWhole ||
      (apps.length > 0 && (await wasReached(failed)) && !(await this.#agreesToReturn(names.join(', '))))
    )
      return false;
    for (const one of apps) if (one !== failed) await stopAndWait(client, one.subject.name, stopMs);
    for (const name of names) await restoreOriginals(client, name);
    for (const { subject } of apps) await client.deleteApp(subject.name);
    return true;
  }

  async #restoreAll(members: readonly Member[]): Promise<Result> {
    const results: Result[] = [];
    for (const { subject, begun } of members)
      results.push(await this.#restore(subject.name, begun.originals));
    return results.includes('unfinished') ? 'unfinished' : 'returned';
  }

  async #restore(app: string, originals: Begun['originals']): Promise<Exclude<Result, 'adopted'>> {
    const problems = await restore(this.#engine, originals);
    for (const problem of problems) this.say(printable(`error: ${app} does not run as before: ${problem}`));
    return problems.length > 0 ? 'unfinished' : 'returned';
  }

  /** `--yes` does not answer this, because it gives up writes. */
  async #agreesToReturn(app: string): Promise<boolean> {
    const { stdin, stderr } = this.context;
    const question = `Clients may have written to ${app} in orion. Return it to Compose, which lacks those writes? [y/N] `;
    return isTerminal(stdin) && isTerminal(stderr) && agrees(this.context, question);
  }
}
