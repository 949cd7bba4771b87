// Lives generated lives in the simulator, and exits with status 1 if one breaks a rule (rules.ts).
//   npm run sim:life -- --seeds 100 --from 1      a failure is shrunk, unless --no-shrink is given
//   npm run sim:life -- --seed 17                 one life, with all commands and their output
//   npm run sim:life -- --story '2 latest: move next; edit variable'      the same for a story (story.ts)
//   npm run sim:life -- --minutes 120             long lives, as the suite `life` has one

import { parseArgs } from 'node:util';
import { simulatedHomelab } from '../sim/life/homelab.ts';
import { type LifeOptions, type LifeResult, liveLong, liveSeed, liveStory } from './generator.ts';
import { parseStory, storyText } from './story.ts';

const write = (line: string): boolean => process.stdout.write(`${line}\n`);

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string', default: '20' },
    from: { type: 'string', default: '1' },
    steps: { type: 'string', default: '40' },
    minutes: { type: 'string' },
    story: { type: 'string', multiple: true },
    print: { type: 'boolean', default: false },
    'no-shrink': { type: 'boolean', default: false },
  },
});
const first = Number(values.seed ?? values.from);
const count = values.story?.length ?? (values.seed === undefined ? Number(values.seeds) : 1);
const stepsMax = Number(values.steps);
const minutes = values.minutes === undefined ? undefined : Number(values.minutes);
if (![first, count, stepsMax, minutes ?? 1].every((one) => Number.isSafeInteger(one) && one >= 1)) {
  process.stderr.write(
    'usage: npm run sim:life -- [--steps N | --minutes N] [--seeds N] [--from SEED] | --seed N | --story TEXT\n',
  );
  process.exit(2);
}
const prints = values.print || count === 1;
const options: LifeOptions = {
  driver: simulatedHomelab,
  stepsMax,
  shrinks: !prints && !values['no-shrink'],
  ...(prints && { print: write }),
};

const liveFrom = (seed: number): Promise<LifeResult> =>
  minutes === undefined ? liveSeed(seed, options) : liveLong(seed, minutes, options);

let [failed, steps] = [0, 0];
for (let at = 0; at < count; at += 1) {
  const text = values.story?.[at];
  const { failure, story }: LifeResult = await (text === undefined
    ? liveFrom(first + at)
    : liveStory(parseStory(text), options));
  steps += story.steps.length;
  if (failure === undefined) continue;
  failed += 1;
  write(`${text === undefined ? `seed ${first + at}` : 'a story'} failed: --story '${storyText(story)}'`);
  write(failure.trim().replaceAll(/^/gm, '    '));
}
write(`${steps} steps\n${count - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
