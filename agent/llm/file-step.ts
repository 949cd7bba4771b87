// Fetches the named files of a replica, and shows the progress in its status.

import { messageOf } from '../../src/lib/errors.ts';
import type { NamedFile } from '../../src/model/services/named-file-schema.ts';
import { failure, type Failure, type Launch, type ReplicaStep } from '../replicas/step.ts';
import { WrongContent } from './fetching.ts';
import { fileLimits } from './limits.ts';
import type { NamedFiles } from './named-files.ts';
import { filePathsOf } from './paths.ts';

export function namedFileStep(files: NamedFiles): ReplicaStep {
  /** Recent downloads with the wrong content. */
  const mismatches = new Map<string, Failure>();

  async function fetchOne(file: NamedFile, { isWanted, onProgress, waitFor }: Launch): Promise<void> {
    const what = `the file ${file.name}`;
    const unwanted = new AbortController();
    let doneBytes: number | undefined;
    let shown: string | undefined;
    let nextMs = 0;
    const poll = setInterval(() => {
      if (!isWanted()) return unwanted.abort();
      const transfer = files.transferOf(file.sha256);
      if (transfer?.progress === undefined) return;
      const isDue = performance.now() >= nextMs && transfer.text !== shown;
      if (isDue) [shown, nextMs] = [transfer.text, performance.now() + fileLimits.progressMs];
      if (isDue || transfer.progress.doneBytes !== doneBytes) onProgress(`${what}: ${shown}`);
      ({ doneBytes } = transfer.progress);
    }, fileLimits.pollMs);
    await waitFor(what, files.get(file, unwanted.signal)).finally(() => clearInterval(poll));
  }

  async function fetchAll(missing: readonly NamedFile[], launch: Launch): Promise<Failure | undefined> {
    const { service, revision } = launch.replica.assigned;
    for (const file of missing) {
      const key = JSON.stringify([service, revision, file]);
      if (mismatches.has(key)) return mismatches.get(key);
      try {
        await fetchOne(file, launch);
      } catch (error) {
        const failed = failure('FETCH_FAILED', `cannot get the file ${file.name}: ${messageOf(error)}`);
        if (error instanceof WrongContent) {
          mismatches.set(key, failed);
          setTimeout(() => mismatches.delete(key), fileLimits.mismatchMs).unref();
        }
        return failed;
      }
    }
    return undefined;
  }

  function linkParts(namedFiles: readonly NamedFile[]): Failure | undefined {
    try {
      for (const { entry, sha256 } of filePathsOf(namedFiles))
        if (entry !== sha256) files.store.link(entry, sha256);
      return undefined;
    } catch (error) {
      return failure('FETCH_FAILED', `cannot link the parts of a split model: ${messageOf(error)}`);
    }
  }

  return {
    name: 'named files',
    run(launch) {
      const { namedFiles = [] } = launch.replica.assigned.workload;
      const missing = namedFiles.filter(({ sha256 }) => !files.store.has(sha256));
      if (missing.length === 0) return linkParts(namedFiles);
      return fetchAll(missing, launch).then((failed) => failed ?? linkParts(namedFiles));
    },
    teardown({ workload }) {
      for (const { sha256 } of workload.namedFiles ?? []) files.store.touch(sha256);
    },
  };
}
