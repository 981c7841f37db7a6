// A partition's changes, newest first. Each broker has a lane that shows its role after the change.

import {h} from './dom.js';
import {clock, duration, sentence} from './format.js';
import {empty, panel} from './parts.js';

const maxRows = 100;
const maxLanes = 8;

const kinds = {
  Creation: ['Created', 'idle'],
  Election: ['Election', 'info'],
  LeaderLoss: ['No leader', 'bad'],
  Reassignment: ['Reassignment', 'info'],
  ISRShrink: ['ISR shrink', 'warn'],
  ISRExpansion: ['ISR expansion', 'ok'],
  ISRChange: ['ISR change', 'idle'],
  Corruption: ['Corruption', 'odd'],
  SnapshotInstall: ['Snapshot install', 'odd'],
};

const roles = {
  leader: {label: 'Leader', glyph: 'L'},
  member: {label: 'In sync', glyph: ''},
  out: {label: 'Out of sync', glyph: '×'},
  unknown: {label: 'Unknown', glyph: '?'},
};

const dot = (role, label) => h(`span.dot.${role}`, label ? {role: 'img', 'aria-label': label, title: label} : {'aria-hidden': 'true'}, roles[role].glyph);

// withStates adds the leader, the ISR and the replicas after each change. A value that never changes is the current one;
// any other is unknown until its first change.
function withStates({timeline = [], leader, isr, assignment}) {
  const logged = timeline.filter((change) => change.offset); // Kubernetes events have no values.
  const unchanged = (field, current) => (logged.length > 0 && !logged.some((change) => field in change) ? current : undefined);
  let state = {leader: unchanged('leader', leader), isr: unchanged('isr', isr), replicas: unchanged('replicas', assignment)};
  return timeline.map((change) => {
    state = {leader: change.leader ?? state.leader, isr: change.isr ?? state.isr, replicas: change.replicas ?? state.replicas};
    return {...change, ...state};
  });
}

// roleOf returns undefined if the broker has no replica.
function roleOf(broker, {leader, isr, replicas}) {
  if (broker === leader) return 'leader';
  if (isr?.includes(broker)) return 'member';
  if (replicas && !replicas.includes(broker)) return undefined;
  return isr && replicas ? 'out' : 'unknown';
}

export function timelinePanel(report) {
  const changes = withStates(report).slice(-maxRows).reverse();
  const ago = (time) => duration(Math.max(1000, new Date(report.observedAt) - new Date(time)));
  const brokers = [...new Set([...report.assignment, ...changes.flatMap((change) => change.replicas ?? [])])].slice(0, maxLanes).sort((a, b) => a - b);
  const lane = (change) => (broker) => {
    const role = roleOf(broker, change);
    return h(role ? 'span.lane.used' : 'span.lane', role && dot(role, `Broker ${broker}: ${roles[role].label}`));
  };
  const row = (change) => h('li.change',
    h('time', {datetime: change.time, title: change.time}, clock(change.time), h('small', `${ago(change.time)} ago`)),
    h('div.lanes', brokers.map(lane(change))),
    h('div.what', change.kinds?.map((kind) => h(`span.badge.${kinds[kind][1]}`, kinds[kind][0])), h('span', sentence(change.text))));
  const key = h('span.muted.key', ['leader', 'member', 'out'].map((role) => [dot(role), roles[role].label]));
  const since = report.timelineStart && ago(report.timelineStart);
  if (changes.length === 0) return panel('timeline', 'Timeline', '', empty(since ? `No changes in the last ${since}.` : 'No changes are known.'));
  return panel('timeline', 'Timeline', key,
    h('div.change.heading', {'aria-hidden': 'true'}, h('span', 'Broker'), h('div.lanes', brokers.map((broker) => h('span.lane', broker)))),
    h('ol', changes.map(row)),
    h('p.muted', report.timeline.length > maxRows ? `Showing the last ${maxRows} changes.` : since && `Complete for the last ${since}.`));
}
