import type { JSX } from 'preact';

/** Nothing without the address of the Temporal UI. */
export const RunLink = ({ url }: { url: string | undefined }): JSX.Element | null =>
  url ? (
    <a class="run-link" href={url} target="_blank" rel="noreferrer">
      Run in Temporal
    </a>
  ) : null;
