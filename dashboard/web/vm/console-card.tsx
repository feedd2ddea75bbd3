/** The terminal is several times the size of the rest of the page, so it is loaded only when it is opened. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { VmPage } from '../../protocol/pages.ts';
import { Card, Hint } from '../parts/card.tsx';

type ConsoleModule = typeof import('../console/console.tsx');

const HINTS: Readonly<Record<VmPage['console'], string>> = {
  available: "Connects to the guest's serial port with your own credentials.",
  forbidden: 'You may not open the console: it needs the permission for pods/exec.',
  notRunning: 'The VM has no pod, so there is no console.',
};

export function ConsoleCard({ page: { namespace, name, console: access } }: { page: VmPage }): JSX.Element {
  const [opened, setOpened] = useState<ConsoleModule | 'failed'>();
  const isOpen = typeof opened === 'object';
  const toggle = (): void => {
    if (isOpen) setOpened(undefined);
    else import('../console/console.tsx').then(setOpened, () => setOpened('failed'));
  };
  const button = (isOpen || access === 'available') && (
    <button type="button" class="button" onClick={toggle}>
      {isOpen ? 'Close console' : 'Open console'}
    </button>
  );
  return (
    <Card title="Serial console" note={button}>
      {isOpen ? (
        <opened.SerialConsole namespace={namespace} name={name} />
      ) : (
        <Hint>{opened === 'failed' ? 'The terminal could not be loaded. Reload the page.' : HINTS[access]}</Hint>
      )}
    </Card>
  );
}
