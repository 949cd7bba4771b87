// For random apps and faults, a user runs the commands that orion proposes, through the real CLI. None is refused, and they end with
// a running app, or with a true statement of what is lost. ORION_HINT_RUNS sets the number of stories.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { placeProblem } from '../../src/model/volumes/places.ts';
import { mounting } from './copy-world.ts';
import { nodes } from './data-world.ts';
import { HintWorld } from './hint-world.ts';

const numRuns = Number(process.env['ORION_HINT_RUNS'] ?? 12);
const stepsMax = 14;

const volumeSpecs = {
  copied: {},
  twice: { copies: 2 },
  automatic: { failover: { afterSeconds: 10 } },
  backedUp: { backup: { to: 'nas' } },
  cache: { cache: true },
  onlyBackedUp: { copies: 0, backup: { to: 'nas' } },
} as const;

const ownerFaults = [
  'down',
  'removed',
  'draining',
  'cordoned',
  'small',
  'wiped',
  'missing',
  'failing',
  'heldBack',
] as const;
const otherFaults = ['down', 'draining', 'cordoned', 'small', 'unlabelled', 'failing', 'missing'] as const;

type Fault = (typeof ownerFaults | typeof otherFaults)[number];

const stories = fc.record({
  volumes: fc.array(fc.constantFrom(...(Object.keys(volumeSpecs) as (keyof typeof volumeSpecs)[])), {
    minLength: 1,
    maxLength: 3,
  }),
  /** The member with a writable directory of its node. */
  directory: fc.constantFrom(undefined, undefined, 'db', 'web'),
  together: fc.boolean(),
  hasJob: fc.boolean(),
  /** A volume that is added after the faults. */
  isGrowing: fc.boolean(),
  ownerFault: fc.constantFrom(...ownerFaults),
  otherFaults: fc.array(fc.option(fc.constantFrom(...otherFaults), { nil: undefined, freq: 2 }), {
    minLength: 2,
    maxLength: 2,
  }),
  /** What the user tries without a hint. */
  guess: fc.constantFrom(
    undefined,
    'volume failover v0',
    'volume move v0 n2',
    'volume restore v0',
    'unbind db',
    'unbind db --to n3',
  ),
  choices: fc.array(fc.nat(11), { minLength: stepsMax, maxLength: stepsMax }),
});

type Story = typeof stories extends fc.Arbitrary<infer Value> ? Value : never;

/** A user binds the directory to a node that is down, away from the volumes. */
const boundToLostNode: Story = {
  volumes: ['onlyBackedUp', 'cache'],
  directory: 'db',
  together: false,
  hasJob: true,
  isGrowing: false,
  ownerFault: 'draining',
  otherFaults: ['unlabelled', 'down'],
  guess: 'unbind db --to n3',
  choices: [3, 9, 5, 1, 11, 10, 11, 0, 3, 11, 5, 3, 10, 0],
};

/** Without and with another node that could run the app. */
const examples: [Story][] = [[boundToLostNode], [{ ...boundToLostNode, otherFaults: [undefined, 'down'] }]];

const labels = { fit: 'yes' };
const isRead = (command: string): boolean => /^(why|describe|get|volume history) /.test(command);

class User {
  readonly transcript: string[] = [];
  readonly #it: HintWorld;
  readonly #story: Story;
  readonly #faults = new Map<string, Fault>();

  constructor(it: HintWorld, story: Story) {
    this.#it = it;
    this.#story = story;
  }

