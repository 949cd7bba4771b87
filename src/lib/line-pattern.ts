// Whether a line matches a regular expression, in time that grows with the line alone: no expression of a user can hold up a process.
//
// P1. The expression becomes steps (Thompson); all ways through them are followed at once, one unit of the line after the other.
// P2. The set of steps at which a line may stand is a state. States are made when they are needed and remembered, so that most units
//     cost one look into a table.
// P3. Steps, branches and remembered states are bounded.
// P4. Some expressions, such as `a.{900}b`, reach a new state with nearly every unit. After `missesMax` of those, the rest of the line is
//     followed without remembering states. A set of steps is a bit set, so a chain of units advances 32 steps with one shift.

import { unreachable } from './assert.ts';
import { OrionError } from './errors.ts';
import { type Assertion, parsePattern, type PatternNode, type Range, wordUnits } from './pattern-syntax.ts';

type Step =
  | { readonly kind: 'unit'; readonly ranges: readonly Range[]; readonly next: number }
  | { readonly kind: 'assert'; readonly what: Assertion; readonly next: number }
  | { readonly kind: 'split'; readonly next: number[] }
  | { readonly kind: 'found' };

/** What stands before or after a place: an end of the line, a letter, digit or `_`, or anything else. */
type Neighbour = 'edge' | 'word' | 'other';

/** One bit for each step. */
type StepSet = Int32Array;

interface State {
  readonly steps: StepSet;
  readonly before: Neighbour;
  /** By class of the next unit; `unknown` until it is needed. */
  readonly next: Int32Array;
}

const unknown = -1;
const found = -2;
const lost = -3;

const stepsMax = 1_000;
/** Branches are followed one by one, so they bound the time for a unit. An assertion costs as much as two. */
const branchesMax = 256;
/** Numbers in all remembered states together. */
const numbersMax = 500_000;
/** P4. For one line. */
const missesMax = 64;

export class LinePattern {
  readonly #steps: Step[] = [];
  readonly #start: number;
  /** Of each unit; those of one class are alike for every step. */
  readonly #classOf = new Uint16Array(0x1_00_00);
  /** One unit of each class. */
  readonly #samples: readonly number[];
  readonly #neighbours: readonly Neighbour[];
  /** Steps that take no unit. */
  readonly #empty: StepSet;
  /** Units whose next step is the bit below. */
  readonly #chained: StepSet;
  /** By class: the steps that take its units. Made when they are needed. */
  readonly #taking: (StepSet | undefined)[] = [];
  readonly #first: StepSet;
  #states: State[] = [];
  #indexes = new Map<string, number>();
  /** In these states. */
  #numbers = 0;
  #branches = 0;

  /** Throws MALFORMED for what it does not know. */
  constructor(source: string, { ignoreCase }: { readonly ignoreCase: boolean }) {
    const end = this.#add({ kind: 'found' });
    this.#start = this.#compile(parsePattern(source, ignoreCase), end);
    const starts = new Set([0]);
    const sets = this.#steps.flatMap((step) => (step.kind === 'unit' ? step.ranges : []));
    for (const [from, to] of [...sets, ...wordUnits]) starts.add(from).add(to + 1);
    this.#samples = [...starts].filter((unit) => unit < this.#classOf.length).toSorted((a, b) => a - b);
    for (const [index, from] of this.#samples.entries()) {
      this.#classOf.fill(index, from, this.#samples[index + 1]);
    }
    this.#neighbours = this.#samples.map((unit) => (isIn(unit, wordUnits) ? 'word' : 'other'));
    this.#empty = this.#setOf((step) => step.kind !== 'unit');
    this.#chained = this.#setOf((step, index) => step.kind === 'unit' && step.next === index - 1);
    this.#first = this.#setOf((_step, index) => index === this.#start);
  }

  matches(line: string): boolean {
    let at = this.#stateOf(this.#first, 'edge');
    for (let i = 0, misses = 0; at >= 0; i += 1) {
      const state = this.#states[at] as State;
      const unitClass = this.#classAt(line, i);
      at = state.next[unitClass] ?? lost;
      if (at !== unknown) continue;
      misses += 1;
      if (misses > missesMax) return this.#matchesFrom(state, line, i);
      at = this.#move(state, unitClass);
    }
    return at === found;
  }

  /** P4. */
  #matchesFrom(state: State, line: string, from: number): boolean {
    const steps = state.steps.slice();
    let { before } = state;
    for (let i = from; i <= line.length; i += 1) {
      const unitClass = this.#classAt(line, i);
      const after = this.#neighbours[unitClass] ?? 'edge';
      if (this.#expand(steps, before, after)) return true;
      this.#advance(steps, unitClass);
      before = after;
    }
    return false;
  }

