// The top of the overview: the verdict with its reasons, and the cluster's main figures.

import {h} from './dom.js';
import {count, duration, number} from './format.js';
import {verdicts} from './health.js';
import {throughputStats} from './throughput.js';
import {holdsData} from './nodes.js';
import {bullets, commands, mark, stat} from './parts.js';

const maxProblems = 5;

export function summary(report, load) {
  const verdict = verdicts[report.health];
  const problems = report.problems ?? [];
  const operations = (report.operations ?? []).map((op) =>
    `${op.reason}, for ${duration(Math.max(0, new Date(report.observedAt) - new Date(op.since)))}: ${op.message ?? ''}`);
  const versions = report.versions ? [`Version ${report.versions.summary}.`] : [];
  const rejected = (report.rejected ?? []).map((r) => `${r.kind} ${r.name} is not accepted (${r.reason}): ${r.message}`);
  return h('section.summary', {id: 'summary', 'aria-label': 'Summary'},
    h(`div.panel.verdict.${verdict.tone}`,
      h('h1', mark(verdict), verdict.label),
      report.health === 'Healthy' && h('p.muted', 'Nothing needs attention.'),
      bullets(problems.slice(0, maxProblems)),
      problems.length > maxProblems && h('p.muted', `And ${problems.length - maxProblems} more: run kubectl highwater status --all.`),
      h('div.muted', bullets([...versions, ...operations, ...rejected, ...(report.notes ?? [])]), commands(report.remedy))),
    report.health !== 'Hibernated' && h('dl.panel.stats', figures(report), throughputStats(load)));
}

function figures({nodes, counts}) {
  const brokers = nodes.filter(holdsData);
  const active = brokers.filter((node) => node.broker === 'Unfenced');
  return [
    stat('Brokers', `${active.length} of ${brokers.length}`, 'active'),
    stat('Partitions', number(counts.total), counts.topics ? `in ${count(counts.topics, 'topic')}` : counts.partial && 'or more'),
  ];
}