  apply(...more: readonly string[]): void {
    const { volumes, directory, together, hasJob } = this.#story;
    const names = volumes.map((_kind, at) => `v${at}`);
    const member = (name: string, mounted: readonly string[]): object => ({
      placement: { labels },
      resources: { cpu: 1 },
      mounts: [
        ...mounted.map((volume) => ({ volume, target: `/${volume}` })),
        ...(directory === name ? [{ source: `/srv/${name}`, target: '/files' }] : []),
      ],
    });
    const result = this.#it.world.applyApp({
      services: { db: member('db', [...names, ...more]), web: member('web', together ? [] : ['v0']) },
      jobs: hasJob ? { dump: mounting('v0') } : {},
      volumes: volumes.map((kind, at) => Object.assign({ name: names[at] }, volumeSpecs[kind])),
      together,
    });
    expect(result).toMatchObject({ kind: 'applied' });
  }

  async strike(node: string, fault: Fault | undefined): Promise<void> {
    const { world } = this.#it;
    if (fault === undefined) return;
    this.#faults.set(node, fault);
    if (fault === 'down' || fault === 'removed') {
      world.kill(node);
      await this.#it.pass(11);
      if (fault === 'removed') world.run({ kind: 'node.delete', name: node, force: true });
    } else if (fault === 'draining') world.run({ kind: 'node.drain', name: node });
    else if (fault === 'cordoned') world.run({ kind: 'node.schedule', name: node, schedulable: false });
    else if (fault === 'small') world.connect(node, { labels, cpu: 1 });
    else if (fault === 'unlabelled') world.connect(node);
    else if (fault === 'wiped') world.wipe(node);
    else this.#it.breakDisk(node, fault);
  }

  /** Returns its output, without the events of the past. */
  async run(command: string, { mayFail = false } = {}): Promise<{ text: string; isDone: boolean }> {
    const confirms = /^(volume (failover|restore|accept)|node disk accept)/.test(command);
    const { exitCode, stdout, stderr } = await this.#it.orion(
      ...command.split(' '),
      ...(confirms ? ['--yes'] : []),
    );
    const [text = ''] = `${stderr}${stdout}`.split(/^(?:Latest warnings|Events):/m);
    this.transcript.push(`$ orion ${command}\n${text}`);
    if (!mayFail) expect(exitCode, `the hint \`orion ${command}\` is accepted`).toBe(0);
    if (exitCode === 0 && !isRead(command) && !command.startsWith('plan')) await this.#it.pass(6);
    return { text, isDone: exitCode === 0 };
  }

  /** The commands that can come next, with their placeholders filled in. NODE is a healthy other node, and needs one. */
  commandsIn(text: string): readonly string[] {
    const owner = this.#it.world.row('v0').status.node;
    const node = nodes.find((one) => one !== owner && !this.#faults.has(one));
    const outside = new Set(['volume import', 'doctor']); // They need the user's source, or a shell on the node.
    return [...text.matchAll(/(?<!and then )`orion ([^`]+)`/g)]
      .map(([, command = '']) => command.replace('SERVICE', 'db').replace('NODE', node ?? 'NODE'))
      .filter((command) => !command.includes('NODE') && !outside.has(command));
  }

  /** Runs all commands in `text` that only read, and one of the others. False if there is no such command. */
  async follow(text: string, choice: number): Promise<boolean> {
    const commands = new Set(this.commandsIn(text));
    for (const command of commands)
      if (isRead(command))
        for (const more of this.commandsIn((await this.run(command)).text)) commands.add(more);
    const changes = [...commands].filter((command) => !isRead(command));
    const command = changes[choice % changes.length];
    if (command === undefined) return false;
    // A known gap: a hint that leaves the node to the user does not check for directories. The refusal then names the first step.
    const isUnchecked = command.startsWith('volume move') && /`orion volume move \S+ NODE`/.test(text);
    const outcome = await this.run(command, { mayFail: isUnchecked });
    if (outcome.isDone || !isUnchecked) return true;
    expect(outcome.text).toMatch(/also has data in a directory .*`orion unbind /);
    return this.follow(outcome.text, 0);
  }

  /** A service that does not run its current revision. */
  waiting(): string | undefined {
    const { world } = this.#it;
    return ['db', 'web'].find(
      (name) =>
        !world
          .running(name)
          .some(
            ({ spec }) =>
              spec.revision === world.lab.service(name).status.revision &&
              world.control.liveNodes.has(spec.node),
          ),
    );
  }

  /** Checks the reason that orion gives for having no hint. */
  verifyDeadEnd(text: string): void {
    const { world } = this.#it;
    const isWorking = (node: string): boolean =>
      world.control.liveNodes.has(node) && placeProblem(world.lab.node(node)) === undefined;
    const lost = /(\w+) has no backup either, so its data is lost/.exec(text)?.[1];
    if (lost === undefined) {
      expect(text).toMatch(/no node can run|no other node can take|no node is up/);
      const fitting = nodes.filter(
        (node) => isWorking(node) && !['small', 'unlabelled'].includes(this.#faults.get(node) ?? ''),
      );
      expect(fitting, 'the nodes that could run the app').toEqual([]);
    } else
      expect([world.copies(lost).filter(isWorking), world.row(lost).status.backup]).toEqual([[], undefined]);
  }
}

async function tell(story: Story, it: HintWorld, user: User): Promise<void> {
  const { world } = it;
  const { ownerFault, choices, guess } = story;
  for (const node of nodes) world.connect(node, { labels });
  user.apply();
  await it.pass(6);
  it.backUp();
  expect([user.waiting(), world.row('v0').status.node]).toEqual([undefined, 'n1']);
  await user.strike('n2', story.otherFaults[0]);
  await user.strike('n3', story.otherFaults[1]);
  await it.pass(3);
  const plan = ownerFault === 'down' ? (await user.run('plan --lose n1', { mayFail: true })).text : '';
  await user.strike('n1', ownerFault);
  // A rollout is what makes a service wait on a node that still works.
  if (story.isGrowing || ['cordoned', 'draining', 'small'].includes(ownerFault))
    user.apply(...(story.isGrowing ? ['new'] : []));
  if (!story.isGrowing) world.run({ kind: 'service.restart', name: 'db' });
  await it.pass(14);
  if (
    !(await user.follow(plan, choices.at(-1) ?? 0)) &&
    guess !== undefined &&
    user.waiting() !== undefined
  ) {
    const { text, isDone } = await user.run(guess, { mayFail: true });
    if (!isDone) await user.follow(text, choices.at(-1) ?? 0);
  }
  for (const choice of choices) {
    const name = user.waiting();
    if (name === undefined) break;
    const { text } = await user.run(`why ${name}`);
    if (await user.follow(text, choice)) continue;
    await it.pass(15); // An automatic failover or a drain needs no command.
    if (
      user.waiting() === name &&
      !user.commandsIn((await user.run(`why ${name}`)).text).some((one) => !isRead(one))
    )
      return user.verifyDeadEnd(text);
  }
  expect(user.waiting(), 'the hints end').toBeUndefined();
  const hasConsented = user.transcript.some((entry) => /^\$ orion [^\n]*--empty/.test(entry));
  const emptied = it.volumes.filter(
    ({ spec, status }) => status.abandonedEpoch && (spec.copies !== 0 || (spec.backup && !hasConsented)),
  );
  expect(emptied, 'only caches start empty without consent').toEqual([]);
}

test('every hint is accepted, and the hints lead out', { timeout: 30_000 + numRuns * 5_000 }, async () => {
  await fc.assert(
    fc.asyncProperty(stories, async (story) => {
      const it = await HintWorld.start();
      const user = new User(it, story);
      try {
        await tell(story, it, user);
      } catch (error) {
        throw new Error(user.transcript.slice(-6).join('\n'), { cause: error });
      } finally {
        await it.close();
      }
    }),
    { numRuns: numRuns + examples.length, examples, endOnFailure: true },
  );
});
