/** Shows the dry run of Roll back or Restart. The confirmation is bound to that preview. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { EDITS_PATH, type EditBody, type EditPreview } from '../../protocol/api.ts';
import type { Edit, ObjectPage } from '../../protocol/pages.ts';
import { DiffLines } from '../parts/diff.tsx';
import { Loading } from '../parts/empty.tsx';
import { Facts } from '../parts/facts.tsx';
import { Icon } from '../parts/icon.tsx';
import { Message } from '../parts/message.tsx';
import { Table } from '../parts/table.tsx';
import { Dialog, ReasonField } from './dialog.tsx';
import { post, type Result } from './post.ts';

interface EditDialogProps {
  edit: Edit;
  page: ObjectPage;
  isLive: boolean;
  onConfirm(body: EditBody): void;
  onCancel(): void;
}

export function EditDialog({ edit, page, isLive, onConfirm, onCancel }: EditDialogProps): JSX.Element {
  const { kind, namespace, name, uid } = page;
  const { verb, label, toRevision, withWorlds, pod } = edit;
  const body: EditBody = { target: { kind, namespace, name }, uid, verb, toRevision, withWorlds, pod };
  const [result, setResult] = useState<Result>();
  useEffect(() => void post(EDITS_PATH, body).then(setResult), []);
  const reason = useRef<HTMLInputElement>(null);
  const preview = result?.preview;
  return (
    <Dialog
      {...{
        title: withWorlds ? `Roll back ${name} with its worlds?` : `${label} ${pod ?? name}?`,
        target: page,
        onCancel,
        isWide: true,
      }}
      confirm={{ label, isOff: !isLive || preview === undefined }}
      onConfirm={() =>
        preview &&
        onConfirm({ ...body, fingerprint: preview.fingerprint, reason: reason.current?.value.trim() || undefined })
      }
    >
      <div id="dialog-text" class="stack" aria-live="polite">
        {result === undefined && <Loading />}
        {result && (preview ? <Preview preview={preview} /> : <Notice tone="failed" text={result.message} />)}
      </div>
      {(verb === 'rollback' || body.target.kind !== 'Deployment' || body.pod !== undefined) && preview && (
        <ReasonField input={reason} />
      )}
    </Dialog>
  );
}

const Preview = ({
  preview: { facts, table, effects, diff, warnings, command },
}: {
  preview: EditPreview;
}): JSX.Element => (
  <>
    {warnings.map((text) => (
      <Notice key={text} tone="waiting" text={text} />
    ))}
    <Facts facts={facts} />
    {table && (
      <Table label="Worlds" headings={table.headings}>
        {table.rows.map(([name, ...cells]) => (
          <tr key={name}>
            <th scope="row">{name}</th>
            {cells.map((cell) => (
              <td key={cell}>{cell}</td>
            ))}
          </tr>
        ))}
      </Table>
    )}
    {effects.map((text) => (
      <p key={text}>
        <Message text={text} />
      </p>
    ))}
    {diff && <DiffLines text={diff} />}
    <p class="secondary">
      In a terminal: <code>{command}</code>
    </p>
  </>
);

export const Notice = ({ tone, text }: { tone: 'failed' | 'waiting'; text: string }): JSX.Element => (
  <div class={`notice tone-${tone}`}>
    <Icon name={tone === 'waiting' ? 'warning' : tone} />
    <p>
      <Message text={text} />
    </p>
  </div>
);
