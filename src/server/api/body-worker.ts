// The stateless worker thread that parses large bodies (bodies.ts).

import { outcomeOf, type BodyOutcome, type BodyTask } from './bodies.ts';

export default (task: BodyTask): BodyOutcome => outcomeOf(task);
