// An xterm.js terminal that fills an element.

import '@xterm/xterm/css/xterm.css';
import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';
import { redirectInlineStyles } from './styles.ts';

/** It takes font and colours from `element`. `signal` removes it. */
export function openScreen(element: HTMLElement, signal: AbortSignal): Terminal {
  const restoreStyles = redirectInlineStyles();
  const { fontFamily, color, backgroundColor } = getComputedStyle(element);
  const terminal = new Terminal({
    fontFamily,
    fontSize: 13,
    lineHeight: 1.2,
    theme: { foreground: color, background: backgroundColor },
    minimumContrastRatio: 4.5,
    scrollback: 10_000,
  });
  // Shift+Tab stays with the browser, so that the keyboard can leave the terminal.
  terminal.attachCustomKeyEventHandler(({ key, shiftKey }) => !(key === 'Tab' && shiftKey));
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(element);
  fit.fit();
  const sizes = new ResizeObserver(() => fit.fit());
  sizes.observe(element);
  signal.addEventListener('abort', () => {
    sizes.disconnect();
    terminal.dispose();
    restoreStyles();
  });
  return terminal;
}
