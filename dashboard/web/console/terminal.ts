/** An xterm.js terminal that fills its element and works under the Content-Security-Policy. */
import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';
import '@xterm/xterm/css/xterm.css';

export interface OpenTerminal {
  terminal: Terminal;
  dispose(): void;
}

/** The terminal takes Tab and Escape, so Ctrl+] calls `onLeave`, as it leaves `holdfast vm console`. */
export function openTerminal(parent: HTMLElement, onLeave: () => void): OpenTerminal {
  const { backgroundColor, color, fontFamily } = getComputedStyle(parent);
  const terminal = new Terminal({
    documentOverride: documentWithStyleNonce(),
    fontFamily,
    fontSize: 14,
    minimumContrastRatio: 4.5,
    scrollback: 5_000,
    theme: { background: backgroundColor, foreground: color },
  });
  terminal.attachCustomKeyEventHandler((event) => {
    // Many layouts need AltGr for ], so the key in its place on a US keyboard works too.
    if (!event.ctrlKey || event.altKey || (event.key !== ']' && event.code !== 'BracketRight')) return true;
    event.preventDefault();
    onLeave();
    return false;
  });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(parent);
  const resizes = new ResizeObserver(() => fit.fit());
  resizes.observe(parent);
  return {
    terminal,
    dispose(): void {
      resizes.disconnect();
      terminal.dispose();
    },
  };
}

/** xterm.js creates `<style>` elements and has no option for a nonce, but it accepts another document. */
function documentWithStyleNonce(): Document {
  const nonce = document.querySelector<HTMLElement>('meta[name="style-nonce"]')?.nonce;
  const createElement = (tag: string): HTMLElement =>
    Object.assign(document.createElement(tag), tag === 'style' && { nonce });
  return new Proxy(document, {
    get(target, key): unknown {
      if (key === 'createElement') return createElement;
      const value: unknown = Reflect.get(target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