  /** The class behind the last one is the end of the line. */
  #classAt(line: string, at: number): number {
    return at === line.length ? this.#samples.length : (this.#classOf[line.charCodeAt(at)] ?? 0);
  }

  #add(step: Step): number {
    if (step.kind === 'split') this.#branches += Math.max(2, step.next.length);
    if (step.kind === 'assert') this.#branches += 2;
    if (this.#steps.length >= stepsMax || this.#branches > branchesMax) {
      throw new OrionError('MALFORMED', 'The expression is too large: repeat less in it.');
    }
    return this.#steps.push(step) - 1;
  }

  /** Answers the first step of `node`, which goes on with `next`. */
  #compile(node: PatternNode, next: number): number {
    switch (node.kind) {
      case 'unit':
      case 'assert':
        return this.#add({ ...node, next });
      case 'sequence':
        return node.items.reduceRight((behind, item) => this.#compile(item, behind), next);
      case 'choice':
        return this.#add({ kind: 'split', next: node.options.map((option) => this.#compile(option, next)) });
      case 'repeat':
        return this.#repeat(node, next);
      default:
        return unreachable(node);
    }
  }

  #repeat({ item, min, max }: Extract<PatternNode, { kind: 'repeat' }>, next: number): number {
    let first = next;
    if (max === Number.POSITIVE_INFINITY) {
      const ways = [next];
      first = this.#add({ kind: 'split', next: ways });
      ways.push(this.#compile(item, first));
    } else {
      for (let i = min; i < max; i += 1) {
        first = this.#add({ kind: 'split', next: [this.#compile(item, first), next] });
      }
    }
    for (let i = 0; i < min; i += 1) {
      const before = this.#steps.length;
      first = this.#compile(item, first);
      if (this.#steps.length === before) break; // It is empty, however often it is repeated.
    }
    return first;
  }

  /** P2. */
  #move(state: State, unitClass: number): number {
    const steps = state.steps.slice();
    const after = this.#neighbours[unitClass] ?? 'edge';
    let to = this.#expand(steps, state.before, after) ? found : lost;
    if (to === lost && after !== 'edge') {
      if (this.#numbers > numbersMax) {
        this.#states = []; // P3
        this.#indexes = new Map();
        this.#numbers = 0;
      }
      this.#advance(steps, unitClass);
      to = this.#stateOf(steps, after);
    }
    state.next[unitClass] = to;
    return to;
  }

  /** Adds the steps that are reached without taking a unit. True: the expression is found. */
  #expand(steps: StepSet, before: Neighbour, after: Neighbour): boolean {
    const open: number[] = [];
    for (let word = 0; word < steps.length; word += 1) {
      pushBits(open, word, (steps[word] ?? 0) & (this.#empty[word] ?? 0));
    }
    for (let index = open.pop(); index !== undefined; index = open.pop()) {
      const step = this.#steps[index] as Step;
      if (step.kind === 'found') return true;
      if (step.kind === 'split') {
        for (const way of step.next) if (include(steps, way)) open.push(way);
      } else if (step.kind === 'assert' && holds(step.what, before, after) && include(steps, step.next)) {
        open.push(step.next);
      }
    }
    return false;
  }

  /** Replaces `steps` by those behind a unit of this class. */
  #advance(steps: StepSet, unitClass: number): void {
    const unit = this.#samples[unitClass] ?? -1;
    const taking = (this.#taking[unitClass] ??= this.#setOf(
      (step) => step.kind === 'unit' && isIn(unit, step.ranges),
    ));
    const jumping: number[] = [];
    for (let word = steps.length - 1, carry = 0; word >= 0; word -= 1) {
      const taken = (steps[word] ?? 0) & (taking[word] ?? 0);
      const chained = taken & (this.#chained[word] ?? 0);
      pushBits(jumping, word, taken ^ chained);
      steps[word] = (chained >>> 1) | carry;
      carry = chained << 31;
    }
    for (const index of jumping) {
      const step = this.#steps[index];
      if (step?.kind === 'unit') include(steps, step.next);
    }
    include(steps, this.#start); // It may begin anywhere.
  }

  #setOf(has: (step: Step, index: number) => boolean): StepSet {
    const set = new Int32Array(Math.ceil(this.#steps.length / 32));
    for (const [index, step] of this.#steps.entries()) if (has(step, index)) include(set, index);
    return set;
  }

  #stateOf(steps: StepSet, before: Neighbour): number {
    const key = `${before} ${steps.join()}`;
    const known = this.#indexes.get(key);
    if (known !== undefined) return known;
    const next = new Int32Array(this.#samples.length + 1).fill(unknown);
    const index = this.#states.push({ steps, before, next }) - 1;
    this.#indexes.set(key, index);
    this.#numbers += steps.length + next.length;
    return index;
  }
}

/** False: the set had it already. */
function include(set: StepSet, index: number): boolean {
  const word = set[index >> 5] ?? 0;
  const bit = 1 << (index & 31);
  set[index >> 5] = word | bit;
  return (word & bit) === 0;
}

/** Appends the indexes of the steps in one word of a set. */
function pushBits(indexes: number[], word: number, bits: number): void {
  for (let left = bits; left !== 0; left &= left - 1) indexes.push(word * 32 + 31 - Math.clz32(left & -left));
}

const isIn = (unit: number, ranges: readonly Range[]): boolean =>
  ranges.some(([from, to]) => unit >= from && unit <= to);

function holds(what: Assertion, before: Neighbour, after: Neighbour): boolean {
  if (what === 'start') return before === 'edge';
  if (what === 'end') return after === 'edge';
  return ((before === 'word') !== (after === 'word')) === (what === 'boundary');
}
