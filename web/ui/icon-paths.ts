// SVG paths of the dashboard's line icons, on a grid of 16.

export const iconPaths = {
  overview: 'M2 2h5v6H2zM10 2h4v3h-4zM10 8h4v6h-4zM2 11h5v3H2z',
  box: 'M8 1.5 14 5v6l-6 3.5L2 11V5zM2 5l6 3 6-3M8 8v6',
  clock: 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2M8 5v3l2 2',
  server: 'M2 2h12v5H2zM2 9h12v5H2zM5 4.5h.1M5 11.5h.1',
  disk: 'M3 4c0-2.7 10-2.7 10 0v8c0 2.7-10 2.7-10 0zM3 4c0 2.7 10 2.7 10 0M3 8c0 2.7 10 2.7 10 0',
  route: 'M2 8h4l3-4h5M6 8l3 4h5M12 2l2 2-2 2M12 10l2 2-2 2',
  sliders: 'M2 5h12M2 11h12M6 3v4M10 9v4',
  pulse: 'M1 8h3l2-5 4 10 2-5h3',
  folder: 'M1.5 3H6l1.5 2h7v8h-13z',
  file: 'M3.5 1.5H9L12.5 5v9.5h-9zM9 1.5V5h3.5',
  search: 'M7 2a5 5 0 1 0 0 10A5 5 0 0 0 7 2M11 11l3 3',
  menu: 'M2 4h12M2 8h12M2 12h12',
  check: 'M3 8.5 6.5 12 13 4.5',
  cross: 'M4 4l8 8M12 4l-8 8',
  alert: 'M8 2l7 12H1zM8 7v2.5M8 11.7v.1',
};

export type IconName = keyof typeof iconPaths;
