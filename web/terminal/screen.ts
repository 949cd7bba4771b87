// An xterm.js terminal that fills an element.

import '@xterm/xterm/css/xterm.css';
import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';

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

/**
 * Lets xterm.js style itself under `style-src 'self'`. It writes <style> elements and style attributes, which the policy blocks,
 * and has no option for a nonce. The policy permits the CSS object model, so both are redirected there. Its option
 * `documentOverride` does not reach all of its elements. Returns the function that undoes it.
 */
function redirectInlineStyles(): () => void {
  const create = document.createElement.bind(document);
  const before = [...document.adoptedStyleSheets];
  document.createElement = (tag: string): HTMLElement => {
    if (tag === 'style') return asStyleSheet(create('template'));
    return tag === 'span' ? Object.assign(create(tag), { setAttribute }) : create(tag);
  };
  return () => {
    Reflect.deleteProperty(document, 'createElement');
    document.adoptedStyleSheets = before;
  };
}

function asStyleSheet(element: HTMLElement): HTMLElement {
  const sheet = new CSSStyleSheet();
  document.adoptedStyleSheets.push(sheet);
  return Object.defineProperty(element, 'textContent', {
    set: (css: string) => {
      sheet.replaceSync(css);
    },
  });
}

function setAttribute(this: HTMLElement, name: string, value: string): void {
  if (name === 'style') this.style.cssText = value;
  else Element.prototype.setAttribute.call(this, name, value);
}
