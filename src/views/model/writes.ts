// Writes in words, for the line that says what became of them.

import { unreachable } from '../../lib/assert.ts';
import type { Write } from './messages.ts';
import { moveText } from './wording.ts';

export function describeWrite(write: Write): string {
  switch (write.kind) {
    case 'scale':
      return `scale service/${write.service} to ${write.replicas}`;
    case 'restart':
    case 'stop':
    case 'start':
      return `${write.kind} service/${write.service}`;
    case 'undo':
      return `undo service/${write.service}`;
    case 'rollout':
      return `${write.action} the rollout of service/${write.service}`;
    case 'delete':
      return `delete ${write.collection.replace(/s$/, '')}/${write.name}`;
    case 'run':
      return `run job/${write.job}`;
    case 'cancel':
      return `cancel run/${write.run}`;
    case 'move':
      return `move ${moveText(write.move)}`;
    case 'cordon':
    case 'uncordon':
    case 'drain':
    case 'label':
      return `${write.kind} node/${write.node}`;
    case 'transfer':
      return 'transfer leadership';
    case 'promote':
      return `promote peer/${write.peer}`;
    case 'remove':
      return `remove peer/${write.peer}`;
    default:
      return unreachable(write);
  }
}
