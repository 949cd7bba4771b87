// The process of one file operation (user-files.ts). The first line of standard input is the operation, and the rest is its input.

import { isOrionError, messageOf } from '../../src/lib/errors.ts';
import { serveHelper } from '../../src/platform/process/serve-helper.ts';
import { type Failure, perform } from './user-files.ts';

await serveHelper(perform, (error) => {
  const { code } = error as NodeJS.ErrnoException;
  const failure: Failure = {
    message: messageOf(error).slice(0, 4_096),
    ...(code !== undefined && { code }),
    isOrionError: isOrionError(error),
  };
  return { stderr: JSON.stringify(failure), status: 1 };
});
