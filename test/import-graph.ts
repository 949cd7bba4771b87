// Searches in the graph of imports, for tidy.test.ts.

/** The files that each file imports, also if it imports only types, or imports them dynamically. */
export type ImportGraph = ReadonlyMap<string, readonly string[]>;

/** All files that `start` imports, however indirectly, each with its importer on a shortest path from `start`. */
export function findImported(graph: ImportGraph, start: string): ReadonlyMap<string, string> {
  const importers = new Map(graph.get(start)?.map((file) => [file, start]));
  for (const importer of importers.keys()) {
    for (const file of graph.get(importer) ?? []) if (!importers.has(file)) importers.set(file, importer);
  }
  return importers;
}

/** A shortest cycle, such as `a.ts → b.ts → a.ts`. Undefined if there is none. */
export function findShortestCycle(graph: ImportGraph): string | undefined {
  const cycles = [...graph.keys()].flatMap((start) => {
    const importers = findImported(graph, start);
    const path = [start];
    for (let file = importers.get(start); file !== undefined; file = importers.get(file)) {
      path.unshift(file);
      if (file === start) return [path];
    }
    return [];
  });
  return cycles.toSorted((a, b) => a.length - b.length)[0]?.join(' → ');
}
