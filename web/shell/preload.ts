// Code comes only from the peer that served the page. A page that stays open fetches its remaining views, so that they work after that
// peer has failed. The terminal stays on demand: it is larger than the first view.

const afterMs = 10_000;

/** Returns the function that cancels it. */
export function schedulePreload(): () => void {
  const timer = setTimeout(() => {
    void Promise.allSettled([
      import('../ui/chart.tsx'),
      import('../logs/logs.tsx'),
      import('../views/manifest.tsx'),
      import('../editor/editor.tsx'),
    ]);
  }, afterMs);
  return () => clearTimeout(timer);
}
