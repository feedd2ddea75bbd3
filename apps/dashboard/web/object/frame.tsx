/** What the pages of all kinds share: the heading, the state with its buttons, and the side column. */
import type { ComponentChildren, JSX } from 'preact';
import type { ObjectPage, ProblemPage, TargetKey } from '../../protocol/pages.ts';
import { ProgressBar } from '../parts/badge.tsx';
import { Card } from '../parts/card.tsx';
import { Empty, Loading } from '../parts/empty.tsx';
import { Facts } from '../parts/facts.tsx';
import { Icon } from '../parts/icon.tsx';
import { Message } from '../parts/message.tsx';
import { Elapsed, Remaining } from '../parts/time.tsx';
import { objectUrl, overviewUrl, readPlace } from '../routes.ts';
import { Actions, type Controls } from './actions.tsx';
import { AuditCard } from './audit.tsx';

export interface ViewProps<Page extends ObjectPage> {
  page: Page;
  /** False while the page may be out of date. */
  isLive: boolean;
}

interface StateProps {
  page: ObjectPage;
  controls: Controls;
}

interface FrameProps extends StateProps {
  /** Spans both columns. */
  wide?: ComponentChildren;
  side?: ComponentChildren;
  children: ComponentChildren;
}

export const Frame = ({ page, controls, wide, side, children }: FrameProps): JSX.Element => (
  <>
    <Heading target={page}>
      {page.workflow?.url && (
        <a class="button" href={page.workflow.url} target="_blank" rel="noreferrer">
          History in Temporal
          <Icon name="external" />
        </a>
      )}
    </Heading>
    <State page={page} controls={controls} />
    {wide}
    <div class="columns">
      <div class="column">
        {children}
        <AuditCard key={page.uid} target={page} />
      </div>
      <div class="column">
        {side}
        <Details page={page} />
      </div>
    </div>
  </>
);

const PROBLEM_TITLES = {
  forbidden: 'You may not see this',
  notFound: 'Not found',
  notInstalled: 'Not installed',
  unreadable: 'This cannot be shown',
};

export const ObjectFallback = ({ target, problem }: { target: TargetKey; problem?: ProblemPage }): JSX.Element => (
  <>
    <Heading target={target} />
    {problem === undefined ? (
      <Loading lines={8} />
    ) : (
      <Empty title={PROBLEM_TITLES[problem.reason]}>
        <p>{problem.message}.</p>
        <a href={overviewUrl()}>Go to the overview</a>
      </Empty>
    )}
  </>
);

function Heading({ target, children }: { target: TargetKey; children?: ComponentChildren }): JSX.Element {
  const { kind, namespace, name } = target;
  const filter = readPlace()?.filter;
  return (
    <div class="page-head">
      <div>
        <nav class="breadcrumbs" aria-label="Breadcrumbs">
          <a href={overviewUrl(filter)}>Overview</a>
          <a href={overviewUrl({ ...filter, namespace })}>{namespace}</a>
          <span>{kind}</span>
        </nav>
        <h1>{name}</h1>
      </div>
      {children}
    </div>
  );
}

function State({ page, controls }: StateProps): JSX.Element {
  const { status, position, progress } = page;
  const isSteady = status.tone === 'healthy' || status.tone === 'idle';
  return (
    <section class={`state tone-${status.tone}`} aria-label="State" tabIndex={-1}>
      <div class="state-text">
        <p class="state-title">
          <strong aria-live="polite">
            <Icon name={status.tone} />
            {status.label}
          </strong>
          {position && <span>{position}</span>}
          {status.since && !isSteady && (
            <span>
              for <Elapsed time={status.since} />
            </span>
          )}
          {status.until && (
            <span>
              <Remaining time={status.until} />
            </span>
          )}
        </p>
        <p class="state-message">
          <Message text={status.message} />
        </p>
        {page.remedy && <p class="state-message">{page.remedy}</p>}
        {progress && <ProgressBar progress={progress} tone={status.tone} />}
      </div>
      <Actions page={page} controls={controls} />
    </section>
  );
}

function Details({ page }: { page: ObjectPage }): JSX.Element {
  const { facts, release, namespace, workflow, conditions } = page;
  return (
    <Card title="Details">
      <Facts facts={workflow ? [...facts, { label: 'Workflow ID', value: workflow.id }] : facts}>
        {release && (
          <div>
            <dt>Release</dt>
            <dd>
              <a href={objectUrl({ kind: 'Release', namespace, name: release })}>{release}</a>
            </dd>
          </div>
        )}
      </Facts>
      {conditions.length > 0 && (
        <details class="fold">
          <summary>Conditions</summary>
          <ul class="conditions">
            {conditions.map(({ type, status, reason, message }) => (
              <li key={type}>
                <strong>
                  {type}={status}
                </strong>{' '}
                {reason}
                <span class="secondary">
                  <Message text={message ?? ''} />
                </span>
              </li>
            ))}
          </ul>
        </details>
      )}
    </Card>
  );
}
