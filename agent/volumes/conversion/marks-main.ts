// Reads the marks of originals for the agent (recognition.ts), which a slow disk must not block. It reads and
// prints JSON.

import { json } from 'node:stream/consumers';
import { marksOf, recognise } from './marks.ts';
import type { MarksRequest } from './recognition.ts';

const request = (await json(process.stdin)) as MarksRequest;
const result =
  request.action === 'mark'
    ? marksOf(request.node, request.path)
    : recognise(request.node, request.paths, request.formers);
process.stdout.write(JSON.stringify(result));
