// One partition: its verdict, the positions of its replicas, and its timeline.

import {h} from './dom.js';
import {bytes, duration, ids, none, number, percent} from './format.js';
import {healthy, stateOf} from './health.js';
import {zoneOf} from './nodes.js';
import {badge, bullets, mark, panel, stat, whenLoaded} from './parts.js';
import {overviewLink} from './route.js';
import {timelinePanel} from './timeline.js';

const replicaStates = {
  InSync: {...healthy, label: 'In sync'},
  CatchingUp: {label: 'Out of sync', tone: 'warn', glyph: '−'},
  Offline: {label: 'Offline', tone: 'bad', glyph: '×'},
  Adding: {label: 'Adding', tone: 'info', glyph: '+'},
  Removing: {label: 'Removing', tone: 'info', glyph: '»'},
};

export function partitionView(key, feed, overview) {
  const [topic] = key.split('/');
  return [
    h('nav.crumbs', {'aria-label': 'Breadcrumb'}, h('a', {href: overviewLink()}, 'Overview'), ' / ', h('a', {href: overviewLink({topic})}, topic)),
    h('h1.title', key),
    whenLoaded(feed, (report) => [verdict(report), replicasPanel(report, overview?.nodes ?? []), timelinePanel(report)]),
  ];
}

function verdict(report) {
  const state = stateOf(report), {writes} = report;
  const leader = report.replicas.find((replica) => replica.broker === report.leader)?.view;
  return h('section.summary', {id: 'summary', 'aria-label': 'Summary'},
    h(`div.panel.verdict.${state.tone}`,
      h('h2', mark(state), state.label),
      h('p', writes.accepted ? 'Writes with acks=all are accepted. ' : `Writes with acks=all fail with ${writes.error}. `, writes.detail),
      bullets(report.problems),
      report.remedies && [h('h3', 'What to do'), bullets(report.remedies)],
      h('div.muted', bullets(report.notes))),
    h('dl.panel.stats',
      stat('Leader', report.leader < 0 ? 'None' : `Broker ${report.leader}`, `in epoch ${report.leaderEpoch}`),
      stat('In sync', `${report.isr.length} of ${report.assignment.length}`, [`min ISR ${report.minISR}`, report.elr && `, eligible ${ids(report.elr)}`]),
      stat('High watermark', number(leader?.highWatermark), leader && `log starts at ${number(leader.logStartOffset)}`),
      stat('Size', bytes(leader?.bytes), leader && (leader.tier ? `local; uploaded to ${number(leader.tier.uploadedEnd)}` : 'on the leader'))));
}

// The leader's record of a follower is from the same instant as its own offsets. The follower's report is not.
function logEndOf(replica, leader) {
  return leader && replica.lagRecords !== undefined ? leader.logEndOffset - replica.lagRecords : replica.view?.logEndOffset;
}

// scaleOf returns the offsets at the ends of the tracks. It leaves out the start of a long log, or no lag would be visible.
function scaleOf(replicas, leader) {
  const ends = replicas.map((replica) => logEndOf(replica, leader)).filter((end) => end !== undefined);
  if (ends.length === 0) return undefined;
  const start = Math.min(...replicas.map((replica) => replica.view?.logStartOffset ?? Infinity), ...ends);
  const high = Math.max(...ends), behind = high - Math.min(...ends, leader?.highWatermark ?? high);
  return {low: Math.max(start, high - Math.max(3 * behind, 10_000)), high};
}

function replicasPanel(report, nodes) {
  const leader = report.replicas.find((replica) => replica.broker === report.leader)?.view;
  const scale = scaleOf(report.replicas, leader);
  const at = (offset) => (scale.high > scale.low ? percent(offset - scale.low, scale.high - scale.low) : '100%');
  const row = (replica) => {
    const state = replicaStates[replica.state], end = logEndOf(replica, leader);
    const role = [replica.broker === report.leader ? 'Leader' : 'Follower', zoneOf(nodes.find((node) => node.id === replica.broker))];
    return h('li.replica', {id: `replica-${replica.broker}`},
      h('div', h('strong', `Broker ${replica.broker}`), h('small', role.filter(Boolean).join(' · '))),
      h('div', badge(state)),
      h(`div.track.${state.tone}`, {'aria-hidden': 'true'},
        end !== undefined && h('span.log', {style: `width: ${at(end)}`}),
        leader && h('span.watermark', {style: `left: ${at(leader.highWatermark)}`})),
      h('div.position', h('strong', end === undefined ? none : `Offset ${number(end)}`), h('small', {title: replica.error}, lagOf(replica))));
  };
  const key = scale && h('span.muted.key', `Offsets ${number(scale.low)} to ${number(scale.high)}`, leader && [h('span.watermark'), 'High watermark']);
  return panel('replicas', 'Replicas', key, h('ul', report.replicas.map(row)));
}

function lagOf({lagRecords, lagMillis, view}) {
  if (lagRecords > 0) return `${number(lagRecords)} behind${lagMillis ? `, for ${duration(lagMillis)}` : ''}`;
  return view ? bytes(view.bytes) : 'no response';
}
