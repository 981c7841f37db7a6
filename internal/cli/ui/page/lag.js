// The consumer groups and queues that are furthest behind.

import {h} from './dom.js';
import {compact, count, duration} from './format.js';
import {bar, oneLine, rankingPanel} from './parts.js';

// The bars are relative to at least this age, so that groups that keep up look calm.
const minScaleSeconds = 60;

export function lagPanel(feed) {
  return rankingPanel({
    id: 'lag', title: 'Consumer lag', feed, none: 'There are no consumer groups or queues.', command: 'groups',
    columns: [{title: 'Group', kind: 'name'}, {title: 'Records', kind: 'figure'}, {title: 'Oldest', kind: 'figure'}],
    row: ({name, state, members, lag, lagSeconds}, rows) => [
      [oneLine([name, h('span.muted', ` ${count(members, 'member')}`)], state), bar(lagSeconds, Math.max(...rows.map((row) => row.lagSeconds), minScaleSeconds), 'warn')],
      compact(lag),
      duration(lagSeconds ? 1000 * lagSeconds : undefined),
    ],
  });
}
